// SPDX-License-Identifier: Apache-2.0
// Members that say nothing: how long the others wait for them, and what becomes of them.
#include <algorithm>
#include <iterator>

#include "tests/unit/replication/core/group_machine_fixture.h"

namespace cfsgate::replication {
namespace {

class SilenceTest : public GroupMachineTest {
protected:
    /// One event a second, as in the daemon; all effects.
    Effects pass(int seconds) {
        Effects all;
        for (; seconds > 0; --seconds) {
            now_ms += 1000;
            Effects effects = machine.step(TimePassed{now_ms}, kNow);
            std::move(effects.begin(), effects.end(), std::back_inserter(all));
        }
        return all;
    }
    void ring(const std::vector<std::uint32_t>& nodes) {
        RingChanged event;
        for (const std::uint32_t node : nodes) event.nodes.emplace_back(node);
        machine.step(event, kNow);
    }
    /// Nodes 1 and 2 have been in service for a while; then node 3 is a member too.
    void settle_and_meet_node_3() {
        synced();
        pass(10);
        collect({1, 2, 3});
    }
    void expect_wait(int seconds) {
        EXPECT_TRUE(pass(seconds - 1).empty()) << "too early";
        EXPECT_EQ(sent_types(pass(1)), Types{MessageType::GoOn});
    }

