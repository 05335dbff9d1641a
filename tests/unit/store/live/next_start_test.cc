// SPDX-License-Identifier: Apache-2.0
// What a start finds that follows a kill, a clean stop or damage.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "store/rescue/repair.h"
#include "tests/support/wait_for.h"
#include "tests/unit/store/live/recovery_fixture.h"

namespace cfsgate::store {
namespace {

using test::apply_alone;
using test::checksum_of;
using test::exists_in;
using test::result_of;
using test::room_is_taken_by;
using test::take;

TEST_F(RecoveryTest, OnlyATreeThatWasKeptOpenIsBelievedAfterAKill) {
    const std::string expected = checksum_of(*store);
    const auto kind_of_next_start = [&] {
        store = directory.open();
        EXPECT_EQ(checksum_of(*store), expected);
        return store->start_kind();
    };
    store.reset();
    EXPECT_EQ(kind_of_next_start(), StartKind::Resumed);

    store.reset();
    directory.keep_nothing();
    EXPECT_EQ(kind_of_next_start(), StartKind::Rebuilt);

    store.reset();
    lose_pages_of("tree.mdb");
    EXPECT_EQ(kind_of_next_start(), StartKind::Rebuilt);

    // As after a disk was mounted that is another one.
    store.reset();
    std::filesystem::copy(directory.file("tree.mdb"), directory.file("copy"));
    std::filesystem::rename(directory.file("copy"), directory.file("tree.mdb"));
    EXPECT_EQ(kind_of_next_start(), StartKind::Rebuilt);

    store.reset();
    EXPECT_EQ(kind_of_next_start(), StartKind::Resumed) << "it is kept again";
}

TEST_F(RecoveryTest, AfterACleanStopNothingIsKept) {
    take(store->close());
    store.reset();
    EXPECT_FALSE(directory.options.keeper.take().valid());
}

TEST_F(RecoveryTest, EveryFlippedBitOfATreeThatWasLeftCleanIsSeen) {
    for (int i = 0; i < 30; ++i) {
        const std::string name = "f" + std::to_string(i);
        EXPECT_EQ(result_of(*store, CreateFile{name}), 0);
        const std::string content(static_cast<std::size_t>(500 * i), 'x');
        EXPECT_EQ(result_of(*store, WriteFile{name, content, 0, true}), 500 * i);
    }
    const std::string expected = checksum_of(*store);
    take(store->close());
    store = directory.open();
    EXPECT_EQ(store->start_kind(), StartKind::Clean);
    take(store->close());
    store.reset();
    // One in each page, whatever it is: heads, branches, leaves, content, free ones. A rebuilt file may
    // be smaller.
    for (std::size_t at = 100;; at += 4096) {
        SCOPED_TRACE(at);
        std::string bytes = test::read_file(directory.file("tree.mdb"));
        if (at >= bytes.size()) break;
        bytes[at + at / 4096 % 3000] ^= 16;
        test::write_file(directory.file("tree.mdb"), bytes);
        store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
        ASSERT_EQ(checksum_of(*store), expected);
        take(store->close());
        store.reset();
        EXPECT_TRUE(directory.files("damaged.").empty());
    }
}

TEST_F(RecoveryTest, ATreeThatWasCutShortIsRebuilt) {
    EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
    EXPECT_EQ(result_of(*store, WriteFile{"f", std::string(300000, 'x'), 0, false}), 300000);
    const std::string expected = checksum_of(*store);
    for (const bool clean : {true, false}) {
        SCOPED_TRACE(clean);
        if (clean) take(store->close());
        store.reset();
        std::filesystem::resize_file(directory.file("tree.mdb"), 5 * 4096);
        EXPECT_NE(directory.findings().find("truncated"), std::string::npos);
        store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
        EXPECT_EQ(checksum_of(*store), expected);
    }
}

TEST_F(RecoveryTest, ADamagedJournalBesideATrustedTreeLosesNothing) {
    for (int i = 0; i < 5; ++i) {
        EXPECT_EQ(result_of(*store, CreateFile{"f" + std::to_string(i)}), 0);
        take(store->sync(store->journal_status().appended));
    }
    const std::string expected = checksum_of(*store);
    const std::string segment = directory.file(directory.files("journal.").back());
    const std::string state = test::read_file(directory.file("state"));
    const std::string whole = test::read_file(segment);
    store.reset();
    const std::string tree = test::read_file(directory.file("tree.mdb"));
    for (const std::size_t at : {30UL, 100UL, 200UL}) {
        SCOPED_TRACE(at);
        for (const auto& name : directory.files("")) std::filesystem::remove(directory.file(name));
        std::string bytes = whole;
        bytes[at] ^= 1;
        test::write_file(segment, bytes);
        test::write_file(directory.file("tree.mdb"), tree);
        test::write_file(directory.file("state"), state);
        // Without the tree nothing is guessed, and nothing is changed.
        directory.pretend_power_cut();
        EXPECT_FALSE(directory.try_open());
        EXPECT_EQ(test::read_file(segment), bytes);
        test::write_file(directory.file("tree.mdb"), tree);
        test::write_file(directory.file("state"), state);
        directory.keep_tree();
        store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Resumed);
        EXPECT_EQ(checksum_of(*store), expected);
        EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
        take(store->sync(store->journal_status().appended));
        EXPECT_EQ(test::read_file(segment), bytes) << "the evidence is gone";
        store.reset();
        directory.pretend_power_cut();
        EXPECT_TRUE(exists_in(*directory.open(), "after"));
    }
}

/// A disk that is nearly full does not keep a node from starting after a power cut.
TEST_F(RecoveryTest, ANewTreeTakesTheRoomOfTheOldOneWhenItIsCertain) {
    const std::string expected = checksum_of(*store);
    store.reset();
    directory.pretend_power_cut();
    const std::string tree = directory.file("tree.mdb");
    const std::string left = test::read_file(tree);
    const std::string segment = directory.file(directory.files("journal.").back());
    const std::string whole = test::read_file(segment);
    std::filesystem::resize_file(segment, 100);
    room_is_taken_by = tree.c_str();
    EXPECT_FALSE(directory.try_open());
    EXPECT_EQ(test::read_file(tree), left) << "nothing else may be left";
    test::write_file(segment, whole);
    store = directory.open();
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    room_is_taken_by = nullptr;
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, ADamagedSnapshotIsPutAsideAndReplaced) {
    take(store->past().write_snapshot());
    EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
    take(store->past().write_snapshot());
    const std::string expected = checksum_of(*store);
    store.reset();
    const auto snapshots = directory.files("snapshot.");
    ASSERT_EQ(snapshots.size(), 2U);
    std::string bytes = test::read_file(directory.file(snapshots[1]));
    bytes[bytes.size() / 2] ^= 1;
    test::write_file(directory.file(snapshots[1]), bytes);
    directory.pretend_power_cut();
    store = directory.open();
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_EQ(test::read_file(directory.file("damaged." + snapshots[1])), bytes);
    test::wait_for([&] { return directory.files("snapshot.") == snapshots; },
                   std::chrono::seconds(20));
    store.reset();
    EXPECT_EQ(directory.findings(), "");
}

// --- Pages that the disk cannot read ---

TEST_F(RecoveryTest, ATreeThatTheDiskCannotReadIsRebuilt) {
    const std::string expected = checksum_of(*store);
    for (const bool clean : {true, false}) {
        SCOPED_TRACE(clean);
        if (clean) take(store->close());
        store.reset();
        make_unreadable("tree.mdb", 0);
        store = directory.open();
        test::mend_disk();
        EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
        EXPECT_EQ(checksum_of(*store), expected);
    }
}

TEST_F(RecoveryTest, AfterACleanStopAJournalThatTheDiskCannotReadIsNotNeeded) {
    write_bytes(100000);  // begins a segment
    const std::string expected = checksum_of(*store);
    for (const auto& [is_last, at] :
         std::vector<std::pair<bool, off_t>>{{false, 0}, {true, 0}, {true, 8192}}) {
        SCOPED_TRACE((is_last ? "last segment at " : "first segment at ") + std::to_string(at));
        take(store->close());
        store.reset();
        const auto segments = directory.files("journal.");
        make_unreadable(is_last ? segments.back() : segments.front(), at);
        store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Clean);
        EXPECT_EQ(checksum_of(*store), expected);
        EXPECT_EQ(directory.files("journal.").size(), segments.size() + (is_last ? 1 : 0));
    }
    test::mend_disk();
    expect_tree_over_restarts();
}

