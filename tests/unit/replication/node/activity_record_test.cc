// SPDX-License-Identifier: Apache-2.0
#include "replication/node/activity_record.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "replication/node/activity_file.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::replication {
namespace {

/// Node 1, alone in its ring and with real quorum.
class ActivityRecordTest : public testing::Test {
protected:
    ActivityRecordTest() {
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
    void begin(Activity winner) {
        record.on_begun({lineage.epochs.back().id, {}, {}, winner}, now);
    }
    void sync(std::initializer_list<std::uint32_t> nodes, Activity winner = {}) {
        conclude(nodes);
        begin(winner);
    }
    void pass(int seconds) { record.tick(now += std::chrono::seconds(seconds)); }
    void write_lock() { record.on_lock(record.basis_of_use(), now); }
    /// Without the witnesses.
    Activity claim() const {
        const Activity activity = record.claim(lineage, now);
        return {activity.holds_locks, activity.is_running};
    }
    std::set<NodeId> witnesses() const { return record.claim(lineage, now).witnesses; }
    /// Of the next process.
    Activity claim_of(ActivityRecord& next) const {
        next.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
        return next.claim(lineage, now);
    }

    const Activity running{false, true};
    const Activity with_locks{true, true};
    SteadyTime now = std::chrono::steady_clock::now();
    Lineage lineage;
    ActivityRecord record;
};

TEST_F(ActivityRecordTest, AnIdleGroupRunsAfterTenMinutesUntilItLosesQuorum) {
    pass(599);
    EXPECT_EQ(claim(), Activity());
    pass(1);
    EXPECT_EQ(claim(), running);
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1)}, now);
    pass(599);
    EXPECT_EQ(claim(), Activity());
}

TEST_F(ActivityRecordTest, ChangesFromBeforeAPartitionDoNotCountAfterIt) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    sync({1, 2});
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    write_lock();
    EXPECT_EQ(claim(), Activity());
    sync({1, 2});
    write_lock();
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ActivityRecordTest, APartitionCountsAlsoIfItsViewPrecedesTheLossOfQuorum) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    sync({1, 2});
    record.on_view();
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    record.on_lock(Basis::Quorum, now);
    EXPECT_EQ(claim(), Activity());
}

TEST_F(ActivityRecordTest, AnEpochFromBeforeAPartitionDoesNotServeIfItBeginsAfterIt) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    conclude({1, 2});
    record.on_quorum(Basis::None, {NodeId(1)}, now);
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    begin(with_locks);
    EXPECT_EQ(claim(), Activity());
    record.on_lock(Basis::Quorum, now);
    EXPECT_EQ(claim(), Activity());
    sync({1, 2}, with_locks);
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ActivityRecordTest, AnHaLockCountsForItsLease) {
    write_lock();
    pass(119);
    EXPECT_EQ(claim(), with_locks);
    pass(1);
    EXPECT_EQ(claim(), running);
}

TEST_F(ActivityRecordTest, WithAMissingDaemonOnlyAnEstablishedGroupServes) {
    record.on_quorum(Basis::Quorum, {NodeId(1), NodeId(2)}, now);
    write_lock();
    pass(600);
    EXPECT_EQ(claim(), Activity());
    record.on_established();
    write_lock();
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ActivityRecordTest, ForcedQuorumNeverRunsAndAJoinedRingDoesNotChangeThat) {
    record.on_quorum(Basis::Forced, {NodeId(1)}, now);
    pass(600);
    write_lock();
    record.on_quorum(Basis::Majority, {NodeId(1), NodeId(2)}, now);
    write_lock();
    record.on_view();
    pass(1);
    EXPECT_EQ(record.claim(lineage, now), (Activity{true, false}));
}

TEST_F(ActivityRecordTest, FormerMembersAreWitnessesUntilRealQuorumEnds) {
    const std::set both{NodeId(1), NodeId(2)};
    record.on_quorum(Basis::Majority, {NodeId(1), NodeId(2)}, now);
    conclude({1, 2});
    record.on_established();
    EXPECT_FALSE(record.claim({.epochs = {lineage.epochs[0]}}, now).witnesses.contains(NodeId(2)))
        << "it may not have the winner's state yet";
    begin({});
    EXPECT_EQ(witnesses(), both);
    record.on_quorum(Basis::Quorum, {NodeId(1)}, now);
    sync({1}, record.claim(lineage, now));
    EXPECT_EQ(witnesses(), both);
    record.on_quorum(Basis::Forced, {NodeId(1)}, now);
    EXPECT_TRUE(witnesses().empty());
}

TEST_F(ActivityRecordTest, AMemberAdoptsTheWinnersServingUntilItLeaves) {
    sync({1, 2}, with_locks);
    EXPECT_EQ(claim(), with_locks);
    EXPECT_FALSE(record.to_keep(now));
    record.on_left();
    EXPECT_EQ(claim(), Activity());
}

TEST_F(ActivityRecordTest, TheOnlyMemberStaysActiveWhenItLeaves) {
    write_lock();
    record.on_left();
    EXPECT_EQ(claim(), with_locks);
}

TEST_F(ActivityRecordTest, AStateThatChangedInLocalModeDoesNotServe) {
    write_lock();
    lineage.epochs.push_back({.id = 99, .basis = Basis::Local});
    EXPECT_EQ(claim(), Activity());
}

TEST_F(ActivityRecordTest, OutlastsARestartOfAMinute) {
    write_lock();
    const KeptActivity kept = record.to_keep(now).value();
    ActivityRecord in_time;
    in_time.restore(kept, now + std::chrono::seconds(60));
    EXPECT_EQ(claim_of(in_time), with_locks);
    ActivityRecord late;
    late.restore(kept, now + std::chrono::seconds(61));
    EXPECT_EQ(claim_of(late), Activity());
}

TEST_F(ActivityRecordTest, ItsFileCountsOnlyIfCompleteAndCurrent) {
    const test::TempDirectory run;
    const auto restored = [&] {
        ActivityRecord next;
        const ActivityFile reader(run.path(), next, null_logger());
        return claim_of(next);
    };
    ActivityFile file(run.path(), record, null_logger());
    write_lock();
    file.update();
    EXPECT_EQ(restored(), with_locks);
    for (auto size = std::filesystem::file_size(run.file("serving")); size > 0; --size) {
        std::filesystem::resize_file(run.file("serving"), size - 1);
        EXPECT_EQ(restored(), Activity()) << size;
    }
    sync({1, 2}, with_locks);
    file.update();
    EXPECT_FALSE(std::filesystem::exists(run.file("serving")));
}

}  // namespace
}  // namespace cfsgate::replication
