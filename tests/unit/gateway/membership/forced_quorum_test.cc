// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/forced_quorum.h"

#include <atomic>
#include <thread>

#include <gtest/gtest.h>

#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

using std::chrono::minutes;

/// One of three nodes that is alone; each has a vote.
class ForcedQuorumTest : public ::testing::Test {
protected:
    std::unique_ptr<ForcedQuorum> start() {
        ForcedQuorum::Ring ring;
        ring.votes = [this]() -> Result<replication::Votes> {
            replication::Votes facts;
            facts.own = own;
            facts.total = total + own - 1;
            facts.expected = std::max(expected.load(), facts.total + dead_device);
            facts.needed = (facts.expected + 2) / 2;
            facts.quorate = facts.total >= facts.needed;
            return facts;
        };
        ring.expect = [this](std::uint32_t votes) -> Status {
            if (refuses) return fail(Errno::InputOutput, "corosync is gone");
            expected = votes;
            return {};
        };
        ring.weigh = [this](std::uint32_t votes) -> Status {
            own = votes;
            return {};
        };
        ring.reload = [this] {
            expected = 3;
            own = 1;
        };
        ring.configured = [] { return replication::ConfiguredVotes{3, 1}; };
        return std::make_unique<ForcedQuorum>(
            directory.file("forced"), std::move(ring), [this] { return now.load(); }, null_logger(),
            [this] { return since_boot.load(); });
    }
    static void await_end(const ForcedQuorum& quorum) {
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
        while (!quorum.last()->ended && std::chrono::steady_clock::now() < deadline) {
            std::this_thread::sleep_for(std::chrono::milliseconds(5));
        }
    }

    test::TempDirectory directory;
    std::atomic<std::uint32_t> now{1000};
    std::atomic<std::uint64_t> since_boot{50};
    std::atomic<std::uint32_t> expected{3};
    std::atomic<std::uint32_t> total{1};
    std::atomic<std::uint32_t> own{1};
    std::uint32_t dead_device = 0;  ///< its votes, which corosync expects all the same
    std::atomic<bool> refuses{false};
};

TEST_F(ForcedQuorumTest, EndsWithItsTimeAlsoAfterARestartOfTheDaemon) {
    auto quorum = start();
    EXPECT_FALSE(quorum->last());
    EXPECT_EQ(quorum->end().error().code, Errno::NotFound);
    ASSERT_TRUE(quorum->begin(minutes(10), "before"));
    EXPECT_EQ(expected, 1U);
    EXPECT_EQ(quorum->begin(minutes(10), "again").error().code, Errno::Exists);
    EXPECT_EQ(quorum->last()->until, 1600U);

    quorum.reset();
    now = 1600;
    quorum = start();
    await_end(*quorum);
    EXPECT_EQ(expected, 3U);
    EXPECT_EQ(quorum->last()->ended, 1600U);
    EXPECT_EQ(quorum->last()->snapshot, "before");
}

TEST_F(ForcedQuorumTest, EndsInTimeAlthoughTheClockIsSetBack) {
    auto quorum = start();
    ASSERT_TRUE(quorum->begin(minutes(10), "before"));
    now = 400;
    since_boot += 600;
    await_end(*quorum);
    EXPECT_EQ(expected, 3U);
    EXPECT_EQ(quorum->last()->ended, 400U);

    now = 1000;
    expected = 3;
    ASSERT_TRUE(quorum->begin(minutes(10), "again"));
    quorum.reset();
    now = 400;
    quorum = start();
    await_end(*quorum);
    EXPECT_EQ(quorum->last()->ended, 400U)
        << "before the beginning: nobody knows how long it lasts";
}

TEST_F(ForcedQuorumTest, EndsWhenTheOthersAreBack) {
    auto quorum = start();
    ASSERT_TRUE(quorum->begin(minutes(10), "before"));
    total = expected = 3;
    quorum.reset();
    quorum = start();
    await_end(*quorum);
    EXPECT_EQ(quorum->last()->ended, 1000U);
}

// corosync has lowered the votes on all nodes of the ring, and only one of them keeps the time.
TEST_F(ForcedQuorumTest, OneThatAnotherNodeHasBegunIsEndedHere) {
    expected = total = 2;
    const auto quorum = start();
    EXPECT_TRUE(quorum->end());
    EXPECT_EQ(expected, 3U);
    EXPECT_FALSE(quorum->last());
    EXPECT_EQ(quorum->end().error().code, Errno::NotFound);
}

TEST_F(ForcedQuorumTest, ADeadQuorumDeviceCostsNoQuorum) {
    dead_device = 1;
    auto quorum = start();
    ASSERT_TRUE(quorum->begin(minutes(10), "before"));
    EXPECT_EQ(own, 2U);
    EXPECT_FALSE(quorum->last()->ended);
    total = 3;  // the others are back
    quorum.reset();
    quorum = start();
    await_end(*quorum);
    EXPECT_EQ(own, 1U);
}

TEST_F(ForcedQuorumTest, WhatCorosyncRefusesLeavesNothingBehind) {
    refuses = true;
    const auto quorum = start();
    EXPECT_EQ(quorum->begin(minutes(10), "before").error().code, Errno::InputOutput);
    EXPECT_TRUE(quorum->last()->ended);
    refuses = false;
    total = 0;
    EXPECT_EQ(quorum->begin(minutes(10), "before").error().code, Errno::Invalid);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