/// It may have the last changes, and the next attempt may read them.
TEST_F(RecoveryTest, AfterAKillTheDiskHasToReadTheLastSegment) {
    const std::string expected = checksum_of(*store);
    store.reset();
    make_unreadable(directory.files("journal.").back(), 8192);
    const auto refused = directory.try_open();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Errno::InputOutput);
    EXPECT_NE(refused.error().detail.find("cfsgate repair"), std::string::npos);
    test::mend_disk();
    EXPECT_EQ(checksum_of(*directory.open()), expected);
}

TEST_F(RecoveryTest, AnUnreadablePageBehindTheLastRecordCostsARepairNothing) {
    const std::string expected = checksum_of(*store);
    const std::string segment = directory.files("journal.").back();
    store.reset();
    directory.pretend_power_cut();
    make_unreadable(segment, 8192);
    EXPECT_FALSE(directory.try_open());
    const RepairReport report = take(repair(directory.path(), "then"));
    EXPECT_TRUE(report.repaired);
    EXPECT_FALSE(report.found.loses_something());
    EXPECT_TRUE(std::filesystem::exists(directory.file("damaged.then/" + segment)));
    EXPECT_EQ(checksum_of(*directory.open()), expected);
    EXPECT_EQ(directory.findings(), "");
}

TEST_F(RecoveryTest, OfAnUnreadableRecordARepairSaysThatItIsLost) {
    write_bytes(9000);
    store.reset();
    directory.pretend_power_cut();
    make_unreadable(directory.files("journal.").back(), 4096);
    const Salvage found = take(salvage(directory.path()));
    EXPECT_EQ(found.tree.journal(), Sequence(1));
    EXPECT_TRUE(found.loses_something());
}

