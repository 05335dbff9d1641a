// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <fstream>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/diagnosis/doctor_checks.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::clients {
namespace {

/// The text of the finding on a host with this instance file, or "" if there is none.
std::string nfs_port_finding(const std::string& instance, bool listening, bool host_server) {
    const test::TempDirectory root;
    std::ofstream(root.file("instance")) << instance;
    const std::string wants = root.file("etc/systemd/system/multi-user.target.wants");
    std::filesystem::create_directories(wants);
    if (host_server) std::ofstream(wants + "/nfs-server.service") << "[Unit]\n";
    responses::Status status;
    status.store.directory = root.file("");
    status.nfs.on = listening;
    return check_nfs_port(status, root.file("")).value_or(health::Finding()).text();
}

TEST(NfsPortConflictTest, NamesTheServerThatLostThePort) {
    EXPECT_THAT(nfs_port_finding("nfs-port = 2049\n", true, true),
                testing::HasSubstr("blocks that server"));
    EXPECT_THAT(nfs_port_finding("nfs-port = 2049\n", false, true),
                testing::HasSubstr("the export is unavailable"));
}

TEST(NfsPortConflictTest, NeedsBothServersOnTheStandardPort) {
    EXPECT_EQ(nfs_port_finding("nfs-port = 2049\n", true, false), "");
    EXPECT_EQ(nfs_port_finding("nfs-port = 12049\n", true, true), "");
    EXPECT_EQ(nfs_port_finding("mount = /etc/pve\n", false, true), "");
}

}  // namespace
}  // namespace cfsgate::clients
