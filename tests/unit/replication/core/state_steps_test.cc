// SPDX-License-Identifier: Apache-2.0
// When a machine reconciles, and when it sends its full state.
#include <gtest/gtest.h>

#include "tests/unit/replication/core/group_machine_fixture.h"

namespace cfsgate::replication {
namespace {

class ReconcilingMachineTest : public GroupMachineTest {
protected:
    explicit ReconcilingMachineTest(GroupKind kind = GroupKind::Configuration)
        : GroupMachineTest(kind) {}

    std::string aside(AsideKind kind, const std::string& payload) const {
        const SyncMessage message{static_cast<std::uint16_t>(MessageType::Aside), kNow, kAsideRound,
                                  encode_aside({kind, round_id(epoch), payload})};
        return encode_message(message, protocol);
    }
    Effects echo(const Effects& effects) {
        Effects all;
        for (const Multicast& sent : replication::all_of<Multicast>(effects)) {
            for (Effect& effect : deliver(2, sent.bytes)) all.push_back(std::move(effect));
        }
        return all;
    }
    /// Nodes 1 and 2; this node's summary is delivered.
    void offer(const std::string& index) {
        collect({1, 2});
        const Effects offered = machine.step(StateRead{epoch, index, Claim()}, kNow);
        ASSERT_EQ(sent_types(offered), Types(3, MessageType::Aside)) << "two claims, a summary";
        own_summary = replication::all_of<Multicast>(offered).back().bytes;
        echo(offered);
    }
    Effects pass(std::uint64_t now_ms) { return machine.step(TimePassed{now_ms}, kNow); }

    std::string own_summary;
};

TEST_F(ReconcilingMachineTest, EqualStatesAreNotSent) {
    offer(index_of(9));
    deliver(1, aside(AsideKind::Claim, encode_claim({})));
    EXPECT_EQ(sent_types(deliver(1, own_summary)), Types());
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(ReconcilingMachineTest, TheStateOfAnOlderMemberIsAnsweredInFull) {
    offer(index_of(9));
    const Effects answer = deliver(1, MessageType::State, index_of(9));
    ASSERT_EQ(sent_types(answer), Types{MessageType::State});
    EXPECT_TRUE(only<Multicast>(answer).bytes.ends_with(index_of(9)));
    EXPECT_EQ(only<ReconciliationAbandoned>(answer).why, "node 1 sent its full state");
    echo(answer);
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(ReconcilingMachineTest, AMalformedMessageIsAnsweredInFull) {
    offer(index_of(9));
    const Effects answer = deliver(1, aside(AsideKind::Reconcile, "?"));
    EXPECT_EQ(sent_types(answer), Types{MessageType::State});
    EXPECT_EQ(only<ReconciliationAbandoned>(answer).why,
              "reconciliation: a message is out of turn");
}

TEST_F(ReconcilingMachineTest, AGhostIsNotAwaitedTwice) {
    offer(index_of(9));
    machine.step(RingChanged{{NodeId(2)}}, kNow);
    pass(1000);
    EXPECT_EQ(sent_types(pass(2000)), Types());
    const Effects impatient = pass(1000 + Patience::kForAbsent);
    ASSERT_EQ(sent_types(impatient), Types{MessageType::State});
    echo(impatient);
    EXPECT_EQ(sent_types(pass(1001 + Patience::kForAbsent)), Types{MessageType::GoOn});
}

TEST_F(ReconcilingMachineTest, AStateThatComesAfterTheReconciliationIsIgnored) {
    offer(index_of(8));
    pass(1000);
    const Effects impatient = pass(1000 + Patience::kForMember);
    ASSERT_EQ(sent_types(impatient), Types{MessageType::State});

    Reconciliation other(member(1), machine.view());
    const std::string summary = other.offer(items_of_index(index_of(9)));
    const std::string own = Reconciliation(member(2), machine.view())  //
                                .offer(items_of_index(index_of(8)));
    ASSERT_TRUE(other.receive(member(2), own));
    const auto items = other.receive(member(1), summary);
    deliver(1, aside(AsideKind::Claim, encode_claim({})));
    echo(deliver(1, aside(AsideKind::Reconcile, summary)));
    deliver(1, aside(AsideKind::Reconcile, items.value().at(0)));
    ASSERT_TRUE(in<AwaitingUpdates>());
    EXPECT_EQ(std::get<AwaitingUpdates>(machine.mode()).leader_index, index_of(9));

    EXPECT_FALSE(leaves(echo(impatient)));
}

class ReconcilingValuesTest : public ReconcilingMachineTest {
protected:
    ReconcilingValuesTest() : ReconcilingMachineTest(GroupKind::Values) {}
};

TEST_F(ReconcilingValuesTest, ValuesArePackedOnlyAfterAReconciliation) {
    const SubmitValues batch{{"first", "second"}};
    collect({1, 2});
    const Effects offered = machine.step(StateRead{epoch, "log"}, kNow);
    echo(offered);
    deliver(1, only<Multicast>(offered).bytes);
    const Effects packed = machine.step(batch, kNow);
    ASSERT_EQ(sent_types(packed), Types{MessageType::PackedUpdates});
    const auto applied = all_of<ApplyValue>(deliver(1, only<Multicast>(packed).bytes));
    ASSERT_EQ(applied.size(), 2U);
    EXPECT_EQ(applied[1].body, "second");

    collect({1, 2, 3});
    for (const std::uint32_t node : {1U, 2U, 3U}) deliver(node, MessageType::State, "log");
    EXPECT_EQ(sent_types(machine.step(batch, kNow)), Types(2, MessageType::Normal));
}

TEST_F(ReconcilingValuesTest, AValueIsNotSentAgainBehindANewerOne) {
    view({2});
    const Effects submitted = machine.step(SubmitValue{1, "older"}, kNow);
    collect({1, 2});
    echo(submitted);
    ASSERT_EQ(machine.queued(), 1U);
    EXPECT_EQ(sent_types(view({1, 2, 3})), Types());
}

}  // namespace
}  // namespace cfsgate::replication
