// SPDX-License-Identifier: Apache-2.0
// One case for each clause of the rules. tests/model/ checks how they work together.
#include "replication/core/winner.h"

#include <gtest/gtest.h>

#include "replication/core/foreign_states.h"

namespace cfsgate::replication {
namespace {

constexpr std::uint64_t kOldFounding = 70;
constexpr std::uint64_t kNewFounding = 80;

Voters one_vote_each(std::initializer_list<std::uint32_t> nodes) {
    Voters voters;
    for (const std::uint32_t node : nodes) voters[NodeId(node)] = 1;
    return voters;
}

/// Starts at version 10, with a save that an established epoch has acknowledged.
struct RivalState : Claim {
    RivalState() { establish(1).save(); }

    RivalState& begin(std::uint64_t id, Basis basis) {
        append_epoch(lineage, {.id = id, .start = Version(version), .basis = basis});
        return *this;
    }
    /// The number is also the epoch's ID.
    RivalState& establish(std::uint64_t number, std::uint64_t founding = kOldFounding) {
        begin(number, Basis::Majority).lineage.epochs.back().is_established = true;
        rank = Rank{founding, number, Version(version), lineage.last_change()};
        return *this;
    }
    RivalState& save() {
        note_change(Version(++version), NodeId(1), true);
        return *this;
    }
    RivalState& idle_until(std::uint64_t later) {
        note_change(Version(version = later), NodeId(1), false);
        return *this;
    }
    RivalState& forget_lineage(std::uint64_t id) {
        lineage = lineage_of_unknown_state(id, Version(version));
        rank.reset();
        return *this;
    }

