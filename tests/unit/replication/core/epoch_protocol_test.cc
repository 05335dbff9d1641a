// SPDX-License-Identifier: Apache-2.0
// When an epoch is sealed, and which version counts as confirmed.
#include "replication/core/epoch_protocol.h"

#include <gtest/gtest.h>

#include "tests/unit/replication/core/members.h"

namespace cfsgate::replication {
namespace {

/// Node 1, in an epoch of the nodes 1 to 3 that continues its founding.
class EpochProtocolTest : public testing::Test {
protected:
    EpochProtocolTest() {
        start.id = 5;
        start.members = {member(1), member(2), member(3)};
        start.electorate.voters = {{NodeId(1), 1}, {NodeId(2), 1}, {NodeId(3), 1}};
        start.rank = Rank{.founding = 7, .number = 1, .voters = start.electorate.voters};
        start.next = Rank{.founding = 7, .number = 2};
        protocol.note_quorum(true);
    }
    void begin() {
        protocol.conclude(start);
        protocol.activate();
    }
    EpochProtocol::Output report(std::uint32_t node, std::uint64_t flushed,
                                 std::uint64_t confirmed = 0) {
        ByteWriter payload;
        payload.put(flushed);
        payload.put(confirmed);
        return protocol.on_aside(member(node), {AsideKind::Report, start.id, payload.bytes()});
    }
    static bool seals(const EpochProtocol::Output& output) {
        return !output.effects.empty() && std::holds_alternative<Seal>(output.effects.front());
    }

    EpochStart start;
    EpochProtocol protocol{member(1)};
};

TEST_F(EpochProtocolTest, SealsOnceAfterReportsFromAMajorityOfMembers) {
    start.members.erase(member(3));
    begin();
    EXPECT_FALSE(seals(report(1, 10)));
    EXPECT_FALSE(seals(report(3, 10)));
    EXPECT_TRUE(seals(report(2, 10)));
    EXPECT_FALSE(seals(report(2, 11)));
}

TEST_F(EpochProtocolTest, AlsoNeedsAMajorityOfThePreviousVoters) {
    start.electorate.voters[NodeId(1)] = 5;
    begin();
    EXPECT_FALSE(seals(report(1, 10)));
    EXPECT_TRUE(seals(report(2, 10)));
}

TEST_F(EpochProtocolTest, OlderVotersRenewTheEpochOnlyIfCorosyncHasGoneBackToThem) {
    start.electorate.config_version = 5;
    begin();
    report(1, 10);
    report(2, 10);
    const auto renews_with = [this](std::uint64_t version, const Voters& voters) {
        protocol.on_event(ElectorateChanged{{version, 0, voters}});
        return !protocol.renew_if_outdated().asides.empty();
    };
    EXPECT_FALSE(renews_with(4, {{NodeId(1), 1}}));
    EXPECT_FALSE(renews_with(5, start.electorate.voters));
    EXPECT_TRUE(renews_with(4, {{NodeId(1), 1}}));
}

/// Corosync reports the quorum of a larger ring before its view.
TEST_F(EpochProtocolTest, SealsOnlyWithQuorumThatAnOwnMessageHasConfirmed) {
    protocol.note_quorum(false);
    begin();
    report(1, 10);
    EXPECT_FALSE(seals(report(2, 10)));
    const EpochProtocol::Output gained = protocol.note_quorum(true);
    EXPECT_FALSE(seals(gained));
    ASSERT_EQ(gained.asides.size(), 1U);
    EXPECT_FALSE(seals(protocol.on_aside(member(2), decode_aside(gained.asides[0]))));
    EXPECT_TRUE(seals(protocol.on_aside(member(1), decode_aside(gained.asides[0]))));
}

TEST_F(EpochProtocolTest, ConfirmsWhatAMajorityHasSealedOrAllHaveFlushed) {
    const auto confirmed = [](const EpochProtocol::Output& output) {
        return std::get<Confirmed>(output.effects.at(0)).version.value();
    };
    begin();
    report(1, 20, 12);
    EXPECT_EQ(report(2, 20).effects.size(), 1U) << "only the seal";
    EXPECT_EQ(confirmed(report(2, 20, 11)), 11U);
    EXPECT_EQ(confirmed(report(3, 15)), 15U);
}

TEST_F(EpochProtocolTest, CountsTheFlushOfAnOwnChangeWithoutAMessage) {
    begin();
    for (const std::uint32_t node : {1U, 2U, 3U}) report(node, 10, 10);
    report(2, 11);
    report(3, 11);
    const auto output = protocol.on_event(Flushed{start.id, Version(11), {}, true});
    EXPECT_TRUE(output.asides.empty());
    EXPECT_EQ(std::get<Confirmed>(output.effects.at(0)).version, Version(11));
}

}  // namespace
}  // namespace cfsgate::replication
