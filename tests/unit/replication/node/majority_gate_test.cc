// SPDX-License-Identifier: Apache-2.0
#include "replication/node/majority_gate.h"

#include <gtest/gtest.h>

namespace cfsgate::replication {
namespace {

bool asks_for_seal(const std::vector<EpochEvent>& events) {
    return !events.empty() && std::holds_alternative<SealWanted>(events.back());
}

/// In the epoch 1, which has a majority. A change's record and version are the same number.
class MajorityGateTest : public testing::Test {
protected:
    using Numbers = std::vector<std::uint64_t>;

    MajorityGateTest() { begin(1); }

    void begin(std::uint64_t id, bool has_majority = true, std::optional<Version> kept = {}) {
        EpochStart start;
        start.id = epoch_ = id;
        if (has_majority) start.next.emplace();
        gate.expect(start);
        gate.note_report({id, {}, {}});
        gate.begin({id, Sequence(last_), kept});
    }
    void save(std::uint64_t number) {
        gate.add(Sequence(last_ = number), Version(number), conditions);
        wait_for(number);
    }
    void wait_for(std::uint64_t number) {
        const auto answer = [this, number](const Status& status) {
            EXPECT_TRUE(status || status.error().code == Errno::TimedOut);
            (status ? acknowledged : failed).push_back(number);
        };
        gate.wait(Sequence(number), Sequence(number), answer, conditions.now);
    }
    void confirm(std::uint64_t version) {
        gate.confirm({epoch_, Version(version), Version(version)});
        pass(0);
    }
    /// After this time, a majority has sealed and flushed these versions, and all have flushed `by_all`.
    std::vector<EpochEvent> hear(int milliseconds, std::uint64_t sealed, std::uint64_t by_majority,
                                 std::uint64_t by_all) {
        gate.confirm(
            {epoch_, Version(std::max(sealed, by_all)), Version(by_all), Version(by_majority)});
        return pass(milliseconds);
    }
    void seal_11_for_a_slow_member() {
        save(11);
        hear(0, 10, 11, 10);
        ASSERT_TRUE(asks_for_seal(pass(5)));
        hear(1, 11, 11, 10);
    }
    std::vector<EpochEvent> pass(int milliseconds) {
        conditions.now += std::chrono::milliseconds(milliseconds);
        return gate.advance(conditions);
    }

