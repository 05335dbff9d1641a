// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/diagnosis/host_findings.h"
#include "clients/terminal/status.h"
#include "gateway/health/host_record.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::clients {
namespace {

class ClusterProblemsTest : public ::testing::Test {
protected:
    ClusterProblemsTest() {
        status.node = "n1";
        status.time = 2000;
        cluster.node_id = 1;
        cluster.quorate = true;
        cluster.config_version = 4;
        cluster.configuration.state = responses::GroupState::InSync;
        cluster.nodes = {{1, "n1", 1, {}, true, {}, {}}, {2, "n2", 1, {}, true, {}, {}}};
        conf.config_version = 4;
        conf.modified = 1000;
    }

    std::string report() const {
        std::string text;
        for (const health::Finding& one : health::find_problems(status))
            text += one.summary + ". " + one.remedy + "\n";
        return text;
    }
    bool reports(const std::string& text) const { return report().find(text) != std::string::npos; }

    responses::Status status;
    responses::Cluster& cluster = status.cluster.emplace();
    responses::CorosyncConf& conf = cluster.corosync_conf.emplace();
    responses::Votes& votes = cluster.votes.emplace();
};

TEST_F(ClusterProblemsTest, ReportsOnlyLinksThatHaveFailedToOnlineNodes) {
    cluster.links = {{2, 0, true, false}, {2, 1, false, false}};
    EXPECT_EQ(report(), "");
    cluster.links = {{2, 0, true, false}, {2, 1, false, true}};
    EXPECT_TRUE(reports("Link 1 to n2 is disconnected"));
    cluster.nodes[1].online = false;
    EXPECT_FALSE(reports("Link"));
}

TEST_F(ClusterProblemsTest, TellsAStoppedQDeviceFromAnUnreachableServer) {
    conf.qdevice_host = "192.0.2.9";
    EXPECT_TRUE(reports("corosync-qdevice is not running"));
    responses::QDeviceFlags& flags = votes.device_flags.emplace();
    flags.alive = true;
    EXPECT_TRUE(reports("corosync-qnetd runs on 192.0.2.9"));
    flags.casts_vote = true;
    EXPECT_EQ(report(), "");
}

TEST_F(ClusterProblemsTest, WaitsForAChangeToSettleUnlessItWasRejected) {
    conf = {5, 1995, true, "192.0.2.9"};
    cluster.links = {{2, 0, true, false}, {2, 1, false, true}};
    EXPECT_EQ(report(), "");
    status.time = 2010;
    EXPECT_TRUE(reports("corosync runs config version 4, but corosync.conf has version 5"));
    status.time = 2000;
    cluster.reload_rejected = true;
    EXPECT_TRUE(reports("corosync rejected the last reload"));
}

TEST_F(ClusterProblemsTest, AdvisesAReloadOnlyIfAllMembersAreOnline) {
    conf.config_version = 5;
    EXPECT_TRUE(reports("corosync-cfgtool -R"));
    cluster.nodes[1].online = false;
    EXPECT_FALSE(reports("corosync-cfgtool -R"));
    EXPECT_TRUE(reports("Start n2 or repair the network first"));
    cluster.reload_rejected = true;
    EXPECT_FALSE(reports("corosync-cfgtool -R"));
    EXPECT_TRUE(reports("Start n2 or repair the network first"));
}

TEST_F(ClusterProblemsTest, ReportsADiscardedVersionUntilCorosyncHasReloaded) {
    conf.config_version = 3;
    EXPECT_TRUE(reports("corosync runs config version 4, but corosync.conf has version 3"));
    // A reload would not help while the local file has the higher version.
    cluster.conf_mismatch.emplace().local_version = 4;
    cluster.conf_mismatch->stored_version = 3;
    EXPECT_TRUE(reports("The copies of corosync.conf differ"));
    EXPECT_FALSE(reports("corosync runs"));
}

TEST_F(ClusterProblemsTest, ARemovedNodeDoesNotAdviseForcingQuorum) {
    cluster.quorate = false;
    cluster.nodes[1].online = false;
    EXPECT_TRUE(reports("force-quorum"));
    cluster.configuration.state = responses::GroupState::Disconnected;
    EXPECT_FALSE(reports("force-quorum"));
    cluster.configuration.state = responses::GroupState::InSync;
    conf.lists_this_node = false;
    EXPECT_TRUE(reports("cfsgate cluster clean"));
    EXPECT_FALSE(reports("force-quorum"));
}

TEST_F(ClusterProblemsTest, UnownedGuestsAreAProblemOnlyIfTheHostSeemsRenamed) {
    status.unowned_guests = {{"old", 2}};
    EXPECT_FALSE(health::find_problems(status).at(0).is_problem());
    status.cluster.reset();
    EXPECT_TRUE(health::find_problems(status).at(0).is_problem());
    EXPECT_TRUE(reports("cfsgate cluster rename-node old n1"));
    status.own_guests = 1;
    EXPECT_EQ(status_lines(status, health::find_problems(status)).at(0), "n1: healthy");
    EXPECT_TRUE(reports("2 guests are stored under nodes/old"));
}

TEST_F(ClusterProblemsTest, ARecordedSshFailureLastsUntilItMayBeOutdated) {
    const test::TempDirectory directory;
    const std::string control = directory.file("control");
    const auto count = [&] {
        return std::ranges::count(find_own_problems(control, status), "ssh-failed",
                                  &health::Finding::id);
    };
    const std::string version = std::to_string(cluster.config_version);
    EXPECT_EQ(count(), 0);
    ASSERT_TRUE(health::record_findings(
        control, "ssh-n2",
        {make_finding(health::warning("ssh-failed", "SSH"), "SSH \xFF", "Fix it")}, version));
    ASSERT_EQ(count(), 1);
    EXPECT_FALSE(find_own_problems(control, status).back().is_problem());
    cluster.nodes[1].online = false;
    EXPECT_EQ(count(), 0);
    cluster.nodes[1].online = true;
    ++cluster.config_version;
    EXPECT_EQ(count(), 0);
    --cluster.config_version;
    ASSERT_TRUE(health::record_findings(control, "ssh-n2", {}, version));
    EXPECT_EQ(count(), 0);
}

}  // namespace
}  // namespace cfsgate::clients
