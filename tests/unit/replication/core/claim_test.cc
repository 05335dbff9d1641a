// SPDX-License-Identifier: Apache-2.0
#include "replication/core/claim.h"

#include <gtest/gtest.h>

namespace cfsgate::replication {
namespace {

class ClaimTest : public testing::Test {
protected:
    /// A state at `version` that has passed through the established epoch 1, from version 10.
    Claim& add(std::uint32_t node, std::uint64_t version, std::uint64_t number = 1) {
        const Member member{NodeId(node), 1};
        heads_[member].version = Version(version);
        Claim& claim = claims_[member];
        claim.lineage.number = number;
        claim.lineage.epochs = {
            {.id = 1, .start = Version(10), .basis = Basis::Quorum, .is_established = true}};
        return claim;
    }
    Claim& add_unrelated(std::uint32_t node, std::uint64_t version) {
        Claim& claim = add(node, version);
        return claim = Claim();
    }
    Ranking rank() const { return rank_states(heads_, claims_); }
    std::uint32_t winner() const { return rank().winner.node.value(); }

private:
    std::map<Member, TreeHead> heads_;
    Claims claims_;
};

TEST_F(ClaimTest, EachCriterionPrecedesTheNext) {
    add(1, 100);
    add(2, 101);
    EXPECT_EQ(winner(), 2U);
    add(3, 50).lineage.has_had_quorum = true;
    EXPECT_EQ(winner(), 3U);
    add(4, 40).lineage.confirmed = Version(20);
    EXPECT_EQ(winner(), 4U);
    add(5, 30, 2);
    EXPECT_EQ(winner(), 5U);
    add_unrelated(6, 20).lineage.authority = 1;
    EXPECT_EQ(winner(), 6U);
}

TEST_F(ClaimTest, AStateWithoutRankCompetesByItsVersionBeforeLocalMode) {
    add(1, 100);
    Claim& other = add_unrelated(2, 200);
    EXPECT_EQ(winner(), 2U);
    append_epoch(other.lineage, {.id = 7, .start = Version(90), .basis = Basis::Local});
    EXPECT_EQ(winner(), 1U);
}

TEST_F(ClaimTest, AStoreThatBeganEmptyDoesNotWinByItsVersion) {
    add(1, 100);
    Lineage& emptied = add_unrelated(2, 200).lineage;
    append_epoch(emptied, {.id = 7, .start = Version(1), .basis = Basis::Quorum});
    EXPECT_EQ(winner(), 1U);
    append_epoch(emptied,
                 {.id = 8, .start = Version(150), .basis = Basis::Quorum, .is_mixed = true});
    EXPECT_EQ(winner(), 2U);
}

TEST_F(ClaimTest, RemovingTheOthersGivesNoRankAgainstThem) {
    Lineage& seceded = add(1, 500, 9).lineage;
    seceded.abandoned = {NodeId(2), NodeId(3)};
    seceded.abandoned_at = 4;
    add(4, 100, 5);
    EXPECT_EQ(winner(), 1U);
    add(2, 100, 5);
    EXPECT_EQ(winner(), 2U);
}

TEST_F(ClaimTest, TheMinorityWithAnotherClusterIdIsForeign) {
    add(1, 100).cluster_id = add(2, 100).cluster_id = "ours";
    add(3, 90).cluster_id = "regenerated";
    Claim& other = add_unrelated(4, 900);
    other.cluster_id = "theirs";
    EXPECT_EQ(rank().foreign, (std::set<Member>{{NodeId(4), 1}}));
    EXPECT_EQ(winner(), 1U);
    other.lineage.authority = 1;
    EXPECT_EQ(winner(), 4U);
}

TEST_F(ClaimTest, EveryTruncationIsRejected) {
    Claim& claim = add(1, 100);
    claim.lineage.voters = claim.electorate.voters = {{NodeId(1), 1}, {NodeId(2), 3}};
    claim.lineage.abandoned = {NodeId(3)};
    note_writer(claim.lineage, Version(11), NodeId(2));
    const std::string bytes = encode_claim(claim);
    EXPECT_EQ(decode_claim(bytes + "a later field").value().lineage, claim.lineage);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        EXPECT_FALSE(decode_claim(bytes.substr(0, size))) << size;
    }
}

TEST_F(ClaimTest, TheCommonVersionEndsAtTheFirstOtherEpochOrWriter) {
    Lineage& one = add(1, 0).lineage;
    Lineage& other = add(2, 0).lineage;
    const auto common = [&](std::uint64_t version) {
        return common_version({one, Version(version)}, {other, Version(99)}).value().value();
    };
    note_writer(other, Version(11), NodeId(1));
    note_writer(other, Version(18), NodeId(2));
    append_epoch(other, {.id = 2, .start = Version(20), .basis = Basis::Quorum});
    note_writer(one, Version(11), NodeId(1));
    EXPECT_EQ(common(15), 15U);
    EXPECT_EQ(common(19), 17U) << "the other side has a change of node 2 at version 18";
    note_writer(one, Version(18), NodeId(2));
    EXPECT_EQ(common(25), 20U);
}

}  // namespace
}  // namespace cfsgate::replication
