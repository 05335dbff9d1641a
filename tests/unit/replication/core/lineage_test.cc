// SPDX-License-Identifier: Apache-2.0
#include "replication/core/lineage.h"

#include <gtest/gtest.h>

namespace cfsgate::replication {
namespace {

/// A state that starts at version 10, in the epoch 1.
struct TracedState {
    TracedState() { begin(1); }
    void begin(std::uint64_t id, Basis basis = Basis::Quorum, bool is_mixed = false) {
        append_epoch(lineage,
                     {.id = id, .start = Version(version), .basis = basis, .is_mixed = is_mixed});
    }
    void save(std::uint32_t writer = 1) {
        note_change(lineage, Version(++version), NodeId(writer), true);
    }
    void heartbeat(std::uint32_t writer = 1) {
        note_change(lineage, Version(++version), NodeId(writer), false);
    }
    std::uint64_t common_with(const TracedState& other) const {
        const Version common = common_version(lineage, other.lineage);
        EXPECT_EQ(common, common_version(other.lineage, lineage));
        return common.value();
    }

    std::uint64_t version = 10;
    Lineage lineage;
};

TEST(Lineage, AnEpochRecordsItsFirstAuthorAndItsLastConfigurationChange) {
    TracedState state;
    state.heartbeat(1);
    EXPECT_EQ(state.lineage.last_change(), Version());
    state.save(2);
    state.save(3);
    state.heartbeat(3);
    const Epoch epoch = state.lineage.epochs.back();
    EXPECT_EQ(epoch.author, NodeId(2));
    EXPECT_EQ(epoch.end, Version(14));
    EXPECT_EQ(epoch.tail.size(), 3U);
    state.begin(2);
    EXPECT_EQ(state.lineage.last_change(), Version(13));
}

std::optional<Version> split_of(const TracedState& loser, const TracedState& winner) {
    return split_brain_since(loser.lineage, winner.lineage);
}

TEST(Lineage, ASplitBrainBeginsWithTheFirstEpochThatRanWithoutTheWinner) {
    for (const Basis basis : {Basis::Local, Basis::Forced, Basis::Quorum, Basis::Majority}) {
        TracedState loser;
        loser.save();
        TracedState winner = loser;
        loser.begin(2, basis);
        EXPECT_FALSE(split_of(loser, winner)) << "that epoch has no change";
        loser.heartbeat();
        if (basis == Basis::Majority) {
            EXPECT_FALSE(split_of(loser, winner));
            loser.lineage.epochs.back().is_established = true;
        }
        loser.begin(3, basis);
        loser.heartbeat();
        EXPECT_EQ(split_of(loser, winner), Version(11)) << "the winner was off";
        winner.begin(4);
        winner.save(2);
        for (std::uint64_t id = 5; id < 25; ++id) {
            EXPECT_EQ(split_of(loser, winner), Version(11));
            winner.begin(id);
            winner.heartbeat(2);
        }
    }
}

TEST(Lineage, ANodeWithAChangeInFlightWasOnlyAwayEvenIfTheWinnerHasForgottenItsEpoch) {
    TracedState away;
    away.save();
    away.begin(2);
    away.heartbeat(2);
    TracedState winner = away;
    away.heartbeat(1);
    away.begin(3, Basis::None);
    for (std::uint64_t id = 4; id < 24; ++id) {
        winner.begin(id);
        winner.save(2);
        EXPECT_FALSE(split_of(away, winner));
    }
    EXPECT_EQ(away.common_with(winner), 11U) << "the epoch 2 is forgotten";
}

TEST(Lineage, AnUnrecordedHistoryProvesNoSplitBrain) {
    TracedState loser;
    loser.heartbeat();
    EXPECT_FALSE(split_brain_since(loser.lineage, lineage_of_unknown_state(2, Version(50))));
    EXPECT_FALSE(split_brain_since(loser.lineage, Lineage()));
}

TEST(Lineage, TheCommonVersionIsTheEarlierEndOfTheLastSharedEpoch) {
    TracedState behind;
    behind.save();
    behind.begin(2);
    behind.save();
    TracedState ahead = behind;
    ahead.save();
    behind.begin(3, Basis::Forced);
    for (int count = 0; count < 5; ++count) behind.save();
    EXPECT_EQ(behind.common_with(ahead), 12U);
    EXPECT_TRUE(contains(ahead.lineage, behind.lineage, Version(12)));
    EXPECT_FALSE(contains(ahead.lineage, behind.lineage, Version(13)));
}

TEST(Lineage, TheCommonVersionEndsBeforeTheFirstDifferentWriter) {
    TracedState one;
    one.save(1);
    TracedState other = one;
    for (const std::uint32_t writer : {1U, 1U, 3U}) one.save(writer);
    for (const std::uint32_t writer : {1U, 2U, 2U}) other.save(writer);
    EXPECT_EQ(one.common_with(other), 12U);
}

TEST(Lineage, StatesOfUnknownHistoryContainOnlyThemselves) {
    const Lineage one = lineage_of_unknown_state(1, Version(10));
    const Lineage other = lineage_of_unknown_state(2, Version(99));
    EXPECT_EQ(one.last_change(), Version(10));
    EXPECT_FALSE(share_an_epoch(one, other));
    EXPECT_FALSE(contains(other, one, Version(1)));
    EXPECT_TRUE(contains(one, one, Version(10)));
}

TEST(Lineage, RestartsDoNotPushOutAConfigurationChange) {
    TracedState offline;
    offline.save();
    TracedState running = offline;
    for (std::uint64_t id = 2; id < 1000; ++id) {
        running.begin(id);
        running.heartbeat();
    }
    EXPECT_EQ(running.common_with(offline), 11U);
    EXPECT_EQ(running.lineage.epochs.size(), 9U);
}

TEST(Lineage, AnUnusedEpochStaysOnlyIfItHadRealQuorum) {
    TracedState state;
    for (const Basis basis : {Basis::None, Basis::Local, Basis::Forced}) state.begin(2, basis);
    state.begin(3);
    ASSERT_EQ(state.lineage.epochs.size(), 2U);
    EXPECT_EQ(state.lineage.epochs.front().id, 1U);
}

TEST(Lineage, IsBoundedAndThenContainsNoForgottenChange) {
    TracedState offline;
    offline.save();
    TracedState running = offline;
    for (std::uint64_t id = 2; id < 300; ++id) {
        running.begin(id);
        for (std::uint32_t writer = 1; writer < 40; ++writer) running.save(writer);
    }
    EXPECT_EQ(running.lineage.epochs.size(), 256U);
    EXPECT_EQ(running.lineage.epochs.front().tail.size(), 8U);
    EXPECT_EQ(running.lineage.epochs.back().tail.size(), 32U);
    EXPECT_EQ(running.common_with(offline), 0U);
}

TEST(Lineage, HeartbeatsDoNotChangeTheConfiguration) {
    TracedState state;
    state.save();
    state.heartbeat();
    state.begin(2);
    state.heartbeat();
    state.begin(3);
    state.save();
    EXPECT_TRUE(has_changed_between(state.lineage, Version(10), Version(11)));
    EXPECT_FALSE(has_changed_between(state.lineage, Version(11), Version(13)));
    EXPECT_TRUE(has_changed_between(state.lineage, Version(14), Version(13)));
    EXPECT_FALSE(has_changed_between(state.lineage, Version(14), Version(14)));
}

TEST(Lineage, ChangesAreSolitaryUntilRealQuorumOrAnOlderMemberHasThem) {
    TracedState state;
    state.save();
    EXPECT_EQ(first_solitary_epoch(state.lineage), nullptr);
    state.begin(2, Basis::Local);
    EXPECT_EQ(first_solitary_epoch(state.lineage), nullptr);
    state.save();
    state.begin(3, Basis::Forced);
    state.save();
    EXPECT_EQ(first_solitary_epoch(state.lineage), &state.lineage.epochs.at(1));

    TracedState mixed = state;
    mixed.begin(4, Basis::None, true);
    mixed.begin(5, Basis::None);  // drops the unused epoch 4
    EXPECT_EQ(first_solitary_epoch(mixed.lineage), nullptr);
    state.begin(4);
    EXPECT_EQ(first_solitary_epoch(state.lineage), nullptr);
}

}  // namespace
}  // namespace cfsgate::replication
