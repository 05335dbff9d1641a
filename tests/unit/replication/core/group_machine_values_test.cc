// SPDX-License-Identifier: Apache-2.0
// The values group: its states are merged, and it needs no quorum.
#include "tests/unit/replication/core/group_machine_fixture.h"

namespace cfsgate::replication {
namespace {

class ValuesMachineTest : public GroupMachineTest {
protected:
    ValuesMachineTest() : GroupMachineTest(GroupKind::Values) {
        machine.step(QuorumChanged{false}, kNow);
    }
};

TEST_F(ValuesMachineTest, TheStatesAreMergedAndEverybodyIsSynced) {
    collect({1, 2});
    deliver(1, MessageType::State, "one");
    const Effects effects = deliver(2, MessageType::State, "two");
    const auto merge = only<MergeStates>(effects);
    EXPECT_EQ(merge.states,
              (std::map<Member, std::string>{{member(1), "one"}, {member(2), "two"}}));
    EXPECT_TRUE(machine.is_synced());
    EXPECT_EQ(machine.synced().size(), 2U);
    EXPECT_FALSE(machine.last_leader());
    EXPECT_TRUE(sent_types(effects).empty()) << "there are no updates in this group";
    EXPECT_EQ(all_of<BecameSynced>(effects).size(), 1U);
}

TEST_F(ValuesMachineTest, AGhostIsNotWaitedForHereEither) {
    collect({1, 2, 3});
    machine.step(RingChanged{{NodeId(1), NodeId(2)}}, kNow);
    deliver(1, MessageType::State, "one");
    deliver(2, MessageType::State, "two");
    Types sent;
    for (std::uint64_t second = 1; second < 10 && sent.empty(); ++second) {
        sent = sent_types(machine.step(TimePassed{second * 1000}, kNow));
    }
    EXPECT_EQ(sent, Types{MessageType::GoOn});
    const Effects effects = deliver(2, MessageType::GoOn);
    EXPECT_EQ(only<MergeStates>(effects).states.size(), 2U);
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(ValuesMachineTest, WhatWasQueuedFollowsTheMerge) {
    collect({1, 2});
    deliver(1, NormalMessage{1, kNow, 5, "later"});
    deliver(2, NormalMessage{3, kNow, 4, "sooner"});
    deliver(1, MessageType::State, "one");
    const Effects effects = deliver(2, MessageType::State, "two");
    EXPECT_TRUE(std::holds_alternative<MergeStates>(effects.at(0)));
    const auto applied = all_of<ApplyValue>(effects);
    ASSERT_EQ(applied.size(), 2U);
    EXPECT_EQ(applied[0].body, "sooner");
    EXPECT_TRUE(applied[0].own);
    EXPECT_EQ(applied[0].subtype, 3U);
    EXPECT_EQ(applied[1].from, member(1));
    EXPECT_FALSE(applied[1].own);
}

TEST_F(ValuesMachineTest, AloneWhatWasQueuedIsAppliedAtOnce) {
    collect({1, 2});
    deliver(2, NormalMessage{1, kNow, 5, "ours"});
    EXPECT_EQ(only<ApplyValue>(view({2}, false)).body, "ours");
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(ValuesMachineTest, NoQuorumIsNeeded) {
    view({2});
    ASSERT_TRUE(machine.can_send());
    const auto sent = only<Multicast>(machine.step(SubmitValue{1, "body"}, kNow));
    EXPECT_EQ(sent.bytes, encode_message(NormalMessage{1, kNow, 1, "body"}, 0));
    EXPECT_EQ(only<ApplyValue>(deliver(2, sent.bytes)).body, "body");
}

TEST_F(ValuesMachineTest, UnknownSubtypesAreForTheApplierToIgnore) {
    view({2});
    EXPECT_EQ(only<ApplyValue>(deliver(2, NormalMessage{99, kNow, 1, ""})).subtype, 99U);
}

TEST_F(ValuesMachineTest, NothingIsVerified) {
    view({2});
    EXPECT_TRUE(machine.step(VerifyDue{}, kNow).empty());
    epoch = SyncRound{1, kNow, member(2)};
    EXPECT_TRUE(deliver(2, MessageType::VerifyRequest, number_body(1)).empty());
    EXPECT_TRUE(deliver(2, MessageType::Verify, "malformed").empty());
}

TEST_F(ValuesMachineTest, MessagesOfTheConfigurationGroupAreOfANewerProtocol) {
    view({2});
    protocol = 1;
    EXPECT_TRUE(leaves(deliver(2, create(1, "f"))));
    EXPECT_EQ(why_left(), Left::Why::NewerProtocol);
}

}  // namespace
}  // namespace cfsgate::replication
