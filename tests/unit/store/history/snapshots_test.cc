// SPDX-License-Identifier: Apache-2.0
#include "store/history/snapshots.h"

#include <utime.h>

#include <ctime>

#include "store/files/snapshot.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {
namespace {

using test::take;
using Names = std::vector<std::string>;

TEST(SnapshotNameTest, LettersDigitsAndTwoMarks) {
    for (const char* good : {"a", "before-upgrade_2", "1a"}) {
        EXPECT_TRUE(is_snapshot_name(good)) << good;
    }
    EXPECT_TRUE(is_snapshot_name(std::string(64, 'a')));
    EXPECT_FALSE(is_snapshot_name(std::string(65, 'a')));
    for (const char* bad : {"", "17", "1-2", "a.b", "a/b", "#a", "a b", "\xc3\xa9"}) {
        EXPECT_FALSE(is_snapshot_name(bad)) << bad;
    }
}

// --- Retention ---

class RetentionTest : public testing::Test {
protected:
    void snapshot(std::uint64_t journal, std::int64_t written = 1000) {
        SnapshotFile file;
        file.file = std::to_string(journal);
        file.journal = Sequence(journal);
        file.written = written;
        automatic.push_back(file);
    }
    RetentionPlan plan(bool from_empty = true) const {
        return plan_retention(automatic, segments, from_empty, policy);
    }

