// SPDX-License-Identifier: Apache-2.0
#include "replication/node/daemon_wait.h"

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::replication {
namespace {

/// Node 1 of three, just after its start. corosync lists all nodes.
class DaemonWaitTest : public testing::Test {
protected:
    DaemonWaitTest() {
        quorum.set_nodes({{NodeId(1), 1, "", {}}, {NodeId(2), 1, "", {}}, {NodeId(3), 1, "", {}}});
        quorum.set_ring(true, nodes({1, 2, 3}));
    }
    static std::vector<NodeId> nodes(std::initializer_list<std::uint32_t> ids) {
        std::vector<NodeId> list;
        for (const std::uint32_t id : ids) list.emplace_back(id);
        return list;
    }
    bool waits_with(std::initializer_list<std::uint32_t> members) {
        return wait.must_wait(nodes(members), now);
    }

    Quorum quorum{Ack::Auto};
    DaemonWait wait{quorum, null_logger()};
    SteadyTime now{std::chrono::hours(1)};
};

TEST_F(DaemonWaitTest, AStartWaitsForEveryDaemonOfTheRing) {
    EXPECT_TRUE(waits_with({1, 2}));
    EXPECT_EQ(wait.awaited(), nodes({3}));
    EXPECT_FALSE(waits_with({1, 2, 3}));
    EXPECT_TRUE(wait.awaited().empty());

    quorum.set_ring(true, nodes({1, 2}));
    EXPECT_FALSE(waits_with({1, 2}));
}

TEST_F(DaemonWaitTest, TheTimeRunsFromTheFirstWaitThroughAllViews) {
    now += std::chrono::hours(1);
    EXPECT_TRUE(waits_with({1}));
    now += kWaitForDaemons - std::chrono::milliseconds(1);
    wait.on_view();
    EXPECT_TRUE(waits_with({1, 2}));
    now += std::chrono::milliseconds(1);
    EXPECT_FALSE(waits_with({1, 2}));
    wait.on_view();
    EXPECT_FALSE(waits_with({1}));
}

TEST_F(DaemonWaitTest, OnlyAChangeOfThePresentViewEndsTheWait) {
    wait.on_change_delivered();
    EXPECT_FALSE(waits_with({1, 2}));
    wait.on_view();
    EXPECT_TRUE(waits_with({1}));
}

TEST_F(DaemonWaitTest, AMajorityIsEnoughAfterTheLossOfOnlyQuorum) {
    EXPECT_TRUE(waits_with({1}));
    wait.on_change_delivered();
    wait.on_quorum_shown();
    now += std::chrono::hours(1);
    wait.on_shown_quorum_lost();
    EXPECT_TRUE(waits_with({1}));
    EXPECT_FALSE(waits_with({1, 2}));
}

TEST_F(DaemonWaitTest, TheLossOfCorosyncCountsAsAStart) {
    wait.on_quorum_shown();
    wait.on_corosync_lost();
    wait.on_shown_quorum_lost();
    EXPECT_TRUE(waits_with({1, 2}));

    now += std::chrono::hours(1);
    wait.on_corosync_lost();
    EXPECT_TRUE(waits_with({1, 2}));
}

}  // namespace
}  // namespace cfsgate::replication