// --- Numbers and room ---

/// Removing needs pages too: of those the map must not run out.
TEST_F(RecoveryTest, FromAMapThatIsFullToTheBrimEverythingCanBeRemoved) {
    store.reset();
    directory.options.map_bytes = 2ULL << 20;
    store = directory.open();
    std::vector<std::string> names;
    for (const std::size_t bytes : {100000UL, 20000UL, 3000UL, 900UL, 0UL}) {
        for (int i = 0;; ++i) {
            const std::string name = std::to_string(bytes) + "-" + std::to_string(i);
            if (!apply_alone(*store, CreateFile{name}).ok) break;
            names.push_back(name);
            if (bytes == 0) continue;
            const WriteFile write{name, std::string(bytes, 'x'), 0, false};
            if (!apply_alone(*store, write).ok) break;
        }
    }
    EXPECT_TRUE(store->trouble());
    for (const std::string& name : names) {
        ASSERT_EQ(result_of(*store, Delete{name}), 0) << name;
    }
    EXPECT_FALSE(store->trouble());
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

/// A snapshot is flushed at once, the journal before it perhaps not: after a power cut the snapshot
/// may know more. New records must not take the numbers that it holds.
TEST_F(RecoveryTest, NoNamedSnapshotIsAheadOfWhatIsOnTheDisk) {
    store.reset();
    directory.options.durability = Durability::Relaxed;
    store = directory.open();
    EXPECT_EQ(result_of(*store, CreateFile{"in the snapshot"}), 0);
    EXPECT_LT(store->journal_status().synced, store->journal_status().appended);
    take(store->past().create_snapshot("mine"));
    EXPECT_EQ(store->journal_status().synced, store->journal_status().appended);
}

TEST_F(RecoveryTest, AnAutomaticSnapshotIsNotAheadOfTheFlushedJournal) {
    store.reset();
    directory.options.durability = Durability::Relaxed;
    store = directory.open();
    EXPECT_EQ(result_of(*store, CreateFile{"in the snapshot"}), 0);
    EXPECT_LT(store->journal_status().synced, store->journal_status().appended);
    take(store->past().write_snapshot());
    EXPECT_EQ(store->journal_status().synced, store->journal_status().appended);
}

TEST_F(RecoveryTest, ASnapshotAheadOfTheJournalLosesNoLaterChange) {
    EXPECT_EQ(result_of(*store, CreateFile{"in the snapshot"}), 0);
    take(store->past().write_snapshot());
    store.reset();
    const std::string segment = directory.file(directory.files("journal.").back());
    std::string bytes = test::read_file(segment);
    std::fill(bytes.begin() + 64, bytes.end(), '\0');
    test::write_file(segment, bytes);
    directory.pretend_power_cut();
    store = directory.open();
    EXPECT_TRUE(exists_in(*store, "in the snapshot"));
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    EXPECT_EQ(store->journal_status().appended, Sequence(3));
    expect_tree_over_restarts();
    EXPECT_TRUE(exists_in(*store, "after"));
}

}  // namespace
}  // namespace cfsgate::store