    std::vector<SnapshotFile> automatic;
    /// Ten records and 100 bytes each.
    std::vector<SegmentSpan> segments{{Sequence(1), 100},
                                      {Sequence(11), 100},
                                      {Sequence(21), 100},
                                      {Sequence(31), 100},
                                      {Sequence(41), 100}};
    RetentionPolicy policy{10000, 0, 0};
};

TEST_F(RetentionTest, NothingGoesWithinTheLimits) {
    for (const unsigned at : {10U, 20U, 30U, 40U}) snapshot(at);
    EXPECT_EQ(plan().drop, Names{});
    EXPECT_EQ(plan().prune_upto, Sequence(0));
    EXPECT_EQ(plan(false).prune_upto, Sequence(10)) << "nothing before it can be reached";
}

TEST_F(RetentionTest, TooMuchGoesFromSnapshotToSnapshot) {
    for (const unsigned at : {10U, 20U, 30U, 40U}) snapshot(at);
    policy.keep_bytes = 450;
    EXPECT_EQ(plan().drop, Names{}) << "the empty tree goes first";
    EXPECT_EQ(plan().prune_upto, Sequence(10));
    policy.keep_bytes = 400;
    EXPECT_EQ(plan().prune_upto, Sequence(10));
    policy.keep_bytes = 399;
    EXPECT_EQ(plan().drop, Names{"10"});
    EXPECT_EQ(plan().prune_upto, Sequence(20));
}

TEST_F(RetentionTest, TwoStayWhateverTheLimits) {
    for (const unsigned at : {10U, 20U, 30U, 40U}) snapshot(at);
    policy.keep_bytes = 0;
    EXPECT_EQ(plan().drop, (Names{"10", "20"}));
    EXPECT_EQ(plan().prune_upto, Sequence(30));
    automatic.erase(automatic.begin(), automatic.begin() + 3);
    EXPECT_EQ(plan().drop, Names{});
    EXPECT_EQ(plan().prune_upto, Sequence(0));
}

TEST_F(RetentionTest, OldGoesWhenAllBehindItIsOld) {
    snapshot(10, 100);
    snapshot(20, 200);
    snapshot(30, 300);
    snapshot(40, 400);
    policy.oldest_time = 200;
    EXPECT_EQ(plan().prune_upto, Sequence(10)) << "what led from 10 to 20 is young enough";
    EXPECT_EQ(plan().drop, Names{});
    policy.oldest_time = 201;
    EXPECT_EQ(plan().drop, Names{"10"});
    policy.oldest_time = 1000;
    EXPECT_EQ(plan().drop, (Names{"10", "20"}));
}

/// The clock was behind when the snapshot was written.
TEST_F(RetentionTest, NoSnapshotIsOlderThanTheJournalBeforeIt) {
    for (const unsigned at : {10U, 30U, 40U}) snapshot(at, 100);
    policy.oldest_time = 500;
    segments[0].written = 500;
    EXPECT_EQ(plan().prune_upto, Sequence(0));
    segments[0].written = 499;
    segments[1].written = 500;
    EXPECT_EQ(plan().prune_upto, Sequence(10)) << "what it does not have says nothing";
}

TEST_F(RetentionTest, SnapshotsThatAreTooNearGo) {
    for (const unsigned at : {11U, 12U, 14U, 31U, 32U, 33U}) snapshot(at);
    policy.spacing_bytes = 200;
    EXPECT_EQ(plan().drop, (Names{"11", "12"}));
    EXPECT_EQ(plan(false).drop, (Names{"12"}));
    policy.spacing_bytes = 201;
    EXPECT_EQ(plan().drop, (Names{"11", "12", "31"}));
}

/// The journal before it may not lead there.
TEST_F(RetentionTest, OneWithASegmentRightBehindItStaysUntilItIsOld) {
    for (const unsigned at : {9U, 10U, 12U, 32U, 33U}) snapshot(at);
    policy.spacing_bytes = 10000;
    EXPECT_EQ(plan().drop, (Names{"9", "12"}));
    policy.keep_bytes = 0;
    EXPECT_EQ(plan().drop, (Names{"9", "12", "10"}));
}

TEST_F(RetentionTest, TheFirstOneBehindAMissingSegmentStaysToo) {
    for (const unsigned at : {5U, 25U, 35U, 45U, 46U}) snapshot(at);
    segments.erase(segments.begin() + 1);
    segments[1].follows_gap = true;
    policy.spacing_bytes = 10000;
    EXPECT_EQ(plan().drop, (Names{"5", "35"}));
}

// --- In a store ---

constexpr std::uint32_t kDay = 24 * 3600;

class SnapshotsTest : public HistoryTest {
protected:
    /// A change that fills a segment, and a snapshot of it.
    void write_much() {
        put("f", std::string(5000, 'x'));
        take(store->past().write_snapshot());
    }
    bool has_first_record() const { return history().tree_at(Sequence(1)).has_value(); }
};

TEST_F(SnapshotsTest, NamedOnesAreKeptUntilDeleted) {
    begin_anew(4096, 4096, 8192);
    put("f", "then");
    const Version then = take(store->read())->head().version;
    take(store->past().create_snapshot("mine"));
    EXPECT_EQ(store->past().create_snapshot("mine").error().code, Errno::Exists);
    for (const char* bad : {"", "17", "a/b", "guard-mine"}) {
        EXPECT_EQ(store->past().create_snapshot(bad).error().code, Errno::Invalid) << bad;
    }
    for (int i = 0; i < 40; ++i) {
        put("f", std::string(1000, 'x'));
        take(store->past().write_snapshot());
    }
    EXPECT_EQ(history().tree_at(Sequence(1)).error().code, Errno::NotFound) << "pruned";
    const Listing mine{{"f", "file then 1700000000"}};
    EXPECT_EQ(at(std::string("mine")), mine);
    EXPECT_EQ(at(then), mine) << "its version is a position too";
    restart(true);
    EXPECT_EQ(at(std::string("mine")), mine);
    const auto automatic = directory.files("snapshot.");
    EXPECT_EQ(store->past().delete_snapshot(automatic.front()).error().code, Errno::Invalid);
    EXPECT_EQ(store->past().delete_snapshot("other").error().code, Errno::NotFound);
    take(store->past().delete_snapshot("mine"));
    EXPECT_TRUE(directory.files("named.").empty());
    EXPECT_EQ(history().locate(std::string("mine")).error().code, Errno::NotFound);
}

/// A host boots with its clock two months ahead, and its node joins again before somebody has set it.
TEST_F(SnapshotsTest, NothingIsOldOnTheFirstDayAfterABoot) {
    directory.now = static_cast<std::uint32_t>(std::time(nullptr)) + 60 * kDay;
    const auto keeps_all = [&](std::uint64_t uptime) {
        directory.options.boot_clock = [uptime] { return uptime; };
        begin_anew(4096, 64 << 20, 64 << 20);
        for (int i = 0; i < 3; ++i) write_much();
        return has_first_record();
    };
    EXPECT_TRUE(keeps_all(60));
    EXPECT_FALSE(keeps_all(kDay));
}

/// The clock was two months behind when the files were written.
TEST_F(SnapshotsTest, NoneIsOlderThanTheLastChangeInIt) {
    const auto keeps_all = [&](std::uint32_t last_change) {
        begin_anew(4096, 64 << 20, 64 << 20);
        put("f", std::string(5000, 'x'), last_change);
        take(store->past().write_snapshot());
        const std::time_t behind = directory.now - 60 * kDay;
        const utimbuf times{behind, behind};
        for (const char* kind : {"snapshot.", "journal."}) {
            for (const std::string& file : directory.files(kind)) {
                EXPECT_EQ(::utime(directory.file(file).c_str(), &times), 0);
            }
        }
        write_much();
        return has_first_record();
    };
    EXPECT_TRUE(keeps_all(directory.now));
    EXPECT_FALSE(keeps_all(directory.now + kDay)) << "a time that somebody has set";
}

TEST_F(SnapshotsTest, ASmallLimitDoesNotCutTheJournalToTheNewestTwo) {
    begin_anew(16 << 10, 64 << 20, 128 << 10);
    std::vector<Sequence> rounds;
    for (std::size_t i = 0; i < 40; ++i) {
        write_much();
        put("g", "the segment continues");
        rounds.push_back(last());
        ASSERT_TRUE(history().tree_at(rounds[i - std::min<std::size_t>(i, 4)])) << i;
    }
    EXPECT_FALSE(has_first_record());
}

TEST_F(SnapshotsTest, ManyOnRequestDoNotPileUp) {
    for (int i = 0; i < 20; ++i) {
        put("f", std::to_string(i));
        take(store->past().write_snapshot());
    }
    EXPECT_LE(directory.files("snapshot.").size(), 3U);
    EXPECT_EQ(at(Version(5)).at("f"), "file 2 1700000000");
}

}  // namespace
}  // namespace cfsgate::store