    std::uint64_t version = 9;
};

class WinnerTest : public testing::Test {
protected:
    static Member id(std::uint32_t node) { return {NodeId(node), 1}; }
    RivalState& node(std::uint32_t number) { return states_[id(number)]; }
    Contenders contenders() const {
        Contenders all;
        for (const auto& [member, state] : states_)
            all.push_back({member, {Version(state.version), NodeId(), 0}, &state});
        return all;
    }
    Verdict verdict() const { return choose_winner(contenders()); }
    std::uint32_t winner() const { return verdict().winner.node.value(); }
    std::set<Member> foreign() const {
        Contenders all = contenders();
        std::set<Member> aside = set_foreign_states_aside(all);
        EXPECT_EQ(all.size() + aside.size(), states_.size());
        return aside;
    }

private:
    std::map<Member, RivalState> states_;
};

// Forks.

TEST_F(WinnerTest, OnlyAMissingConfigurationChangeIsAFork) {
    node(1).establish(2).save();
    node(2).begin(50, Basis::Forced).idle_until(99);
    EXPECT_FALSE(has_own_saves(node(2).lineage, node(1).lineage));
    EXPECT_TRUE(has_own_saves(node(2).save().lineage, node(1).lineage));
}

TEST_F(WinnerTest, AMissingLineageOnEitherSideIsAFork) {
    node(2).forget_lineage(50);
    EXPECT_TRUE(has_own_saves(node(1).lineage, node(2).lineage));
    EXPECT_TRUE(has_own_saves(node(2).lineage, node(1).lineage));
}

// Protection.

TEST_F(WinnerTest, AuthorityOverrulesProtection) {
    node(1).establish(2).save();
    node(2).forget_lineage(50).lineage.authority = 1;
    EXPECT_TRUE(may_replace(node(2), node(1)));
    EXPECT_FALSE(may_replace(node(1), node(2)));
}

TEST_F(WinnerTest, AStateWithoutRankIsNotProtected) {
    node(2).forget_lineage(50).save();
    EXPECT_TRUE(may_replace(node(3).forget_lineage(51), node(2)));
    EXPECT_FALSE(may_replace(node(2), node(1)));
}

TEST_F(WinnerTest, AHigherNumberReplacesUnacknowledgedChanges) {
    node(1).save();
    node(2).establish(2).save();
    EXPECT_TRUE(may_replace(node(2), node(1)));
    EXPECT_FALSE(may_replace(node(1), node(2)));
}

TEST_F(WinnerTest, WithinAnEpochTheSealedVersionDecides) {
    node(1).save();
    node(2).note_change(Version(11), NodeId(2), true);
    EXPECT_TRUE(may_replace(node(2), node(1)));
    node(1).rank.value().sealed = Version(11);
    EXPECT_FALSE(may_replace(node(2), node(1)));
    EXPECT_TRUE(may_replace(node(1), node(2)));
}

TEST_F(WinnerTest, NumbersOfDifferentFoundingsDoNotCompare) {
    node(1).establish(2).save();
    node(2).establish(9, kNewFounding).save();
    EXPECT_FALSE(may_replace(node(2), node(1)));
    EXPECT_FALSE(may_replace(node(1), node(2)));
}

TEST_F(WinnerTest, ALowerRankSufficesWithTheProtectedChange) {
    node(1).establish(2).idle_until(99);
    EXPECT_TRUE(may_replace(node(2), node(1)));
    EXPECT_FALSE(may_replace(node(2), node(1).save()));
}

// Sentence 1.

TEST_F(WinnerTest, AStaleStateWinsByItsVersionUnlessTheMajorityIsRunning) {
    node(1).establish(2).save();
    node(3).begin(50, Basis::Forced).save().idle_until(99).activity.holds_locks = true;
    EXPECT_EQ(winner(), 3U);
    node(1).activity.witnesses = {NodeId(1), NodeId(2)};
    EXPECT_EQ(winner(), 3U);
    node(1).activity.witnesses.insert(NodeId(3));
    EXPECT_EQ(winner(), 1U);
    node(1).activity = {.is_running = true};
    EXPECT_EQ(winner(), 1U);
}

TEST_F(WinnerTest, ARunningMajorityWithoutSavesLosesToAHigherVersionWithSome) {
    node(1).establish(2).activity = {true, true};
    node(3).begin(50, Basis::Forced).save();
    EXPECT_EQ(winner(), 3U);
    EXPECT_EQ(verdict().activity, (Activity{false, true}));
}

// Sentence 2.

TEST_F(WinnerTest, TheHighestVersionGivesWayToMoreSavesOnASideThatIsAsActive) {
    node(1).establish(2).idle_until(99);
    node(2).begin(50, Basis::Forced).save();
    EXPECT_EQ(winner(), 2U);
    node(1).activity.is_running = true;
    EXPECT_EQ(winner(), 1U);
    node(2).activity.holds_locks = true;
    EXPECT_EQ(winner(), 2U);
}

TEST_F(WinnerTest, OnlyAMinoritysSavesCountAgainstConfirmedOnes) {
    node(1).establish(2).save();
    for (const Basis basis : {Basis::Local, Basis::Forced, Basis::Quorum, Basis::Majority}) {
        node(2) = RivalState().begin(50, basis).save().idle_until(99);
        EXPECT_EQ(winner(), basis == Basis::Majority ? 1U : 2U);
    }
    node(2) = RivalState().save().idle_until(99);
    EXPECT_EQ(winner(), 1U) << "a last change of an established epoch";
    node(2).forget_lineage(50);
    EXPECT_EQ(winner(), 2U) << "an unknown history";
}

TEST_F(WinnerTest, AuthorityPrecedesEverything) {
    node(1).establish(2).save().idle_until(99).activity = {true, true};
    node(2).lineage.authority = 1;
    EXPECT_EQ(winner(), 2U);
}

TEST_F(WinnerTest, EmptiedStoresAreActiveOnlyWithARank) {
    node(1).idle_until(20);
    RivalState& emptied = node(2).forget_lineage(50).idle_until(99);
    emptied.lineage.is_emptied = true;
    emptied.activity = {true, true};
    EXPECT_EQ(winner(), 1U);
    EXPECT_EQ(verdict().activity, Activity());
    emptied.establish(5, kNewFounding);
    EXPECT_EQ(winner(), 2U);
}

TEST_F(WinnerTest, TheGroupKeepsTheHighestVersionAgainstALosersTwin) {
    node(1).establish(2).save().activity.is_running = true;
    node(2).begin(50, Basis::Forced).save().idle_until(99);
    ASSERT_EQ(winner(), 1U);
    node(1).lineage = verdict().lineage;
    node(1).activity = {};
    EXPECT_EQ(winner(), 1U);
    node(2).idle_until(100);
    EXPECT_EQ(winner(), 2U);
}

// Inheritance.

TEST_F(WinnerTest, ARepairInheritsTheHighestRank) {
    node(1).begin(50, Basis::Local).save();
    node(2).establish(2);
    node(3).establish(2).establish(3);
    EXPECT_EQ(winner(), 1U);
    EXPECT_EQ(verdict().rank, node(3).rank);
}

TEST_F(WinnerTest, AnOutrankedStatePassesOnNoRankDespiteALaterChange) {
    node(1).save().begin(50, Basis::Local).save();
    node(2).establish(2);
    EXPECT_EQ(winner(), 1U);
    EXPECT_EQ(verdict().rank, node(2).rank);
}

TEST_F(WinnerTest, BetweenFoundingsTheLaterProtectedChangeKeepsItsRank) {
    node(1).establish(9);
    node(2).establish(2, kNewFounding).save();
    EXPECT_EQ(verdict().rank, node(2).rank);
}

TEST_F(WinnerTest, AChangeThatTheWinnerLacksIsNotProtectedAfterwards) {
    node(1).idle_until(99).activity.holds_locks = true;
    node(2).establish(2).save();
    EXPECT_EQ(winner(), 1U);
    EXPECT_EQ(verdict().rank, node(1).rank);
}

TEST_F(WinnerTest, AnOverruledStatePassesOnNoRank) {
    node(1).establish(2);
    node(2).lineage.authority = 1;
    EXPECT_EQ(verdict().rank, node(2).rank);
}

// Foreign states.

TEST_F(WinnerTest, TheMinorityWithAnotherClusterIdIsForeign) {
    node(1).cluster_id = node(2).cluster_id = "ours";
    node(3).cluster_id = "regenerated";
    node(4).forget_lineage(50).idle_until(900).cluster_id = "theirs";
    node(5).forget_lineage(51);
    EXPECT_EQ(foreign(), std::set{id(4)});
    node(4).lineage.authority = 1;
    EXPECT_TRUE(foreign().empty());
}

TEST_F(WinnerTest, InATieTheStateOfThisClusterNameIsNotForeign) {
    node(1).cluster_id = "ours";
    node(2).forget_lineage(50).idle_until(900).cluster_id = "theirs";
    EXPECT_EQ(foreign(), std::set{id(1)});
    node(1).lineage.home = node(1).electorate.home = node(2).electorate.home = 7;
    EXPECT_EQ(foreign(), std::set{id(2)});
}

// Foundings.

class FoundingTest : public testing::Test {
protected:
    void present(std::uint32_t node, Promise promise = {kOldFounding, 4}) {
        promises_[NodeId(node)] = promise;
    }
    std::optional<Rank> next() const { return next_rank(rank, voters, promises_, kNewFounding); }
    Rank expected(std::uint64_t founding, std::uint64_t number) const {
        return {.founding = founding, .number = number, .voters = voters};
    }

