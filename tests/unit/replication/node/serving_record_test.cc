// SPDX-License-Identifier: Apache-2.0
#include "replication/node/serving_record.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "replication/node/exclusion.h"
#include "replication/node/serving_file.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::replication {
namespace {

/// Node 1, alone in its ring and with real quorum.
class ServingRecordTest : public testing::Test {
protected:
    ServingRecordTest() {
        record.on_quorum(Basis::Quorum, {NodeId(1)}, now);
        sync({1});
    }
    void conclude(std::initializer_list<std::uint32_t> nodes) {
        EpochStart start;
        start.id = lineage.epochs.size() + 1;
        for (const std::uint32_t node : nodes) start.members.insert({NodeId(node), 1});
        record.on_view();
        record.on_concluded(start);
        lineage.epochs.push_back({.id = start.id});
    }
    void begin(Serving winner) { record.on_begun({lineage.epochs.back().id, {}, {}, winner}, now); }
    void sync(std::initializer_list<std::uint32_t> nodes, Serving winner = {}) {
        conclude(nodes);
        begin(winner);
    }
    void pass(int seconds) { record.tick(now += std::chrono::seconds(seconds)); }
    void write_lock() { record.on_use({record.basis_of_use(), true}, now); }
    Serving claim() const { return record.claim(lineage, now); }
    /// Of the next process.
    Serving claim_of(ServingRecord& next) const {
        next.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
        return next.claim(lineage, now);
    }

    const Serving idle{Basis::Quorum, false};
    const Serving with_locks{Basis::Quorum, true};
    SteadyTime now = std::chrono::steady_clock::now();
    Lineage lineage;
    ServingRecord record;
};

TEST_F(ServingRecordTest, AnIdleGroupServesAfterAMinuteUntilItLosesQuorum) {
    pass(59);
    EXPECT_EQ(claim(), Serving());
    pass(1);
    EXPECT_EQ(claim(), idle);
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1)}, now);
    pass(59);
    EXPECT_EQ(claim(), Serving());
}

TEST_F(ServingRecordTest, ChangesFromBeforeAPartitionDoNotCountAfterIt) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    sync({1, 2});
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    write_lock();
    EXPECT_EQ(claim(), Serving());
    sync({1, 2});
    write_lock();
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ServingRecordTest, APartitionCountsAlsoIfItsViewPrecedesTheLossOfQuorum) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    sync({1, 2});
    record.on_view();
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    record.on_use(with_locks, now);
    EXPECT_EQ(claim(), Serving());
}

TEST_F(ServingRecordTest, AnEpochFromBeforeAPartitionDoesNotServeIfItBeginsAfterIt) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    conclude({1, 2});
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    begin(with_locks);
    EXPECT_EQ(claim(), Serving());
    record.on_use(with_locks, now);
    EXPECT_EQ(claim(), Serving());
    sync({1, 2}, with_locks);
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ServingRecordTest, AnHaLockCountsForItsLease) {
    EXPECT_TRUE(record.awaits_use());
    write_lock();
    EXPECT_FALSE(record.awaits_use());
    pass(119);
    EXPECT_EQ(claim(), with_locks);
    pass(1);
    EXPECT_EQ(claim(), idle);
}

TEST_F(ServingRecordTest, WithAMissingDaemonOnlyAnEstablishedGroupServes) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    write_lock();
    pass(60);
    EXPECT_EQ(claim(), Serving());
    record.on_established();
    write_lock();
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ServingRecordTest, TheQuorumOfAJoinedRingDoesNotRaiseForcedServing) {
    record.on_quorum(Basis::Forced, {NodeId(1)}, now);
    pass(60);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    write_lock();
    record.on_view();
    pass(1);
    EXPECT_EQ(claim(), (Serving{Basis::Forced, false}));
}

TEST_F(ServingRecordTest, AMemberAdoptsTheWinnersServingUntilItLeaves) {
    sync({1, 2}, with_locks);
    EXPECT_EQ(claim(), with_locks);
    EXPECT_FALSE(record.to_keep(now));
    record.on_left();
    EXPECT_EQ(claim(), Serving());
}

TEST_F(ServingRecordTest, TheOnlyMemberKeepsServingUnlessItIsExcluded) {
    write_lock();
    record.on_left();
    EXPECT_EQ(claim(), with_locks);
    record.on_excluded();
    EXPECT_EQ(claim(), Serving());
}

TEST_F(ServingRecordTest, AStateThatChangedInLocalModeDoesNotServe) {
    write_lock();
    lineage.epochs.push_back({.id = 99, .basis = Basis::Local});
    EXPECT_EQ(claim(), Serving());
}

TEST_F(ServingRecordTest, OutlastsARestartOfAMinute) {
    write_lock();
    const KeptServing kept = record.to_keep(now).value();
    ServingRecord in_time;
    in_time.restore(kept, now + std::chrono::seconds(60));
    EXPECT_EQ(claim_of(in_time), with_locks);
    ServingRecord late;
    late.restore(kept, now + std::chrono::seconds(61));
    EXPECT_EQ(claim_of(late), Serving());
}

TEST_F(ServingRecordTest, ItsFileCountsOnlyIfCompleteAndCurrent) {
    const test::TempDirectory run;
    const auto restored = [&] {
        ServingRecord next;
        const ServingFile reader(run.path(), next, null_logger());
        return claim_of(next);
    };
    ServingFile file(run.path(), record, null_logger());
    write_lock();
    file.update();
    EXPECT_EQ(restored(), with_locks);
    for (auto size = std::filesystem::file_size(run.file("serving")); size > 0; --size) {
        std::filesystem::resize_file(run.file("serving"), size - 1);
        EXPECT_EQ(restored(), Serving()) << size;
    }
    sync({1, 2}, with_locks);
    file.update();
    EXPECT_FALSE(std::filesystem::exists(run.file("serving")));
}

TEST(Exclusion, ForbidsAGroupWithoutTheWinnersUnlessQuorumIsForcedWithoutThem) {
    const NodeId n1(1);
    const NodeId n2(2);
    const NodeId n3(3);
    Exclusion exclusion;
    Claim claim;
    EXPECT_FALSE(exclusion.restore(claim));
    claim.waits_for = {n1, n2};
    EXPECT_TRUE(exclusion.restore(claim));
    EXPECT_FALSE(exclusion.forbids_group_of({n2, n3}, claim));
    exclusion.on_ring({n3});
    EXPECT_TRUE(exclusion.forbids_group_of({n3}, claim));
    EXPECT_FALSE(exclusion.forbids_group_of({n3}, Claim()));
    EXPECT_FALSE(exclusion.is_overruled(Basis::Quorum, {n3}));
    EXPECT_FALSE(exclusion.is_overruled(Basis::Forced, {n2, n3}));
    EXPECT_TRUE(exclusion.is_overruled(Basis::Forced, {n3}));
}

TEST(Exclusion, AForeignStateWaitsOnlyWhileCorosyncListsAWinner) {
    Exclusion exclusion;
    exclusion.begin({true, {NodeId(1)}});
    exclusion.on_ring({NodeId(1), NodeId(2)});
    EXPECT_TRUE(exclusion.forbids_group_of({NodeId(2)}, Claim()));
    exclusion.on_ring({NodeId(2)});
    EXPECT_FALSE(exclusion.why());
}

TEST(Exclusion, EndsOnce) {
    Exclusion exclusion;
    exclusion.begin({true, {NodeId(1)}});
    EXPECT_TRUE(exclusion.end());
    EXPECT_FALSE(exclusion.end());
}

}  // namespace
}  // namespace cfsgate::replication
