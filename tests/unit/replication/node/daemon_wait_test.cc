// SPDX-License-Identifier: Apache-2.0
#include "replication/node/daemon_wait.h"

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "replication/node/wait_file.h"
#include "store/base/files.h"
#include "tests/support/store_directory.h"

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
    wait.on_view(nodes({1}));
    EXPECT_TRUE(waits_with({1, 2}));
    now += std::chrono::milliseconds(1);
    EXPECT_FALSE(waits_with({1, 2}));
    wait.on_view(nodes({1}));
    EXPECT_FALSE(waits_with({1}));
}

TEST_F(DaemonWaitTest, OnlyAChangeOfThePresentViewEndsTheWait) {
    wait.on_change_delivered();
    EXPECT_FALSE(waits_with({1, 2}));
    wait.on_view(nodes({1}));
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

TEST_F(DaemonWaitTest, TheWaitContinuesThroughLossesOfCorosync) {
    EXPECT_TRUE(waits_with({1}));
    now += kWaitForDaemons;
    wait.on_corosync_lost();
    EXPECT_FALSE(waits_with({1}));
}

TEST_F(DaemonWaitTest, LateDaemonsAreAwaitedAgainOnlyAfterAMinuteOrTheirReturn) {
    const auto waits_after_a_flap = [this] {
        wait.on_quorum_shown();
        wait.on_shown_quorum_lost();
        return waits_with({1});
    };
    const auto time_out = [this] {
        now += kWaitForDaemons;
        EXPECT_FALSE(waits_with({1}));
    };
    EXPECT_TRUE(waits_with({1}));
    time_out();
    now += std::chrono::seconds(59);
    EXPECT_FALSE(waits_after_a_flap());
    now += std::chrono::seconds(1);
    EXPECT_TRUE(waits_after_a_flap());

    time_out();
    wait.on_view(nodes({1, 2}));
    EXPECT_TRUE(waits_after_a_flap());
}

TEST_F(DaemonWaitTest, OnlyAPromptRestartContinuesTheWait) {
    using std::chrono::seconds;
    const test::StoreDirectory run;
    WaitFile file(run.path(), wait, now, null_logger());
    ASSERT_TRUE(waits_with({1}));
    file.update(now + seconds(7));
    // Format 1, with 3,610,000 and 3,607,000 ms.
    EXPECT_EQ(test::take(read_small_file(run.file("waiting"))),
              std::string("cfsgate waiting 1\n\x90\x15\x37\0\0\0\0\0\xd8\x09\x37\0\0\0\0\0", 34));
    const auto waits_after_start_at = [&](seconds time) {
        DaemonWait next(quorum, null_logger());
        const WaitFile restored(run.path(), next, now + time, null_logger());
        return next.must_wait(nodes({1}), now + time);
    };
    EXPECT_TRUE(waits_after_start_at(seconds(9)));
    EXPECT_FALSE(waits_after_start_at(seconds(10)));
    EXPECT_TRUE(waits_after_start_at(seconds(13)));

    wait.on_quorum_shown();
    file.update(now + seconds(8));
    EXPECT_TRUE(waits_after_start_at(seconds(10)));
}

}  // namespace
}  // namespace cfsgate::replication