    std::uint64_t now_ms = 1000;
};

TEST_F(SilenceTest, AGhostIsNotWaitedFor) {
    collect({1, 2, 3});
    ring({1, 2});
    deliver(2, MessageType::State, index_of(9));
    deliver(1, MessageType::State, index_of(8));
    EXPECT_EQ(machine.awaited(), std::vector{member(3)});
    EXPECT_TRUE(machine.is_absent(member(3)));
    pass(1);
    expect_wait(2);
    EXPECT_FALSE(machine.is_synced()) << "its own clock decides nothing";
    const Effects effects = deliver(2, MessageType::GoOn);
    EXPECT_EQ(only<LeftOut>(effects).member, member(3));
    EXPECT_TRUE(machine.is_synced());
    EXPECT_EQ(machine.last_leader(), member(2));
    EXPECT_EQ(all_of<ReadUpdates>(effects).size(), 1U) << "for node 1";
    EXPECT_TRUE(machine.awaited().empty());
}

/// Its daemon has been started anew since, and corosync has kept the one before.
TEST_F(SilenceTest, AGhostWhoseNodeIsBackIsNotWaitedForEither) {
    const Member ghost{NodeId(1), member(1).pid + 1};
    machine.step(ViewChanged{{member(1), ghost, member(2)}, true}, kNow);
    epoch = SyncRound{1, kNow, member(1)};
    ring({1, 2});
    deliver(1, MessageType::SyncStart);
    deliver(2, MessageType::State, index_of(9));
    deliver(1, MessageType::State, index_of(8));
    EXPECT_EQ(machine.awaited(), std::vector{ghost});
    pass(1);
    expect_wait(2);
}

TEST_F(SilenceTest, WhoeverAsksLeadsAndTheRestTakeItsTree) {
    collect({1, 2, 3});
    deliver(1, MessageType::State, index_of(9));
    deliver(2, MessageType::State, index_of(8));
    deliver(1, MessageType::GoOn);
    ASSERT_TRUE(in<AwaitingUpdates>());
    EXPECT_EQ(std::get<AwaitingUpdates>(machine.mode()).leader, member(1));
    EXPECT_FALSE(leaves(deliver(2, MessageType::GoOn))) << "another one has asked as well";
    EXPECT_TRUE(in<AwaitingUpdates>());
    EXPECT_EQ(all_of<Commit>(deliver(1, MessageType::UpdateComplete)).size(), 1U);
}

TEST_F(SilenceTest, ASilentMemberWhoseNodeIsThereIsGivenMoreTime) {
    settle_and_meet_node_3();
    ring({1, 2, 3});
    deliver(2, MessageType::State, index_of(9));
    deliver(1, MessageType::State, index_of(8));
    pass(1);
    expect_wait(6);
    deliver(2, MessageType::GoOn);
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(SilenceTest, EachStateBeginsTheWaitAnew) {
    settle_and_meet_node_3();
    ring({1, 2, 3});
    deliver(2, MessageType::State, index_of(9));
    pass(5);
    deliver(1, MessageType::State, index_of(8));
    pass(1);
    expect_wait(6);
}

/// The silent member may have the newest tree. Only one who was in service until now knows better.
TEST_F(SilenceTest, WhoeverHasJustComeDoesNotAskToGoOnWithoutAMemberThatIsThere) {
    ring({1, 2, 3});
    collect({1, 2, 3});
    deliver(2, MessageType::State, index_of(9));
    deliver(1, MessageType::State, index_of(9));
    EXPECT_TRUE(pass(100).empty());
    EXPECT_EQ(machine.awaited(), std::vector{member(3)});
    EXPECT_GE(machine.waited_ms(), 99'000U);
    ring({1, 2});
    EXPECT_EQ(sent_types(pass(1)), Types{MessageType::GoOn}) << "as if its node were switched off";
}

TEST_F(SilenceTest, NeitherDoesOneThatWasWithoutQuorumMeanwhile) {
    synced();
    pass(10);
    machine.step(QuorumChanged{false}, kNow);
    machine.step(QuorumChanged{true}, kNow);
    ring({1, 2, 3});
    collect({1, 2, 3});
    deliver(2, MessageType::State, index_of(9));
    deliver(1, MessageType::State, index_of(8));
    EXPECT_TRUE(pass(100).empty());
}

TEST_F(SilenceTest, OneWithAnOlderTreeDoesNotAsk) {
    collect({1, 2, 3});
    ring({1, 2});
    deliver(1, MessageType::State, index_of(9));
    deliver(2, MessageType::State, index_of(8));
    EXPECT_TRUE(pass(100).empty());
}

TEST_F(SilenceTest, ItCountsForNobodyWhereANewerTreeHasComeMeanwhile) {
    collect({1, 2, 3, 4});
    deliver(1, MessageType::State, index_of(8));
    deliver(2, MessageType::State, index_of(8));
    deliver(3, MessageType::State, index_of(9));
    EXPECT_TRUE(deliver(1, MessageType::GoOn).empty());
    EXPECT_TRUE(in<CollectingIndexes>());
    deliver(3, MessageType::GoOn);
    EXPECT_TRUE(in<AwaitingUpdates>());
}

TEST_F(SilenceTest, TheOneThatWasTooSlowLeaves) {
    collect({1, 2, 3});
    deliver(1, MessageType::State, index_of(9));
    deliver(3, MessageType::State, index_of(9));
    EXPECT_TRUE(leaves(deliver(3, MessageType::GoOn)));
    EXPECT_EQ(why_left(), Left::Why::Again);
}

TEST_F(SilenceTest, TheNextRoundsGoOnAtOnceUntilTheMemberIsHeard) {
    settle_and_meet_node_3();
    ring({1, 2, 3});
    const auto answer = [this] {
        deliver(2, MessageType::State, index_of(9));
        deliver(1, MessageType::State, index_of(8));
    };
    answer();
    pass(7);
    deliver(2, MessageType::GoOn);
    collect({1, 2, 3, 4});
    answer();
    deliver(4, MessageType::State, index_of(8));
    EXPECT_EQ(sent_types(pass(1)), Types{MessageType::GoOn});
    deliver(2, MessageType::GoOn);
    deliver(3, create(1, "it lives"));
    collect({1, 2, 3});
    answer();
    EXPECT_TRUE(pass(5).empty());
}

TEST_F(SilenceTest, ARoundThatTheLowestNodeDoesNotStartIsStartedByTheNext) {
    view({1, 2, 3});
    ring({2, 3});
    EXPECT_EQ(machine.awaited(), std::vector{member(1)});
    EXPECT_TRUE(pass(3).empty());
    EXPECT_EQ(sent_types(pass(1)), Types{MessageType::SyncStart});
    epoch = SyncRound{1, kNow, member(2)};
    EXPECT_EQ(only<ReadState>(deliver(2, MessageType::SyncStart)).round, epoch);
    deliver(2, MessageType::State, index_of(9));
    deliver(3, MessageType::State, index_of(9));
    pass(4);
    deliver(2, MessageType::GoOn);
    EXPECT_TRUE(machine.is_synced());
    EXPECT_TRUE(only<Apply>(deliver(3, create(1, "f"))).lowest) << "it has the duties now";
    EXPECT_EQ(sent_types(view({1, 2}, false)), Types{MessageType::SyncStart});
}

/// corosync tells only the new process: for the others it was a member all the time.
TEST_F(SilenceTest, AGhostThatComesToLifeIsToldToJoinAgain) {
    collect({1, 2, 3});
    ring({2, 3});
    deliver(2, MessageType::State, index_of(9));
    deliver(3, MessageType::State, index_of(9));
    deliver(2, MessageType::GoOn);
    ASSERT_TRUE(machine.is_synced());
    EXPECT_TRUE(deliver(2, MessageType::SyncStart).empty()) << "its own, from before";
    EXPECT_TRUE(deliver(9, MessageType::SyncStart).empty()) << "of one that is gone";
    epoch = SyncRound{99, kNow, member(1)};
    const auto sent = only<Multicast>(deliver(1, MessageType::SyncStart));
    const SyncMessage expected{static_cast<std::uint16_t>(MessageType::GoOn), kNow, epoch, {}};
    EXPECT_EQ(sent.bytes, encode_message(expected, 1));
    EXPECT_TRUE(machine.is_synced());
    // As the ghost sees it.
    collect({1, 2, 3});
    deliver(2, MessageType::State, index_of(8));
    EXPECT_TRUE(leaves(deliver(1, MessageType::GoOn)));
}

/// Also if it was in service before, and its ring parted from ours and came back unseen.
TEST_F(SilenceTest, AMemberThatHasSeenAnotherViewIsToldToJoinAgain) {
    synced();
    epoch = SyncRound{99, kNow, member(1)};
    for (int times = 0; times < 2; ++times) {
        EXPECT_EQ(sent_types(deliver(1, MessageType::SyncStart)), Types{MessageType::GoOn});
    }
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(SilenceTest, ALeaderThatSendsNothingIsNotWaitedForForEver) {
    await_updates();
    EXPECT_EQ(machine.awaited(), std::vector{member(1)});
    EXPECT_TRUE(pass(20).empty());
    deliver(1, MessageType::Update, encode_update(sample_entry(2)));
    EXPECT_TRUE(pass(30).empty());
    EXPECT_TRUE(leaves(pass(1)));
}

TEST_F(OriginalConductTest, WaitsForEverAndLeavesWhenOthersGoOn) {
    collect({1, 2, 3});
    deliver(1, MessageType::State, index_of(9));
    deliver(2, MessageType::State, index_of(9));
    EXPECT_TRUE(machine.step(TimePassed{3'600'000}, kNow).empty());
    EXPECT_TRUE(machine.step(TimePassed{7'200'000}, kNow).empty());
    EXPECT_TRUE(leaves(deliver(1, MessageType::GoOn)));
}

TEST_F(OriginalConductTest, InServiceItDoesNotAnswerASyncStart) {
    synced();
    EXPECT_TRUE(deliver(1, MessageType::SyncStart).empty());
}

}  // namespace
}  // namespace cfsgate::replication
