// SPDX-License-Identifier: Apache-2.0
#include "replication/core/claim.h"

#include <gtest/gtest.h>

#include "replication/core/legacy_claim.h"
#include "tests/support/vectors.h"

namespace cfsgate::replication {
namespace {

/// No two fields have the same value.
Claim sample_claim() {
    Claim claim;
    claim.lineage = {.authority = 1, .home = 2, .is_emptied = true, .unrecorded = Version(3)};
    claim.lineage.epochs = {{.id = 4,
                             .start = Version(5),
                             .end = Version(8),
                             .last_change = Version(7),
                             .author = NodeId(9),
                             .time = 10,
                             .basis = Basis::Forced,
                             .is_established = true,
                             .tail = {{Version(6), NodeId(11)}}},
                            {.id = 12, .is_mixed = true}};
    claim.rank = Rank{13, 14, Version(15), Version(16), {{NodeId(17), 18}}};
    claim.promise = {19, 20};
    claim.lineage.epochs[0].digest = 27;
    claim.lineage.digest = 28;
    claim.lineage.version_offset = 29;
    claim.activity = {false, true, {NodeId(25), NodeId(26)}};
    claim.cluster_id = "id";
    claim.electorate = {21, 22, {{NodeId(23), 24}}};
    claim.is_durable = true;
    return claim;
}

auto fields_of(const Claim& claim) {
    return std::tuple(Standing(claim), claim.activity, claim.cluster_id,
                      claim.electorate.config_version, claim.electorate.home,
                      claim.electorate.voters, claim.is_durable, claim.wants_reports);
}

TEST(Claim, IsDecodedAsEncoded) {
    Claim claim = sample_claim();
    const auto expect_round_trip = [&] {
        EXPECT_EQ(fields_of(decode_claim(encode_claim(claim)).value()), fields_of(claim));
    };
    expect_round_trip();
    claim.wants_reports = true;
    claim.is_durable = false;
    expect_round_trip();
    claim.activity = {true, false, {}, true};
    claim.lineage.epochs[1].has_moved_guest = true;
    claim.wants_reports = false;
    claim.rank.reset();
    expect_round_trip();
}

TEST(Claim, MayHaveFieldsOfALaterRelease) {
    EXPECT_EQ(fields_of(decode_claim(encode_claim(sample_claim()) + "later").value()),
              fields_of(sample_claim()));
}

TEST(Claim, EveryTruncationIsRejected) {
    const std::string bytes = encode_claim(sample_claim());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        const auto claim = decode_claim(bytes.substr(0, size));
        ASSERT_FALSE(claim) << size;
        EXPECT_EQ(claim.error().code, Errno::BadMessage);
    }
}

TEST(Claim, AMajorityIsMoreThanHalfOfTheVotes) {
    const Voters voters{{NodeId(1), 1}, {NodeId(2), 1}, {NodeId(3), 2}, {NodeId(4), 0}};
    EXPECT_TRUE(is_majority_of(voters, {NodeId(1), NodeId(3)}));
    EXPECT_FALSE(is_majority_of(voters, {NodeId(1), NodeId(2), NodeId(4), NodeId(5)}));
    EXPECT_FALSE(is_majority_of({}, {NodeId(1)}));
}

TEST(Claim, OnlyAConfigurationChangeInAnEstablishedEpochIsProtected) {
    Standing standing{.rank = Rank()};
    append_epoch(standing.lineage, {.id = 1, .start = Version(10), .is_established = true});
    standing.note_change(Version(11), NodeId(1), true);
    standing.note_change(Version(12), NodeId(1), false);
    append_epoch(standing.lineage, {.id = 2, .start = Version(12)});
    standing.note_change(Version(13), NodeId(1), true);
    EXPECT_EQ(standing.rank.value().protected_change, Version(11));
}

/// In the layout of e0897f6.
std::string sample_legacy_claim() {
    return test::from_hex(
        "0100000000000000"                  // authority
        "0200000000000000"                  // number
        "0300000000000000"                  // confirmed version
        "01"                                // has had quorum
        "0400000000000000"                  // home
        "01000500000006000000"              // voters
        "0700000000000000010008000000"      // abandoned: since, nodes
        "0200"                              // epochs
        "09000000000000000a00000000000000"  //   ID, start
        "0b0000000305"                      //   time, basis, flags
        "01000c000000000000000d000000"      //   tail
        "0e000000000000000f00000000000000"  //   ID, start
        "1000000002020000"                  //   time, basis, flags, tail
        "1100000000000000"                  // promise
        "020000006964"                      // cluster ID
        "12000000000000001300000000000000"  // config version, home
        "01001400000015000000"              // voters
        "05");                              // flags
}

TEST(LegacyClaim, IsDecoded) {
    Claim expected;
    expected.lineage = {.authority = 1, .home = 4};
    expected.lineage.epochs = {
        {.id = 9, .start = Version(10), .time = 11, .basis = Basis::Quorum, .is_established = true},
        {.id = 14, .start = Version(15), .time = 16, .basis = Basis::Forced, .is_mixed = true}};
    expected.rank = Rank{kLegacyFounding, 2, Version(3), {}, {{NodeId(5), 6}}};
    expected.promise = {kLegacyFounding, 17};
    expected.cluster_id = "id";
    expected.electorate = {18, 19, {{NodeId(20), 21}}};
    expected.wants_reports = true;

    const LegacyClaim claim = decode_legacy_claim(sample_legacy_claim()).value();
    EXPECT_EQ(fields_of(claim), fields_of(expected));
    EXPECT_TRUE(claim.has_had_quorum);
    EXPECT_TRUE(claim.has_kept_quorum);
    EXPECT_EQ(claim.abandoned, std::set{NodeId(8)});
    EXPECT_EQ(claim.abandoned_at, 7U);
}

TEST(LegacyClaim, IsEncodedWithoutEpochs) {
    EXPECT_EQ(test::to_hex(encode_legacy_claim(sample_claim())),
              "0100000000000000"                  // authority
              "0e00000000000000"                  // number
              "0f00000000000000"                  // confirmed version
              "01"                                // has had quorum
              "0200000000000000"                  // home
              "01001100000012000000"              // voters
              "00000000000000000000"              // abandoned: since, nodes
              "0000"                              // epochs
              "1400000000000000"                  // promise
              "020000006964"                      // cluster ID
              "15000000000000001600000000000000"  // config version, home
              "01001700000018000000"              // voters
              "03");                              // flags
    EXPECT_FALSE(decode_legacy_claim(encode_legacy_claim({})).value().rank);
}

TEST(LegacyClaim, EveryTruncationIsRejected) {
    const std::string bytes = sample_legacy_claim();
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        EXPECT_FALSE(decode_legacy_claim(bytes.substr(0, size))) << size;
    }
}

