// SPDX-License-Identifier: Apache-2.0
// The way back from the error state.
#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "store/files/journal.h"
#include "store/files/segment.h"
#include "tests/support/open_journal.h"
#include "tests/support/wait_for.h"
#include "tests/unit/store/live/recovery_fixture.h"

namespace cfsgate::store {
namespace {

using test::apply_alone;
using test::checksum_of;
using test::disk_full;
using test::during_next_flush;
using test::exists_in;
using test::failing_file;
using test::file_with_lost_pages;
using test::flush_error;
using test::no_room_for;
using test::result_of;
using test::take;
using test::wait_for;
using test::writes_that_pass_bytes;
using test::writes_to_fail;

TEST_F(RecoveryTest, AStoreThatIsWellStaysAsItIs) {
    take(store->try_recover());
    EXPECT_EQ(directory.files("journal.").size(), 1U);
    EXPECT_TRUE(directory.files("snapshot.").empty());
}

TEST_F(RecoveryTest, AfterAFailedFlushItGoesOnInANewSegmentBehindASnapshot) {
    fail_a_flush();
    const auto segments = directory.files("journal.");
    const std::string old_segment = test::read_file(directory.file(segments.back()));

    const auto still = store->try_recover();
    ASSERT_FALSE(still);
    EXPECT_EQ(still.error().code, Errno::InputOutput);
    EXPECT_TRUE(store->failure());
    EXPECT_EQ(store->begin().error().code, Errno::ReadOnly);

    flush_error = 0;
    take(store->try_recover());
    EXPECT_FALSE(store->failure());
    EXPECT_EQ(store->journal_status().synced, Sequence(2)) << "the snapshot holds it";
    EXPECT_EQ(directory.files("snapshot.").size(), 1U);
    EXPECT_EQ(directory.files("journal.").size(), segments.size() + 1);
    EXPECT_EQ(apply_alone(*store, CreateFile{"after"}).version, Version(4));
    take(store->sync(Sequence(3)));
    EXPECT_EQ(test::read_file(directory.file(segments.back())), old_segment);
    expect_tree_over_restarts();
    EXPECT_TRUE(exists_in(*store, "unsure"));
    EXPECT_TRUE(exists_in(*store, "after"));
}

TEST_F(RecoveryTest, WhatTheFailedFlushLostIsInTheSnapshot) {
    fail_a_flush();
    flush_error = 0;
    const std::string old_segment = directory.files("journal.").back();
    take(store->try_recover());
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    drop_records_of(old_segment);
    expect_tree_over_restarts();
    EXPECT_TRUE(exists_in(*store, "unsure"));
    EXPECT_TRUE(exists_in(*store, "after"));
}

TEST_F(RecoveryTest, WhatTheFlushAtTheStartLosesIsInASnapshot) {
    EXPECT_EQ(result_of(*store, CreateFile{"unsure"}), 0);
    const std::string segment = directory.files("journal.").back();
    store.reset();  // killed
    lose_pages_of(segment);
    store = directory.open();
    EXPECT_FALSE(store->failure());
    EXPECT_EQ(directory.files("snapshot.").size(), 1U);
    EXPECT_EQ(directory.files("journal.").size(), 2U);
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    drop_records_of(segment);
    expect_tree_over_restarts();
    EXPECT_TRUE(exists_in(*store, "unsure"));
    EXPECT_TRUE(exists_in(*store, "after"));
}

TEST_F(RecoveryTest, TheStartWritesAgainWhatMayNotBeOnTheDisk) {
    std::size_t starts = 0;
    for (const Durability durability : {Durability::Durable, Durability::Relaxed}) {
        directory.options.durability = durability;
        const std::string name = "unsure" + std::to_string(++starts);
        EXPECT_EQ(result_of(*store, CreateFile{name}), 0);
        const std::string segment = directory.files("journal.").back();
        store.reset();  // killed, and the kernel has told that process of a lost page
        fail_writes_to(segment, EIO, 1);
        store = directory.open();
        EXPECT_EQ(writes_to_fail, 0);
        EXPECT_EQ(directory.files("snapshot.").size(), starts) << "since it could not be written";
        expect_tree_over_restarts();
        EXPECT_TRUE(exists_in(*store, name));
    }
}

TEST(JournalRecoveryTest, ARecordWithTheNumberOfOneThatWasTakenBackIsFlushedByItself) {
    const test::TempDirectory directory;
    JournalOptions options;
    options.directory = directory.path();
    options.segment_bytes = 4096;
    const auto journal = take(test::open_journal(options));
    journal->add("taken back");
    take(journal->write());
    during_next_flush = [&] {
        take(journal->undo_write());
        journal->add("another");
        take(journal->write());
    };
    take(journal->sync());
    EXPECT_EQ(journal->appended(), Sequence(1));
    EXPECT_EQ(journal->synced(), Sequence(0));
    take(journal->sync());
    EXPECT_EQ(journal->synced(), Sequence(1));
}

TEST(JournalRecoveryTest, OfTwoFlushesAtOnceNoneSucceedsWhereAPageIsLost) {
    test::TempDirectory directory;
    JournalOptions options;
    options.directory = directory.path();
    options.segment_bytes = 4096;
    const auto journal = take(test::open_journal(options));
    journal->add("lost");
    take(journal->write());
    struct stat segment{};
    ASSERT_EQ(::stat(segment_path(directory.path(), 1).c_str(), &segment), 0);
    file_with_lost_pages = segment.st_ino;
    std::future<Result<Sequence>> other;
    during_next_flush = [&] {
        other = std::async(std::launch::async, [&] { return journal->sync(); });
        // It has to wait for this one; if it does not, it is told of the page, and this one is not.
        other.wait_for(std::chrono::milliseconds(200));
    };
    const auto first = journal->sync();
    const auto second = other.get();
    ASSERT_FALSE(first);
    ASSERT_FALSE(second);
    EXPECT_NE(second.error().detail.find(first.error().detail), std::string::npos)
        << "what the disk said is told, whoever logs it: " << second.error().detail;
    EXPECT_EQ(journal->synced(), Sequence(0));
}

TEST(JournalRecoveryTest, ANextSegmentThatCannotBeWrittenLeavesNothing) {
    const test::TempDirectory directory;
    JournalOptions options;
    options.directory = directory.path();
    options.segment_bytes = 4096;
    const auto journal = take(test::open_journal(options));
    flush_error = EIO;
    EXPECT_FALSE(journal->prepare_spare());
    flush_error = 0;
    for (const auto& file : std::filesystem::directory_iterator(directory.path())) {
        EXPECT_EQ(file.path().filename(), segment_name(1));
    }
}

TEST_F(RecoveryTest, ItCanFailAndComeBackAgain) {
    for (int round = 0; round < 3; ++round) {
        const std::string name = "f" + std::to_string(round);
        EXPECT_EQ(result_of(*store, CreateFile{name}), 0);
        flush_error = EIO;
        EXPECT_FALSE(store->sync(store->journal_status().appended));
        EXPECT_FALSE(store->try_recover());
        flush_error = 0;
        take(store->try_recover());
    }
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

/// Another thread may still look at the tree of before.
TEST_F(RecoveryTest, ATreeThatIsCondemnedInTheLastStepsOfTheWayBackIsMadeAnewToo) {
    fail_a_flush();
    flush_error = 0;
    const std::string expected = checksum_of(*store);
    std::function<void()> condemn = [&] {
        if (directory.files("new.snapshot.").empty()) {
            during_next_flush = condemn;
        } else {
            store->condemn_tree("a test says so");
        }
    };
    during_next_flush = condemn;
    EXPECT_FALSE(store->try_recover());
    EXPECT_TRUE(store->failure());
    take(store->try_recover());
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, TheSnapshotBehindAGapOfTheJournalStays) {
    fail_a_flush();
    flush_error = 0;
    take(store->try_recover());
    const auto bridge = directory.files("snapshot.");
    ASSERT_EQ(bridge.size(), 1U);
    for (int i = 0; i < 4; ++i) {
        EXPECT_EQ(result_of(*store, CreateFile{"f" + std::to_string(i)}), 0);
        take(store->past().write_snapshot());
    }
    const auto kept = directory.files("snapshot.");
    EXPECT_EQ(kept.size(), 3U) << "with the newest two";
    EXPECT_EQ(kept.front(), bridge.front());
}

TEST_F(RecoveryTest, AFileThatDoesNotFitLeavesNothing) {
    EXPECT_EQ(result_of(*store, WriteFile{"before", "secret", 0, false}), 6);
    EXPECT_EQ(result_of(*store, WriteFile{"before", "x", 0, true}), 1);
    no_room_for = "new.snapshot.";
    EXPECT_EQ(store->past().write_snapshot().error().code, Errno::NoSpace);
    EXPECT_TRUE(directory.files("new.").empty());
    no_room_for = "new.journal.";
    EXPECT_EQ(store->purge_history("before").error().code, Errno::NoSpace);
    EXPECT_TRUE(directory.files("new.").empty());
}

/// Else a start would miss it after a power cut.
TEST_F(RecoveryTest, ASegmentThatCouldNotBeNotedIsNotNotedLater) {
    const auto write_much = [&]() -> Status {
        const auto batch = CFSGATE_TRY(store->begin());
        EXPECT_TRUE(batch->apply(WriteFile{"before", std::string(100000, 'x'), 0, false}, {}).ok);
        CFSGATE_TRY(batch->commit());
        return {};
    };
    no_room_for = "state.tmp";
    EXPECT_FALSE(write_much());
    EXPECT_EQ(directory.files("state"), std::vector<std::string>{"state"});
    disk_full = true;  // the file is removed, and cannot be made anew
    EXPECT_FALSE(write_much());
    ASSERT_EQ(directory.files("journal.").size(), 1U);
    test::mend_disk();
    take(store->set_file_system_id(77));
    store.reset();
    directory.pretend_power_cut();
    EXPECT_TRUE(exists_in(*directory.open(), "before"));
}

TEST_F(RecoveryTest, KilledWithoutRecoveryTheJournalCounts) {
    fail_a_flush();
    flush_error = 0;
    store.reset();
    store = directory.open();
    EXPECT_FALSE(store->failure());
    EXPECT_TRUE(exists_in(*store, "unsure"));
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, AFlushThatFailsAtTheEndOfASegmentIsAFailureToo) {
    flush_error = EIO;
    const auto batch = take(store->begin());
    ASSERT_TRUE(batch->apply(WriteFile{"before", std::string(100000, 'x'), 0, false}, {}).ok);
    EXPECT_FALSE(batch->commit());
    EXPECT_TRUE(store->failure());
    flush_error = 0;
    take(store->try_recover());
    EXPECT_EQ(result_of(*store, WriteFile{"before", std::string(100000, 'x'), 0, false}), 100000);
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, OutOfSpaceItSaysSoUntilThereIsSpaceAgain) {
    disk_full = true;
    const auto write_much = [&]() -> Status {
        const auto batch = CFSGATE_TRY(store->begin());
        EXPECT_TRUE(batch->apply(WriteFile{"before", std::string(100000, 'x'), 0, false}, {}).ok);
        CFSGATE_TRY(batch->commit());
        return {};
    };
    const auto refused = write_much();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Errno::NoSpace);
    EXPECT_FALSE(store->failure());
    const auto still = store->try_recover();
    ASSERT_FALSE(still);
    EXPECT_EQ(still.error().code, Errno::NoSpace);
    disk_full = false;
    take(store->try_recover());
    take(write_much());
    disk_full = true;
    take(store->try_recover());  // nothing was refused since
    disk_full = false;
    EXPECT_TRUE(directory.files("spare.probe").empty());
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, AFullMapIsOutOfSpaceToo) {
    store.reset();
    directory.options.map_bytes = 4ULL << 20;
    store = directory.open();
    EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
    std::string name;
    for (int i = 0; i < 20; ++i) {
        name = "f" + std::to_string(i);
        if (!apply_alone(*store, CreateFile{name}).ok) break;
        if (!apply_alone(*store, WriteFile{name, std::string(500000, 'x'), 0, false}).ok) break;
    }
    EXPECT_FALSE(store->failure());
    EXPECT_FALSE(store->try_recover());
    for (int i = 0; i < 20; ++i) apply_alone(*store, Delete{"f" + std::to_string(i)});
    take(store->try_recover());
}

TEST_F(RecoveryTest, AWriteToTheJournalThatFailsCostsThatChangeAlone) {
    for (const bool once : {true, false}) {
        SCOPED_TRACE(once);
        fail_writes_to(directory.files("journal.").back(), EIO, once ? 1 : 1000);
        {
            const auto batch = take(store->begin());
            ASSERT_TRUE(batch->apply(CreateFile{"refused"}, {}).ok);
            EXPECT_EQ(batch->commit().error().code, Errno::InputOutput);
        }
        EXPECT_TRUE(store->trouble());
        EXPECT_FALSE(exists_in(*store, "refused"));
        // What a part of the record may have left must be erased, or nothing more can be written.
        EXPECT_EQ(store->failure().has_value(), !once);
        failing_file = 0;
        take(store->try_recover());
        EXPECT_FALSE(store->failure());
        EXPECT_EQ(result_of(*store, CreateFile{once ? "after" : "later"}), 0);
        EXPECT_FALSE(store->trouble());
    }
    expect_tree_over_restarts();
    EXPECT_FALSE(exists_in(*store, "refused"));
}

/// LMDB writes pages, and then its head; after a failure of the latter it goes no further.
TEST_F(RecoveryTest, AWriteToTheTreeThatFailsAnywhereIsSurvived) {
    for (const bool head : {false, true, false, true}) {
        SCOPED_TRACE(head);
        auto view = take(store->read());
        fail_writes_to("tree.mdb", EIO);
        if (head) writes_that_pass_bytes = 4096;
        {
            const auto batch = take(store->begin());
            ASSERT_TRUE(batch->apply(CreateFile{"refused"}, {}).ok);
            EXPECT_EQ(batch->commit().error().code, Errno::InputOutput);
        }
        failing_file = 0;
        EXPECT_TRUE(store->trouble());
        EXPECT_FALSE(exists_in(*store, "refused"));
        EXPECT_FALSE(store->failure());
        // Until a reader of before has ended nothing may be written.
        if (head) {
            EXPECT_EQ(store->begin().error().code, Errno::Busy);
        }
        EXPECT_TRUE(view->resolve("before"));
        view.reset();
        EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
        EXPECT_EQ(result_of(*store, Delete{"after"}), 0);
        EXPECT_FALSE(store->trouble());
    }
    expect_tree_over_restarts();
}

/// Without such a reader it goes on at once.
TEST_F(RecoveryTest, AWriteOfTheTreesHeadThatFailsCostsThatChangeAlone) {
    fail_writes_to("tree.mdb", EIO);
    writes_that_pass_bytes = 4096;
    {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch->apply(CreateFile{"refused"}, {}).ok);
        EXPECT_FALSE(batch->commit());
    }
    failing_file = 0;
    EXPECT_FALSE(store->failure());
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, ADiskThatGetsFullUnderTheTreeIsOutOfSpace) {
    EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
    disk_full = true;
    fail_writes_to("tree.mdb", ENOSPC);
    const auto batch = take(store->begin());
    ASSERT_TRUE(batch->apply(WriteFile{"f", std::string(20000, 'x'), 0, false}, {}).ok);
    EXPECT_EQ(batch->commit().error().code, Errno::NoSpace);
    EXPECT_FALSE(store->failure());
    EXPECT_NE(store->trouble().value_or("").find("space"), std::string::npos);
    failing_file = 0;
    disk_full = false;
    EXPECT_EQ(result_of(*store, WriteFile{"f", std::string(20000, 'x'), 0, false}), 20000);
    EXPECT_FALSE(store->trouble());
    expect_tree_over_restarts();
}

/// Changes gather in memory, so the fault meets a checkpoint, which nobody waits for.
class CheckpointRecoveryTest : public RecoveryTest {
protected:
    CheckpointRecoveryTest() : RecoveryTest(std::chrono::milliseconds(1)) {}