    Voters voters = one_vote_each({1, 2, 3});
    std::optional<Rank> rank = Rank{.founding = kOldFounding, .number = 4, .voters = voters};

private:
    std::map<NodeId, Promise> promises_;
};

TEST_F(FoundingTest, AMajorityOfPromisesContinuesItAboveEachOfThem) {
    present(1);
    EXPECT_FALSE(next());
    present(2, {kOldFounding, 6});
    EXPECT_EQ(next(), expected(kOldFounding, 7));
}

TEST_F(FoundingTest, EmptiedStoresAndOtherFoundingsDoNotCount) {
    present(1);
    present(2, {});
    EXPECT_FALSE(next());
    present(2, {kOldFounding + 1, 4});
    EXPECT_FALSE(next());
}

TEST_F(FoundingTest, AllVotersTogetherNeedNoPromises) {
    rank.reset();
    voters[NodeId(4)] = 0;
    present(1, {});
    present(2, {});
    EXPECT_FALSE(next());
    present(3, {});
    EXPECT_EQ(next(), expected(kNewFounding, 1));
}

TEST_F(FoundingTest, RemovingTheOthersOrRaisingOwnVotesStartsANewOne) {
    present(1);
    voters[NodeId(1)] = 5;
    EXPECT_EQ(next(), expected(kNewFounding, 5));
    voters = one_vote_each({1});
    EXPECT_EQ(next(), expected(kNewFounding, 5));
}

TEST_F(FoundingTest, AChangeOfVotersByTheMajorityContinuesIt) {
    present(1);
    present(2);
    voters = one_vote_each({1, 2});
    EXPECT_EQ(next(), expected(kOldFounding, 5));
}

// Forced quorum. The counts are: configured total and expected, then corosync's total and expected.

TEST(BasisOfQuorum, IsRealWithTheConfiguredVotes) {
    EXPECT_EQ(basis_of_quorum({2, 3, 2, 3}), Basis::Quorum) << "a majority";
    EXPECT_EQ(basis_of_quorum({1, 2, 1, 2}), Basis::Quorum) << "two_node";
    EXPECT_EQ(basis_of_quorum({2, 4, 2, 4}), Basis::Quorum) << "auto_tie_breaker";
    EXPECT_EQ(basis_of_quorum({3, 5, 3, 5}), Basis::Quorum) << "ffsplit: two of four nodes";
    EXPECT_EQ(basis_of_quorum({3, 5, 3, 3}), Basis::Quorum) << "lms: one of three nodes";
}

TEST(BasisOfQuorum, IsForcedOnlyIfItDependsOnLoweredVotes) {
    EXPECT_EQ(basis_of_quorum({1, 3, 1, 1}), Basis::Forced);
    EXPECT_EQ(basis_of_quorum({2, 4, 2, 3}), Basis::Forced) << "half of the votes";
    EXPECT_EQ(basis_of_quorum({2, 3, 2, 2}), Basis::Quorum) << "a majority anyway";
    EXPECT_EQ(basis_of_quorum({2, 5, 2, 3, true}), Basis::Quorum) << "last_man_standing";
}

TEST(BasisOfQuorum, IsForcedByRaisedVotes) {
    EXPECT_EQ(basis_of_quorum({1, 3, 3, 5}), Basis::Forced);
    EXPECT_EQ(basis_of_quorum({1, 3, 3, 5, true}), Basis::Forced);
}

}  // namespace
}  // namespace cfsgate::replication