class LegacyWinnerTest : public testing::Test {
protected:
    /// A state at `version` that has passed through the established epoch 1, from version 10.
    LegacyClaim& add(std::uint32_t node, std::uint64_t version, std::uint64_t number = 1) {
        LegacyClaim& claim = add_unrelated(node, version);
        claim.rank = Rank{kLegacyFounding, number};
        claim.lineage.epochs = {
            {.id = 1, .start = Version(10), .basis = Basis::Quorum, .is_established = true}};
        return claim;
    }
    LegacyClaim& add_unrelated(std::uint32_t node, std::uint64_t version) {
        const Member member{NodeId(node), 1};
        heads_[member].version = Version(version);
        return claims_[member];
    }
    std::uint32_t winner() const {
        Contenders contenders;
        for (const auto& [member, head] : heads_)
            contenders.push_back({member, head, &claims_.at(member)});
        return choose_legacy_winner(contenders, claims_).node.value();
    }

private:
    std::map<Member, TreeHead> heads_;
    LegacyClaims claims_;
};

TEST_F(LegacyWinnerTest, EachCriterionPrecedesTheNext) {
    add(1, 100);
    add(2, 101);
    EXPECT_EQ(winner(), 2U);
    add(3, 50).has_had_quorum = true;
    EXPECT_EQ(winner(), 3U);
    add(4, 40).rank.value().sealed = Version(20);
    EXPECT_EQ(winner(), 4U);
    add(5, 30, 2);
    EXPECT_EQ(winner(), 5U);
    add_unrelated(6, 20).lineage.authority = 1;
    EXPECT_EQ(winner(), 6U);
}

TEST_F(LegacyWinnerTest, AStateWithoutRankCompetesByItsVersionBeforeLocalMode) {
    add(1, 100);
    LegacyClaim& other = add_unrelated(2, 200);
    EXPECT_EQ(winner(), 2U);
    other.lineage.epochs.push_back({.id = 7, .start = Version(90), .basis = Basis::Local});
    EXPECT_EQ(winner(), 1U);
}

TEST_F(LegacyWinnerTest, AStoreThatBeganEmptyDoesNotWinByItsVersion) {
    add(1, 100);
    auto& epochs = add_unrelated(2, 200).lineage.epochs;
    epochs.push_back({.id = 7, .start = Version(1), .basis = Basis::Quorum});
    EXPECT_EQ(winner(), 1U);
    epochs.push_back({.id = 8, .start = Version(150), .basis = Basis::Quorum, .is_mixed = true});
    EXPECT_EQ(winner(), 2U);
}

TEST_F(LegacyWinnerTest, RemovingTheOthersGivesNoRankAgainstThem) {
    LegacyClaim& seceded = add(1, 500, 9);
    seceded.abandoned = {NodeId(2), NodeId(3)};
    seceded.abandoned_at = 4;
    add(4, 100, 5);
    EXPECT_EQ(winner(), 1U);
    add(2, 100, 5);
    EXPECT_EQ(winner(), 2U);
}

}  // namespace
}  // namespace cfsgate::replication
