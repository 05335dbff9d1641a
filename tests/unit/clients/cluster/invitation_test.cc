// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/invitation.h"

#include <atomic>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/join_server/invitation_look.h"
#include "store/base/base64.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

constexpr Moment kToday = 1'800'000'000;
const Invitation kInvitation{.node = "node2",
                             .cluster = "lab",
                             .members = {"10.0.0.1:8010", "[fd00::3]:8010"},
                             .pin = "sha256//x=",
                             .secret = "secret",
                             .until = kToday};

std::string why_not(const std::string& line) {
    const auto read = read_invitation(line);
    return read ? "" : read.error().detail;
}

std::string line_of_json(const std::string& json) {
    return "cfsgate-invitation:" + encode_base64(json);
}

TEST(InvitationLine, ComesBack) {
    const auto read = read_invitation(invitation_text(kInvitation)).value();
    EXPECT_EQ(read.node, kInvitation.node);
    EXPECT_EQ(read.cluster, kInvitation.cluster);
    EXPECT_EQ(read.members, kInvitation.members);
    EXPECT_EQ(read.pin, kInvitation.pin);
    EXPECT_EQ(read.secret, kInvitation.secret);
    EXPECT_EQ(read.until, kToday);
}

TEST(InvitationLine, FitsIntoATerminalWithManyMembers) {
    Invitation large = kInvitation;
    large.node = large.cluster = std::string(63, 'n');
    large.members.assign(16, "[2001:db8:1234:5678:9abc:def0:1234:5678]:65535");
    large.pin = large.secret = std::string(52, 'x');
    EXPECT_LT(invitation_text(large).size(), 2000U);
}

TEST(InvitationLine, SaysWhatIsWrong) {
    const std::string line = invitation_text(kInvitation);
    for (std::size_t length = 19; length < line.size(); ++length) {
        EXPECT_NE(why_not(line.substr(0, length)).find("incomplete"), std::string::npos) << length;
    }
    EXPECT_NE(why_not(line_of_json("no JSON")).find("incomplete"), std::string::npos);
    EXPECT_NE(why_not(line_of_json(R"({"node":"node2","place":"10.0.0.1:8010"})")).find("version"),
              std::string::npos);
    EXPECT_NE(why_not(line_of_json(R"({"version":2,"node":"node2"})")).find("missing"),
              std::string::npos);
    EXPECT_FALSE(read_invitation("node1"));
    EXPECT_FALSE(is_invitation("node1"));
}

TEST(InvitationRecordTest, AdmitsItsSecretUntilItsEnd) {
    const InvitationRecord made{"node2", digest_of_secret("secret"), kToday, "node1"};
    const std::string text = invitation_record_text(made);
    EXPECT_EQ(text.find("secret\""), std::string::npos) << "the secret itself";
    const auto record = read_invitation_record("node2", text).value();
    EXPECT_EQ(record.made_on, "node1");
    EXPECT_EQ(record.until, kToday);
    EXPECT_TRUE(admits(record, "secret", kToday - 1, ""));
    EXPECT_FALSE(admits(record, "secret", kToday, ""));
    for (const char* wrong : {"", "secre", "secrets", "Secret"}) {
        EXPECT_FALSE(admits(record, wrong, kToday - 1, "")) << wrong;
    }
    for (const char* bad : {"", "{", "[]", "{}", R"({"secret_sha256":"","until":1900000000})"}) {
        EXPECT_FALSE(read_invitation_record("node2", bad)) << bad;
    }
}

/// However often somebody begins one: the end is that of the line and a fixed time more.
TEST(InvitationRecordTest, AJoinThatHasBegunHasTimeToEnd) {
    const InvitationRecord record{"node2", digest_of_secret("secret"), kToday, "node1"};
    const std::string before = recorded("create-default.conf");
    const std::string begun =
        with_member(before, {.name = "node2", .id = {}, .links = {{0, {"10.0.0.2"}}}}).value();
    const Moment last = kToday + kForJoin - 1;
    EXPECT_TRUE(admits(record, "secret", last, begun));
    EXPECT_FALSE(admits(record, "secret", last + 1, begun));
    EXPECT_FALSE(admits(record, "secret", last, before));
    EXPECT_FALSE(admits(record, "Secret", last, begun));
    InvitationRecord of_member = record;
    of_member.is_member = true;
    of_member = read_invitation_record("node2", invitation_record_text(of_member)).value();
    EXPECT_FALSE(admits(of_member, "secret", kToday, begun))
        << "its place on the list says nothing";
}

TEST(SharedLookTest, OneLooksForAllAndNothingIsOlderThanTheQuestion) {
    std::atomic<int> now = 0;
    std::atomic<int> looking = 0;
    SharedLook<int> look(
        [&] {
            EXPECT_EQ(++looking, 1);
            const int seen = now;
            std::this_thread::yield();
            --looking;
            return seen;
        },
        {});
    std::vector<std::thread> hosts;
    for (int host = 0; host < 8; ++host) {
        hosts.emplace_back([&] {
            for (int i = 0; i < 200; ++i) {
                const int asked = ++now;
                EXPECT_GE(look.get(), asked);
            }
        });
    }
    for (std::thread& host : hosts) host.join();
}

}  // namespace
}  // namespace cfsgate::clients