    /// Else a change of before meets the fault.
    void wait_for_checkpoint() const {
        wait_for([this] {
            const JournalStatus journal = store->journal_status();
            return journal.in_tree == journal.appended;
        });
    }
    void expect_nothing_lost_by(int error) {
        EXPECT_EQ(result_of(*store, CreateFile{"known"}), 0);
        wait_for([&] { return store->trouble().has_value(); });
        EXPECT_TRUE(exists_in(*store, "known"));
        EXPECT_EQ(store->begin().error().code,
                  error == ENOSPC ? Errno::NoSpace : Errno::InputOutput);
        store.reset();
        failing_file = 0;
        disk_full = false;
        directory.keep_tree();
        store = directory.open();
        EXPECT_TRUE(exists_in(*store, "known"));
    }
};

TEST_F(CheckpointRecoveryTest, OneThatFailsLosesNothing) {
    wait_for_checkpoint();
    fail_writes_to("tree.mdb", EIO);
    expect_nothing_lost_by(EIO);
    expect_tree_over_restarts();
}

TEST_F(CheckpointRecoveryTest, AFullDiskLosesNothing) {
    wait_for_checkpoint();
    disk_full = true;
    fail_writes_to("tree.mdb", ENOSPC);
    expect_nothing_lost_by(ENOSPC);
    expect_tree_over_restarts();
}

TEST_F(CheckpointRecoveryTest, TheNextChangeTriesAgain) {
    for (const bool head : {false, true, false}) {
        wait_for_checkpoint();
        fail_writes_to("tree.mdb", EIO);
        if (head) writes_that_pass_bytes = 4096;
        EXPECT_EQ(result_of(*store, CreateFile{"known"}), 0);
        wait_for([&] { return store->trouble().has_value(); });
        EXPECT_FALSE(store->begin());
        EXPECT_TRUE(exists_in(*store, "known"));
        failing_file = 0;
        EXPECT_EQ(result_of(*store, Delete{"known"}), 0);
        EXPECT_FALSE(store->trouble());
        EXPECT_FALSE(store->failure());
    }
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, ByItselfItComesBackWhenTheCauseIsGone) {
    store->recover_by_itself();
    fail_a_flush();
    flush_error = 0;
    wait_for([&] { return !store->failure(); }, std::chrono::seconds(20));
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, WithItsFilesRemovedItBeginsThemAnew) {
    for (const auto& name : directory.files("")) {
        if (name != "tree.mdb-lock") std::filesystem::remove(directory.file(name));
    }
    {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch->apply(CreateFile{"refused"}, {}).ok);
        EXPECT_EQ(batch->commit().error().code, Errno::InputOutput);
    }
    EXPECT_TRUE(store->failure());
    EXPECT_TRUE(exists_in(*store, "before"));
    take(store->try_recover());
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    take(store->sync(store->journal_status().appended));
    const std::string expected = checksum_of(*store);
    store.reset();
    store = directory.open();
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
}

TEST_F(RecoveryTest, AnotherDirectoryInItsPlaceIsNotWrittenTo) {
    const std::string away = directory.path() + ".away";
    wait_for([&] { return std::filesystem::exists(directory.file("spare.journal")); });
    std::filesystem::rename(directory.path(), away);
    std::filesystem::create_directory(directory.path());
    {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch->apply(CreateFile{"refused"}, {}).ok);
        EXPECT_FALSE(batch->commit());
    }
    EXPECT_TRUE(store->failure());
    const auto still = store->try_recover();
    ASSERT_FALSE(still);
    EXPECT_NE(still.error().detail.find("state directory was replaced"), std::string::npos);
    EXPECT_TRUE(directory.files("").empty());
    std::filesystem::remove(directory.path());
    std::filesystem::rename(away, directory.path());
    take(store->try_recover());
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

}  // namespace
}  // namespace cfsgate::store