    MajorityGate gate{std::chrono::seconds(30)};
    MajorityGate::Conditions conditions{{}, true, false};
    Numbers acknowledged;
    Numbers failed;

private:
    std::uint64_t epoch_ = 0;
    std::uint64_t last_ = 0;
};

TEST_F(MajorityGateTest, AcknowledgesOnlyWhatThisEpochHasConfirmed) {
    save(11);
    save(12);
    gate.confirm({99, Version(12), Version(12)});
    pass(0);
    EXPECT_EQ(acknowledged, Numbers());
    confirm(11);
    EXPECT_EQ(acknowledged, Numbers{11});
    confirm(12);
    EXPECT_EQ(acknowledged, (Numbers{11, 12}));
}

TEST_F(MajorityGateTest, ReportsAtOnceAndAsksForASealIfAMemberIsLate) {
    save(11);
    EXPECT_EQ(std::get<Flushed>(pass(0).at(0)).version, Version(11));
    EXPECT_EQ(gate.next_due(), conditions.now + std::chrono::milliseconds(100));
    EXPECT_TRUE(pass(99).empty());
    EXPECT_EQ(std::get<SealWanted>(pass(1).at(0)).version, Version(11));
    EXPECT_TRUE(pass(1000).empty());
    save(12);
    EXPECT_EQ(std::get<SealWanted>(pass(0).at(1)).version, Version(12)) << "it is still late";
}

TEST_F(MajorityGateTest, DoesNotWaitForAMemberThatWasSlowerThanASeal) {
    save(11);
    gate.confirm({1, Version(10), Version(10), Version(11)});
    EXPECT_FALSE(asks_for_seal(pass(0)));
    EXPECT_TRUE(asks_for_seal(pass(5))) << "soon after a majority has flushed";
    gate.confirm({1, Version(11), Version(10), Version(11)});
    pass(0);
    confirm(11);

    save(12);
    EXPECT_TRUE(asks_for_seal(pass(0))) << "although that member has caught up";
    confirm(12);
    save(13);
    EXPECT_FALSE(asks_for_seal(pass(0))) << "it was faster than the last seal";
    EXPECT_EQ(acknowledged, (Numbers{11, 12}));
}

TEST_F(MajorityGateTest, WaitsLongerForTheLastMemberIfTheMajorityTookLong) {
    save(11);
    EXPECT_FALSE(asks_for_seal(hear(10, 10, 11, 10)));
    EXPECT_FALSE(asks_for_seal(hear(19, 10, 11, 10)));
    EXPECT_TRUE(asks_for_seal(pass(1)));
    EXPECT_EQ(acknowledged, Numbers()) << "a majority of flushes confirms nothing";
}

TEST_F(MajorityGateTest, StopsSealingOnceTheLastReportIsInTime) {
    seal_11_for_a_slow_member();
    save(12);
    EXPECT_TRUE(asks_for_seal(pass(0)));
    hear(1, 12, 12, 11);
    EXPECT_EQ(acknowledged, (Numbers{11, 12}));
    hear(4, 12, 12, 12);
    save(13);
    EXPECT_FALSE(asks_for_seal(pass(0)));
}

TEST_F(MajorityGateTest, KeepsSealingWhileTheLastReportIsLate) {
    seal_11_for_a_slow_member();
    for (std::uint64_t number = 12; number < 15; ++number) {
        save(number);
        EXPECT_TRUE(asks_for_seal(pass(0))) << number;
        hear(1, number, number, number - 1);
        hear(5, number, number, number);
    }
}

TEST_F(MajorityGateTest, OverlappingChangesDoNotKeepEachOtherSealing) {
    seal_11_for_a_slow_member();
    save(12);
    pass(0);
    save(13);
    EXPECT_TRUE(asks_for_seal(pass(1)));
    hear(1, 11, 12, 12);
    hear(1, 13, 13, 12);
    save(14);
    EXPECT_FALSE(asks_for_seal(pass(0)));
    EXPECT_EQ(acknowledged, (Numbers{11, 12, 13}));
}

TEST_F(MajorityGateTest, FailsAtTheDeadline) {
    save(11);
    pass(29'999);
    EXPECT_EQ(failed, Numbers());
    pass(1);
    EXPECT_EQ(failed, Numbers{11});
}

TEST_F(MajorityGateTest, FailsWithoutQuorumEvenIfItMayFallBack) {
    conditions.may_fall_back = true;
    save(11);
    conditions.is_quorate = false;
    pass(0);
    EXPECT_EQ(failed, Numbers{11});
}

TEST_F(MajorityGateTest, TheNextEpochConfirmsOnlyWhatATakeoverHasKept) {
    save(11);
    save(12);
    gate.suspend();
    confirm(12);
    EXPECT_EQ(acknowledged, Numbers());
    begin(2, true, Version(11));
    confirm(50);
    wait_for(12);
    EXPECT_EQ(acknowledged, Numbers{11});
    EXPECT_EQ(failed, (Numbers{12, 12}));
}

TEST_F(MajorityGateTest, WithoutAMajorityItFallsBackOnlyIfAllowed) {
    begin(2, false);
    save(11);
    pass(0);
    conditions.may_fall_back = true;
    save(12);
    pass(0);
    EXPECT_EQ(failed, Numbers{11});
    EXPECT_EQ(acknowledged, Numbers{12});
}

TEST_F(MajorityGateTest, AStalledMajorityIsSkippedOnlyAfterTwoEchoes) {
    conditions.may_fall_back = true;
    save(11);
    for (int echo = 0; echo < 2; ++echo) {
        EXPECT_FALSE(pass(2000).empty());
        pass(5000);
        EXPECT_EQ(acknowledged, Numbers());
        gate.note_echo();
    }
    pass(0);
    EXPECT_EQ(acknowledged, Numbers{11});
    EXPECT_TRUE(gate.is_stalled());
    confirm(11);
    EXPECT_FALSE(gate.is_stalled());
}

}  // namespace
}  // namespace cfsgate::replication
