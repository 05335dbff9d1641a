// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/doctor_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/model/preflight.h"

namespace cfsgate::clients {
namespace {

using responses::Severity;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using Addresses = std::vector<std::string>;

CorosyncSettings settings_of(std::uint64_t token, std::uint64_t consensus) {
    CorosyncSettings settings;
    settings.token_ms = token;
    settings.consensus_ms = consensus;
    settings.encrypted = true;
    settings.key_file = "/k";
    settings.node_names = {"node1", "node2"};
    return settings;
}

TEST(DoctorChecks, ANameMustHaveAnAddressThatOthersReach) {
    EXPECT_EQ(check_node_name("n", Addresses{"10.0.0.1"}).severity, Severity::Passed);
    EXPECT_EQ(check_node_name("n", Addresses{"127.0.1.1"}).severity, Severity::Problem);
    EXPECT_EQ(check_node_name("n", Addresses{"::1", "127.0.0.1"}).severity, Severity::Problem);
    EXPECT_EQ(check_node_name("n", Addresses{"127.0.1.1", "10.0.0.1"}).severity, Severity::Warning);
    EXPECT_EQ(check_node_name("n", fail(Errno::NotFound, "unknown")).severity, Severity::Problem);
}

TEST(DoctorChecks, ThisNodeMustBeInTheNodeList) {
    EXPECT_EQ(check_node_list("node2", settings_of(1, 1)).severity, Severity::Passed);
    EXPECT_EQ(check_node_list("node3", settings_of(1, 1)).severity, Severity::Problem);
}

TEST(DoctorChecks, EachLinkHasAnAddressOfThisHost) {
    const std::vector<std::string> interfaces{"127.0.0.1", "10.0.0.1"};
    const OwnLink good{0, "n1", std::vector<std::string>{"10.0.0.1"}};
    const OwnLink moved{1, "10.1.0.1", std::vector<std::string>{"10.1.0.1"}};
    const OwnLink unknown{1, "n1-b", fail(Errno::NotFound, "Name or service not known")};
    EXPECT_EQ(check_links("n1", {good}, interfaces).severity, Severity::Passed);
    const health::Finding found = check_links("n1", {good, moved}, interfaces);
    EXPECT_EQ(found.severity, Severity::Problem);
    EXPECT_THAT(found.commands, testing::ElementsAre("cfsgate cluster link-address 1 n1=ADDRESS"));
    EXPECT_EQ(check_links("n1", {unknown}, interfaces).severity, Severity::Problem);
}

TEST(DoctorChecks, TimeoutsAreComparedWithTheWatchdog) {
    EXPECT_EQ(check_timeouts(settings_of(13'636, 16'364)).severity, Severity::Passed);  // 30 s
    EXPECT_EQ(check_timeouts(settings_of(13'637, 16'364)).severity, Severity::Warning);
    EXPECT_EQ(check_timeouts(settings_of(27'000, 33'000)).severity, Severity::Problem);
}

TEST(DoctorChecks, TheCopiesOfCorosyncConfMustBeTheSame) {
    const std::string old_text = "totem {\nconfig_version: 1\n}\n";
    const std::string new_text = "totem {\nconfig_version: 2\n}\n";
    EXPECT_EQ(check_conf_copies("f", old_text, old_text).severity, Severity::Passed);
    EXPECT_EQ(check_conf_copies("f", old_text, std::nullopt).severity, Severity::NotChecked);
    const health::Finding newer = check_conf_copies("f", new_text, old_text);
    EXPECT_EQ(newer.severity, Severity::Problem);
    EXPECT_THAT(newer.text(), HasSubstr("version 2 in f, 1 in /etc/pve"));
    const health::Finding older = check_conf_copies("f", old_text, new_text);
    EXPECT_EQ(older.severity, Severity::Problem);
    EXPECT_THAT(older.text(),
                AllOf(HasSubstr("To update it: restart the daemon"), Not(HasSubstr("--file"))));
    const health::Finding edited = check_conf_copies("f", old_text + "\n", old_text);
    EXPECT_EQ(edited.severity, Severity::Problem);
    EXPECT_THAT(edited.text(), HasSubstr("cfsgate cluster edit --file f;"));
    EXPECT_THAT(check_conf_copies("f", old_text + "\n", old_text, "no address").text(),
                AllOf(HasSubstr("(no address)"), HasSubstr("cfsgate doctor --fix"),
                      Not(HasSubstr("restart cfsgated"))));
}

TEST(DoctorChecks, TheKeyIsThereLongEnoughAndForRootAlone) {
    const CorosyncSettings settings = settings_of(1, 1);
    EXPECT_EQ(check_key(settings, KeyFile{0400, 0, 128, "ab12"}).severity, Severity::Passed);
    EXPECT_THAT(check_key(settings, KeyFile{0400, 0, 128, "ab12"}).text(), HasSubstr("ab12"));
    EXPECT_EQ(check_key(settings, KeyFile{0440, 0, 128, ""}).severity, Severity::Warning);
    EXPECT_THAT(check_key(settings, KeyFile{0640, 0, 128, ""}).text(), HasSubstr("mode 0640"));
    EXPECT_EQ(check_key(settings, KeyFile{0400, 5, 128, ""}).severity, Severity::Warning);
    EXPECT_EQ(check_key(settings, KeyFile{0400, 0, 127, ""}).severity, Severity::Problem);
    EXPECT_EQ(check_key(settings, fail(Errno::NotFound, "/k")).severity, Severity::Problem);
    CorosyncSettings open = settings;
    open.encrypted = false;
    EXPECT_EQ(check_key(open, fail(Errno::NotFound, "/k")).severity, Severity::Warning);
}

TEST(DoctorChecks, ADiskThatIsAlmostFull) {
    constexpr std::uint64_t kMebibyte = 1ULL << 20;
    const auto level = [](std::uint64_t available, std::uint64_t capacity = 1ULL << 30) {
        return check_space("d", store::DiskSpace{capacity, available, available}).severity;
    };
    EXPECT_EQ(level(256 * kMebibyte), Severity::Passed);
    EXPECT_EQ(level(256 * kMebibyte - 1), Severity::Warning);
    EXPECT_EQ(level(32 * kMebibyte - 1), Severity::Problem);
    EXPECT_EQ(level(4 * kMebibyte, 16 * kMebibyte), Severity::Passed);
    EXPECT_EQ(level(kMebibyte - 1, 16 * kMebibyte), Severity::Problem);
    EXPECT_EQ(check_space("d", std::nullopt).severity, Severity::NotChecked);
}

TEST(DoctorChecks, CorosyncIsFoundByItsSocket) {
    const std::string head = "0000: 00000002 00000000 00010000 0001 01 123 ";
    EXPECT_TRUE(corosync_listens(head + "@cpg\n"));
    EXPECT_TRUE(corosync_listens(head + "@cpg@@@@@@\n"));
    EXPECT_TRUE(corosync_listens(head + "/run/cpg\n" + head + "@x\n"));
    EXPECT_TRUE(corosync_listens(head + "@cpg"));
    EXPECT_FALSE(corosync_listens(head + "@cpgx\n" + head + "/run/mycpg\n"));
    EXPECT_FALSE(corosync_listens(""));
    EXPECT_EQ(check_corosync(true, responses::GroupState::Disconnected).severity,
              Severity::Problem);
    EXPECT_EQ(check_corosync(true, responses::GroupState::Unknown).severity, Severity::Passed);
    EXPECT_EQ(check_corosync(false, responses::GroupState::Unknown).severity, Severity::Problem);
}

TEST(DoctorChecks, AClockThatIsLateOrThatNobodyKeeps) {
    EXPECT_EQ(check_clock({true, 1000, 1005, "f"}).severity, Severity::Passed);
    EXPECT_EQ(check_clock({true, 1000, 1006, "f"}).severity, Severity::Warning);
    EXPECT_EQ(check_clock({false, 1000, 0, ""}).severity, Severity::Warning);
}

TEST(DoctorChecks, OnlyANewMajorVersionIsAReasonToRevert) {
    EXPECT_THAT(check_pve_cluster("9.99.0", true).remedy, Not(HasSubstr("revert")));
    EXPECT_THAT(check_pve_cluster("10.0.0", true).remedy, HasSubstr("revert"));
}

}  // namespace
}  // namespace cfsgate::clients
