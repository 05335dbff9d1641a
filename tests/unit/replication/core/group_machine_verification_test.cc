// SPDX-License-Identifier: Apache-2.0
// How members compare their trees while they are in service.
#include "tests/unit/replication/core/group_machine_fixture.h"

namespace cfsgate::replication {
namespace {

class VerificationTest : public GroupMachineTest {
protected:
    VerificationTest() {
        collect({1, 2});
        deliver(1, MessageType::State, index_of(9));
        deliver(2, MessageType::State, index_of(9));
    }
    /// As the lowest node of the view {2, 3}.
    void lead() {
        view({2, 3});
        epoch = SyncRound{++views, kNow, member(2)};
        deliver(2, MessageType::SyncStart);
        deliver(2, MessageType::State, index_of(9));
        deliver(3, MessageType::State, index_of(9));
        ASSERT_TRUE(machine.is_synced());
    }
    Effects computed(std::uint64_t number, const Digest& digest) {
        return machine.step(ChecksumComputed{epoch, number, digest}, kNow);
    }

    std::uint32_t views = 1;
    const Digest good = Sha256::of("good");
    const Digest bad = Sha256::of("bad");
};

TEST_F(VerificationTest, OnlyTheLowestNodeAsks) {
    EXPECT_TRUE(machine.step(VerifyDue{}, kNow).empty());
    lead();
    const auto sent = only<Multicast>(machine.step(VerifyDue{}, kNow));
    const SyncMessage expected{static_cast<std::uint16_t>(MessageType::VerifyRequest), kNow, epoch,
                               number_body(1)};
    EXPECT_EQ(sent.bytes, encode_message(expected, 1));
}

TEST_F(VerificationTest, OneRequestAtATime) {
    lead();
    machine.step(VerifyDue{}, kNow);
    EXPECT_TRUE(machine.step(VerifyDue{}, kNow).empty());
    deliver(2, MessageType::VerifyRequest, number_body(1));
    EXPECT_EQ(only<Multicast>(machine.step(VerifyDue{}, kNow)).bytes.substr(32), number_body(2));
}

TEST_F(VerificationTest, AViewChangeForgetsAnUnansweredRequest) {
    lead();
    machine.step(VerifyDue{}, kNow);
    lead();
    EXPECT_EQ(only<Multicast>(machine.step(VerifyDue{}, kNow)).bytes.substr(32), number_body(2));
}

TEST_F(VerificationTest, TheRequesterSendsItsChecksumWhenItIsComputed) {
    lead();
    machine.step(VerifyDue{}, kNow);
    const auto compute =
        only<ComputeChecksum>(deliver(2, MessageType::VerifyRequest, number_body(1)));
    EXPECT_EQ(compute.round, epoch);
    EXPECT_EQ(compute.number, 1U);
    const auto sent = only<Multicast>(computed(1, good));
    const SyncMessage expected{static_cast<std::uint16_t>(MessageType::Verify), kNow, epoch,
                               verify_body(1, good)};
    EXPECT_EQ(sent.bytes, encode_message(expected, 1));
    const auto finished =
        only<VerifyFinished>(deliver(2, MessageType::Verify, verify_body(1, good)));
    EXPECT_TRUE(finished.equal);
    EXPECT_EQ(finished.number, 1U);
}

TEST_F(VerificationTest, OthersSendNothing) {
    deliver(1, MessageType::VerifyRequest, number_body(1));
    EXPECT_TRUE(computed(1, good).empty());
    EXPECT_TRUE(only<VerifyFinished>(deliver(1, MessageType::Verify, verify_body(1, good))).equal);
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(VerificationTest, WhoeverDiffersFromTheRequesterLeaves) {
    deliver(1, MessageType::VerifyRequest, number_body(1));
    computed(1, bad);
    const Effects effects = deliver(1, MessageType::Verify, verify_body(1, good));
    EXPECT_FALSE(only<VerifyFinished>(effects).equal);
    EXPECT_TRUE(leaves(effects));
    EXPECT_EQ(why_left(), Left::Why::Again);
}

TEST_F(VerificationTest, TheOwnChecksumMayComeAfterTheRequesters) {
    for (const bool equal : {true, false}) {
        machine.step(Restarted{}, kNow);
        synced();
        deliver(1, MessageType::VerifyRequest, number_body(1));
        EXPECT_TRUE(deliver(1, MessageType::Verify, verify_body(1, good)).empty());
        const Effects effects = computed(1, equal ? good : bad);
        EXPECT_EQ(only<VerifyFinished>(effects).equal, equal);
        EXPECT_EQ(leaves(effects), !equal);
    }
}

TEST_F(VerificationTest, AChecksumForAnotherNumberOrEpochIsIgnored) {
    deliver(1, MessageType::VerifyRequest, number_body(2));
    EXPECT_TRUE(deliver(1, MessageType::Verify, verify_body(1, bad)).empty());
    EXPECT_TRUE(computed(1, bad).empty());
    SyncRound older = epoch;
    --older.counter;
    EXPECT_TRUE(machine.step(ChecksumComputed{older, 2, bad}, kNow).empty());
    computed(2, good);
    EXPECT_TRUE(only<VerifyFinished>(deliver(1, MessageType::Verify, verify_body(2, good))).equal);
}

TEST_F(VerificationTest, AChecksumComputedBeforeAViewChangeIsIgnored) {
    deliver(1, MessageType::VerifyRequest, number_body(1));
    const SyncRound first = epoch;
    synced();
    EXPECT_TRUE(machine.step(ChecksumComputed{first, 1, bad}, kNow).empty());
    EXPECT_TRUE(machine.is_synced());
}

TEST_F(VerificationTest, AVerifyMessageWithoutARequestIsIgnored) {
    EXPECT_TRUE(deliver(1, MessageType::Verify, verify_body(1, good)).empty());
}

TEST_F(VerificationTest, MalformedBodiesMakeUsLeave) {
    for (const std::size_t size : {0U, 7U, 9U}) {
        machine.step(Restarted{}, kNow);
        synced();
        EXPECT_TRUE(leaves(deliver(1, MessageType::VerifyRequest, std::string(size, '\0'))));
    }
    for (const std::size_t size : {0U, 8U, 39U, 41U}) {
        machine.step(Restarted{}, kNow);
        synced();
        EXPECT_TRUE(leaves(deliver(1, MessageType::Verify, std::string(size, '\0'))));
    }
}

TEST_F(VerificationTest, AloneANodeVerifiesItself) {
    be_alone();
    const auto request = only<Multicast>(machine.step(VerifyDue{}, kNow));
    deliver(2, request.bytes);
    const auto verify = only<Multicast>(computed(1, good));
    EXPECT_TRUE(only<VerifyFinished>(deliver(2, verify.bytes)).equal);
}

TEST_F(VerificationTest, NobodyAsksDuringARound) {
    view({2, 3});
    EXPECT_TRUE(machine.step(VerifyDue{}, kNow).empty());
}

}  // namespace
}  // namespace cfsgate::replication
