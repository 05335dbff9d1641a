// SPDX-License-Identifier: Apache-2.0
// The store over restarts and single faults.
#include "store/store.h"

#include <thread>

#include <gtest/gtest.h>

#include "store/files/journal.h"
#include "tests/support/filled_store.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"
#include "tests/support/wait_for.h"

namespace cfsgate::store {
namespace {

using test::apply_alone;
using test::checksum_of;
using test::content_of;
using test::exists_in;
using test::result_of;
using test::take;

class StoreTest : public testing::Test {
protected:
    StoreTest() { directory.options.boot_id = system_boot_id; }

    static std::string name(int i) { return "f" + std::to_string(i); }
    /// Files with some content, one record for each; returns the checksum.
    std::string fill(int first, int count, std::size_t bytes = 10) {
        auto store = directory.open();
        for (int i = first; i < first + count; ++i) {
            EXPECT_EQ(result_of(*store, CreateFile{name(i)}), 0);
            EXPECT_EQ(result_of(*store, WriteFile{name(i), std::string(bytes, 'x'), 0, false}),
                      static_cast<int>(bytes));
        }
        return checksum_of(*store);
    }
    std::string segment(std::size_t i) const {
        return directory.file(directory.files("journal.").at(i));
    }

    test::StoreDirectory directory;
};

TEST_F(StoreTest, ABootThatCannotBeNamedIsNeverTheSameOne) {
    directory.options.boot_id = [] { return std::string(); };
    auto store = take(Store::open(directory.options, null_logger()));
    store.reset();
    store = take(Store::open(directory.options, null_logger()));
    EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
}

TEST_F(StoreTest, NoReaderSeesMoreBatchesThanArePublished) {
    auto store = directory.open();
    ASSERT_EQ(result_of(*store, CreateFile{"f"}), 0);
    const auto version = [&] { return take(store->read())->head().version.value(); };
    const std::uint64_t first_version = version();
    const std::uint64_t first_count = store->publications().value();
    constexpr std::uint64_t kBatches = 2000;
    std::uint64_t uncounted = 0;
    {
        const std::jthread reader([&](const std::stop_token& stop) {
            while (!stop.stop_requested()) {
                const std::uint64_t seen = version() - first_version;
                const auto count = store->publications();
                if (count && *count - first_count < seen) ++uncounted;
            }
        });
        for (std::uint64_t i = 0; i < kBatches; ++i)
            ASSERT_EQ(result_of(*store, WriteFile{"f", "x", 0, true}), 1);
    }
    EXPECT_EQ(uncounted, 0U);
    EXPECT_EQ(store->publications(), first_count + kBatches);
}

TEST_F(StoreTest, StartKinds) {
    const auto kind = [&] { return directory.open()->start_kind(); };
    EXPECT_FALSE(Store::exists(directory.path()));
    EXPECT_EQ(kind(), StartKind::Fresh);
    EXPECT_TRUE(Store::exists(directory.path()));
    EXPECT_EQ(kind(), StartKind::Resumed);
    directory.keep_nothing();
    EXPECT_EQ(kind(), StartKind::Rebuilt);
    take(directory.open()->close());
    EXPECT_EQ(kind(), StartKind::Clean);
    directory.options.boot_id = [] { return "the next boot"; };
    EXPECT_EQ(kind(), StartKind::Rebuilt);
    EXPECT_EQ(kind(), StartKind::Resumed);
    take(directory.open()->close());
    directory.options.boot_id = system_boot_id;
    EXPECT_EQ(kind(), StartKind::Clean);  // a clean stop holds over boots
}

TEST_F(StoreTest, AClosedStoreLeavesItsDirectoryToTheNext) {
    const auto store = directory.open();
    take(store->close());
    const auto next = directory.open();
    EXPECT_EQ(result_of(*next, CreateFile{"f"}), 0);
}

TEST_F(StoreTest, ADirectoryThatIsOpenIsNotOpenedAgain) {
    const auto store = directory.open();
    EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
    // The open store may prepare its next journal file meanwhile.
    const auto trees = directory.files("tree");
    const auto journals = directory.files("journal.");
    EXPECT_EQ(directory.try_open().error().code, Errno::Busy);
    EXPECT_EQ(directory.files("tree"), trees);
    EXPECT_EQ(directory.files("journal."), journals);
    EXPECT_EQ(result_of(*store, CreateFile{"g"}), 0);
}

TEST_F(StoreTest, IdentityStays) {
    const std::uint64_t id = directory.open()->file_system_id();
    EXPECT_NE(id, 0U);
    EXPECT_EQ(directory.open()->file_system_id(), id);
    directory.pretend_power_cut();
    EXPECT_EQ(directory.open()->file_system_id(), id);
}

TEST_F(StoreTest, FormerFileSystemIdsStayKnown) {
    auto store = directory.open();
    const std::uint64_t first = store->file_system_id();
    EXPECT_EQ(test::read_file(directory.file("state")).find("former"), std::string::npos);
    EXPECT_TRUE(store->is_own_file_system_id(first));
    EXPECT_FALSE(store->is_own_file_system_id(100));
    EXPECT_FALSE(store->is_own_file_system_id(0));
    const auto zero = store->set_file_system_id(0);
    ASSERT_FALSE(zero);
    EXPECT_EQ(zero.error().code, Errno::Invalid);
    for (std::uint64_t id = 100; id < 117; ++id) take(store->set_file_system_id(id));
    take(store->set_file_system_id(116));  // no other id, so nothing is pushed out
    for (const bool power_cut : {false, true}) {
        store.reset();
        if (power_cut) directory.pretend_power_cut();
        store = directory.open();
        EXPECT_EQ(store->file_system_id(), 116U);
        EXPECT_FALSE(store->is_own_file_system_id(first)) << "16 newer ones";
        for (std::uint64_t id = 100; id < 117; ++id) EXPECT_TRUE(store->is_own_file_system_id(id));
    }
    // Back to a former one.
    take(store->set_file_system_id(105));
    EXPECT_TRUE(store->is_own_file_system_id(100));
    EXPECT_TRUE(store->is_own_file_system_id(116));
    take(store->close());
    EXPECT_EQ(directory.open()->file_system_id(), 105U);
}

TEST_F(StoreTest, AnEntryForAPeerIsWhatIsStored) {
    Entry there;
    there.inode.number = InodeNumber(2);
    there.inode.version = Version(2);
    there.inode.type = EntryType::File;
    there.inode.name = "f";
    there.inode.size = 4;
    there.content = "text";
    Entry length_alone = there;
    length_alone.inode.number = InodeNumber(3);
    length_alone.inode.name = "unbacked";
    length_alone.inode.size = 9;
    length_alone.inode.unbacked = true;
    length_alone.content = {};
    take(test::create_filled_store(directory.options, {Version(3), NodeId(1), 1},
                                   {there, length_alone}));
    const auto store = directory.open();
    const auto view = take(store->read());
    EXPECT_EQ(take(entry_as_stored(*view, InodeNumber(2))).content, "text");
    const Entry unbacked = take(entry_as_stored(*view, test::inode_of(*store, "unbacked").number));
    EXPECT_EQ(unbacked.inode.size, 9U);
    EXPECT_EQ(unbacked.content, "");
    EXPECT_EQ(take(entry_as_stored(*view, kRootInode)).inode.version, view->head().version);
    EXPECT_EQ(entry_as_stored(*view, InodeNumber(99)).error().code, Errno::NotFound);
}

TEST_F(StoreTest, CreateFromAndOpen) {
    const auto vector = test::load_vectors("tree-basic.json");
    auto entries = test::vector_entries(vector);
    const Inode root = entries.front().inode;
    entries.erase(entries.begin());
    const TreeHead head{root.version, root.writer, root.mtime};
    take(test::create_filled_store(directory.options, head, entries));
    EXPECT_EQ(directory.findings(), "");
    for (const bool power_cut : {false, true}) {
        if (power_cut) directory.pretend_power_cut();
        const auto store = directory.open();
        EXPECT_EQ(store->start_kind(), power_cut ? StartKind::Rebuilt : StartKind::Clean);
        EXPECT_EQ(checksum_of(*store), vector["verify_checksum"].get<std::string>());
        EXPECT_EQ(take(store->read())->head(), head);
    }
    const auto again = test::create_filled_store(directory.options, head, entries);
    ASSERT_FALSE(again);
    EXPECT_EQ(again.error().code, Errno::Exists);
    EXPECT_EQ(checksum_of(*directory.open()), vector["verify_checksum"].get<std::string>());
}

TEST_F(StoreTest, AnImportWhoseSnapshotIsLostIsNotTakenForAnEmptyTree) {
    Entry entry;
    entry.inode.number = InodeNumber(2);
    entry.inode.version = Version(2);
    entry.inode.name = "f";
    take(test::create_filled_store(directory.options, {Version(2), NodeId(0), 0}, {entry}));
    test::write_file(directory.file(directory.files("snapshot.").at(0)), "damaged");
    directory.pretend_power_cut();
    const auto store = directory.try_open();
    ASSERT_FALSE(store);
    EXPECT_EQ(store.error().code, Errno::Corrupt);
    EXPECT_NE(store.error().detail.find("snapshot"), std::string::npos) << store.error().detail;
}

TEST_F(StoreTest, ATornTailCostsTheLastRecordOnly) {
    directory.options.segment_bytes = 4096;
    const std::string before = fill(0, 3);
    const auto end_of_journal = [&] {
        const StateFile state = take(read_state_file(directory.path()));
        return take(scan_segment(directory.path(), 1, state.ids.store, nullptr)).end;
    };
    const std::uint64_t begin = end_of_journal();
    {
        const auto store = directory.open();
        ASSERT_EQ(result_of(*store, Rename{"f0", "moved"}), 0);
    }
    const std::uint64_t end = end_of_journal();
    ASSERT_GT(end, begin + 20);
    const std::string whole = test::read_file(segment(0));

    const auto expect_state_before = [&](const std::string& bytes, std::uint64_t at) {
        for (const auto& later : directory.files("journal.")) {
            std::filesystem::remove(directory.file(later));
        }
        test::write_file(segment_path(directory.path(), 1), bytes);
        directory.pretend_power_cut();
        const auto store = directory.try_open();
        ASSERT_TRUE(store) << at << ": " << store.error().detail;
        ASSERT_EQ(checksum_of(**store), before) << at;
        // And it can go on from there.
        ASSERT_EQ(result_of(**store, CreateFile{"new"}), 0) << at;
    };
    for (std::uint64_t at = begin; at < end; ++at) {
        std::string damaged = whole;
        damaged[at] = static_cast<char>(damaged[at] ^ 0x41);
        expect_state_before(damaged, at);
        std::string cut = whole;
        std::fill(cut.begin() + static_cast<std::ptrdiff_t>(at), cut.end(), '\0');
        if (cut != whole) expect_state_before(cut, at);
        if (HasFatalFailure()) return;
    }
    // A file that has become shorter is no torn write: nobody knows what was there.
    for (const std::uint64_t size : {begin, begin + 1, begin + 19, begin + 20, end - 1}) {
        test::write_file(segment(0), whole.substr(0, size));
        directory.pretend_power_cut();
        EXPECT_FALSE(directory.try_open()) << size;
    }
    // The whole file, for comparison, gives the state after it.
    if (directory.files("journal.").size() > 1) std::filesystem::remove(segment(1));
    test::write_file(segment(0), whole);
    directory.pretend_power_cut();
    EXPECT_NE(checksum_of(*directory.open()), before);
}

TEST_F(StoreTest, StaleRecordsBehindATornOneStayDead) {
    const StateFile state = [&] {
        fill(0, 1);
        return take(read_state_file(directory.path()));
    }();
    const std::uint64_t torn_at =
        take(scan_segment(directory.path(), 1, state.ids.store, nullptr)).end;
    const Stamp stamp{NodeId(1), 1700000009};
    {
        const auto store = directory.open();
        ASSERT_EQ(result_of(*store, CreateFile{"first"}, stamp), 0);
        ASSERT_EQ(result_of(*store, CreateFile{"stale"}, stamp), 0);
    }
    for (const bool zeroed : {false, true}) {
        SCOPED_TRACE(zeroed);
        std::string bytes = test::read_file(segment(0));
        const std::string whole = bytes;
        bytes.replace(torn_at, 20, std::string(20, zeroed ? '\0' : 'x'));
        test::write_file(segment(0), bytes);
        directory.pretend_power_cut();
        {
            const auto store = directory.open();
            ASSERT_FALSE(exists_in(*store, "first"));
            // The very same operation again: its record is the same to the byte.
            ASSERT_EQ(result_of(*store, CreateFile{"first"}, stamp), 0);
        }
        directory.pretend_power_cut();
        EXPECT_FALSE(exists_in(*directory.open(), "stale"));
        test::write_file(segment(0), whole);
    }
}

TEST_F(StoreTest, ADamagedSnapshotFallsBackToTheOlderOne) {
    fill(0, 3);
    take(directory.open()->past().write_snapshot());
    fill(3, 3);
    take(directory.open()->past().write_snapshot());
    const std::string expected = fill(6, 3);
    const auto snapshots = directory.files("snapshot.");
    ASSERT_EQ(snapshots.size(), 2U);
    std::string bytes = test::read_file(directory.file(snapshots[1]));
    bytes[bytes.size() / 2] ^= 1;
    test::write_file(directory.file(snapshots[1]), bytes);
    EXPECT_NE(directory.findings().find(snapshots[1]), std::string::npos);
    directory.pretend_power_cut();
    {
        const auto store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
        EXPECT_EQ(checksum_of(*store), expected);
    }
    // Both damaged: the journal still holds everything from the first record on.
    test::write_file(directory.file(snapshots[0]), "nothing");
    directory.pretend_power_cut();
    EXPECT_EQ(checksum_of(*directory.open()), expected);
}

TEST_F(StoreTest, SnapshotsAndSegmentsAreBounded) {
    directory.options.segment_bytes = 4096;
    directory.options.snapshot_after_bytes = 8192;
    directory.options.journal_keep_bytes = 16384;
    {
        const auto store = directory.open();
        ASSERT_EQ(result_of(*store, CreateFile{"f"}), 0);
        for (int i = 0; i < 100; ++i) {
            ASSERT_EQ(result_of(*store, WriteFile{"f", std::string(1000, 'x'), 0, true}), 1000);
        }
        // Two that differ: the older one of them decides what may go.
        take(store->past().write_snapshot());
        ASSERT_EQ(result_of(*store, CreateFile{"g"}), 0);
        take(store->past().write_snapshot());
    }
    // Two, and one for each part of the journal that is kept.
    EXPECT_LE(directory.files("snapshot.").size(), 4U);
    EXPECT_LE(directory.files("journal.").size(), 6U);
    EXPECT_EQ(directory.findings(), "");
}

/// None of the runs writes enough for a snapshot by itself.
TEST_F(StoreTest, ManyShortRunsAreBoundedToo) {
    directory.options.segment_bytes = 4096;
    directory.options.snapshot_after_bytes = 16384;
    directory.options.journal_keep_bytes = 16384;
    int files = 0;
    fill(files++, 1);
    const std::string first = segment(0);
    for (const std::size_t snapshots : {1U, 2U}) {
        for (int run = 0; run < 8; ++run, files += 3) fill(files, 3, 1000);
        const auto store = directory.open();
        test::wait_for([&] { return directory.files("snapshot.").size() >= snapshots; });
        if (snapshots == 2) test::wait_for([&] { return !std::filesystem::exists(first); });
    }
    EXPECT_EQ(directory.findings(), "");
}

/// What is older goes only when the snapshot that the past then begins with has been read back.
TEST_F(StoreTest, ADamagedSnapshotKeepsWhatIsOlder) {
    directory.options.segment_bytes = 4096;
    directory.options.journal_keep_bytes = 0;
    fill(0, 5, 1000);
    take(directory.open()->past().write_snapshot());
    fill(5, 5, 1000);
    take(directory.open()->past().write_snapshot());
    const std::string expected = fill(10, 5, 1000);
    const auto damage = [&](const std::string& name) {
        std::string bytes = test::read_file(directory.file(name));
        bytes[bytes.size() / 2] ^= 1;
        test::write_file(directory.file(name), bytes);
    };
    // With a third one the past would begin with the second.
    const std::string second = directory.files("snapshot.").back();
    damage(second);
    take(directory.open()->past().write_snapshot());
    EXPECT_TRUE(std::filesystem::exists(directory.file("damaged." + second)));
    // And were the third one damaged as well, everything would still be there.
    damage(directory.files("snapshot.").back());
    directory.pretend_power_cut();
    EXPECT_EQ(checksum_of(*directory.open()), expected);
}

TEST_F(StoreTest, ARecordLargerThanASegment) {
    directory.options.segment_bytes = 4096;
    std::string expected;
    {
        const auto store = directory.open();
        ASSERT_EQ(result_of(*store, CreateFile{"f"}), 0);
        ASSERT_EQ(result_of(*store, WriteFile{"f", std::string(1 << 20, 'x'), 0, false}), 1 << 20);
        ASSERT_EQ(result_of(*store, CreateFile{"g"}), 0);
        expected = checksum_of(*store);
    }
    EXPECT_EQ(directory.findings(), "");
    directory.pretend_power_cut();
    EXPECT_EQ(checksum_of(*directory.open()), expected);
}

TEST_F(StoreTest, AMissingSegmentIsRefused) {
    directory.options.segment_bytes = 4096;
    fill(0, 20, 1000);
    ASSERT_GE(directory.files("journal.").size(), 4U);
    const std::string missing = segment(1);
    std::filesystem::remove(missing);
    EXPECT_NE(directory.findings().find("preceding records are missing"), std::string::npos);
    directory.pretend_power_cut();
    const auto store = directory.try_open();
    ASSERT_FALSE(store);
    EXPECT_EQ(store.error().code, Errno::Corrupt);
    EXPECT_NE(store.error().detail.find("records are missing"), std::string::npos);
}

TEST_F(StoreTest, ADamagedRecordInTheMiddleIsRefused) {
    directory.options.segment_bytes = 4096;
    fill(0, 20, 1000);
    std::string bytes = test::read_file(segment(1));
    bytes[1000] ^= 1;
    test::write_file(segment(1), bytes);
    EXPECT_NE(directory.findings(), "");
    directory.pretend_power_cut();
    const auto store = directory.try_open();
    ASSERT_FALSE(store);
    EXPECT_EQ(store.error().code, Errno::Corrupt);
    EXPECT_NE(store.error().detail.find("record"), std::string::npos);
}

TEST_F(StoreTest, ADamagedHeaderOfTheLastSegmentIsRefusedWhereTheTreeIsNotTrusted) {
    directory.options.segment_bytes = 4096;
    directory.options.checkpoint_after = std::chrono::milliseconds(0);
    const std::string expected = fill(0, 20, 1000);
    const std::string last = segment(directory.files("journal.").size() - 1);
    const std::string whole = test::read_file(last);
    std::string bytes = whole;
    ASSERT_NE(bytes.find_first_not_of('\0', 64), std::string::npos) << "holds no record";
    bytes[3] ^= 1;
    test::write_file(last, bytes);
    const std::string state = test::read_file(directory.file("state"));
    const std::string tree = test::read_file(directory.file("tree.mdb"));
    directory.pretend_power_cut();
    const std::string left = test::read_file(directory.file("tree.mdb"));
    for (int attempt = 0; attempt < 2; ++attempt) {
        const auto store = directory.try_open();
        ASSERT_FALSE(store);
        EXPECT_EQ(store.error().code, Errno::Corrupt);
        EXPECT_NE(store.error().detail.find(last), std::string::npos);
    }
    EXPECT_EQ(test::read_file(last), bytes) << "the evidence is gone";
    EXPECT_EQ(test::read_file(directory.file("tree.mdb")), left);

    // Where tree.mdb can be trusted it is all that is needed.
    test::write_file(directory.file("state"), state);
    test::write_file(directory.file("tree.mdb"), tree);
    directory.keep_tree();
    {
        const auto store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Resumed);
        EXPECT_EQ(checksum_of(*store), expected);
        EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    }
    EXPECT_EQ(test::read_file(last), bytes);
    directory.pretend_power_cut();
    EXPECT_TRUE(exists_in(*directory.open(), "after"));
}

TEST_F(StoreTest, ASegmentThatWasNeverFilledIsBegunAnew) {
    directory.options.segment_bytes = 4096;
    const std::string expected = fill(0, 20, 1000);
    const auto last = [&] { return take(segment_numbers(directory.path())).back(); };
    for (const std::size_t size : {0UL, 10UL, 4096UL}) {
        test::write_file(segment_path(directory.path(), last() + 1), std::string(size, '\0'));
        directory.pretend_power_cut();
        EXPECT_EQ(checksum_of(*directory.open()), expected) << size;
        EXPECT_EQ(directory.findings(), "");
    }
    // Not one that had been begun.
    test::write_file(segment_path(directory.path(), last()), std::string(4096, '\0'));
    directory.pretend_power_cut();
    EXPECT_FALSE(directory.try_open());
}

TEST_F(StoreTest, AMissingOrDamagedTreeIsRebuilt) {
    std::string expected = fill(0, 5);
    const auto expect_rebuilt = [&](const char* what) {
        const auto store = directory.try_open();
        ASSERT_TRUE(store) << what << ": " << store.error().detail;
        EXPECT_EQ((*store)->start_kind(), StartKind::Rebuilt) << what;
        EXPECT_EQ(checksum_of(**store), expected) << what;
        take((*store)->close());
    };
    std::filesystem::remove(directory.file("tree.mdb"));
    expect_rebuilt("missing");
    test::write_file(directory.file("tree.mdb"), "");
    expect_rebuilt("empty");
    test::write_file(directory.file("tree.mdb"), std::string(100000, 'x'));
    expect_rebuilt("garbage");
    test::write_file(directory.file("tree.mdb"), std::string(100000, '\0'));
    expect_rebuilt("zeros");
    std::filesystem::remove(directory.file("tree.mdb-lock"));
    EXPECT_EQ(checksum_of(*directory.open()), expected);

    // Of another store.
    test::StoreDirectory other;
    other.open();
    std::filesystem::copy_file(other.file("tree.mdb"), directory.file("tree.mdb"),
                               std::filesystem::copy_options::overwrite_existing);
    expect_rebuilt("another store's");
}

/// The tree lacks what no checkpoint has written. What the journal has of it before the damage is not lost.
TEST_F(StoreTest, AfterAKillADamagedJournalIsReadUpToTheDamage) {
    directory.options.checkpoint_after = std::chrono::hours(1);
    directory.options.durability = Durability::Durable;
    {
        const auto store = directory.open();
        for (int i = 0; i < 9; ++i) {
            EXPECT_EQ(result_of(*store, CreateFile{"file-" + std::to_string(i)}), 0);
            take(store->sync(store->journal_status().appended));
        }
    }
    std::string bytes = test::read_file(segment(0));
    bytes[bytes.find("file-6")] ^= 1;
    test::write_file(segment(0), bytes);
    directory.keep_tree();
    {
        const auto store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Resumed);
        EXPECT_TRUE(exists_in(*store, "file-5"));
        EXPECT_FALSE(exists_in(*store, "file-6"));
        EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    }
    directory.pretend_power_cut();
    const auto store = directory.open();
    EXPECT_TRUE(exists_in(*store, "file-5"));
    EXPECT_TRUE(exists_in(*store, "after"));
}

TEST_F(StoreTest, AJournalBehindTheTreeCostsHistoryAlone) {
    directory.options.segment_bytes = 4096;
    directory.options.checkpoint_after = std::chrono::milliseconds(0);
    fill(0, 2);
    const std::string journal = test::read_file(segment(0));
    const std::string expected = fill(2, 2);
    test::write_file(segment(0), journal);
    EXPECT_NE(directory.findings().find("ahead of the journal"), std::string::npos);
    {
        const auto store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Resumed);
        EXPECT_EQ(checksum_of(*store), expected);
        EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    }
    EXPECT_EQ(directory.findings(), "");
    EXPECT_EQ(test::read_file(segment(0)), journal);
    directory.pretend_power_cut();
    EXPECT_TRUE(exists_in(*directory.open(), "after"));
}

TEST_F(StoreTest, AMissingOrDamagedStateFileIsRefused) {
    fill(0, 2);
    const std::string good = test::read_file(directory.file("state"));
    const auto refused = [&](const std::string& what) {
        const auto store = directory.try_open();
        ASSERT_FALSE(store) << what;
        EXPECT_NE(store.error().detail.find(directory.file("state")), std::string::npos)
            << what << ": " << store.error().detail;
        const auto report = check_directory(directory.path());
        EXPECT_FALSE(report) << what;
    };
    for (const std::string& text :
         {std::string(), std::string("garbage\n"), std::string(300, '\0'),
          "format 2" + good.substr(8), good.substr(0, good.find("state"))}) {
        test::write_file(directory.file("state"), text);
        refused(text);
    }
    std::filesystem::remove(directory.file("state"));
    refused("missing");
    EXPECT_TRUE(Store::exists(directory.path()));
    test::write_file(directory.file("state"), good);
    EXPECT_TRUE(directory.try_open());
}

TEST_F(StoreTest, AFullMapRefusesAndChangesNothing) {
    directory.options.map_bytes = 512ULL << 10;
    std::string expected;
    {
        const auto store = directory.open();
        ASSERT_EQ(result_of(*store, CreateFile{"small"}), 0);
        ASSERT_EQ(result_of(*store, CreateFile{"f"}), 0);
        int refused = 0;
        for (std::size_t bytes = 20000; refused < 3; bytes += 20000) {
            ASSERT_LT(bytes, 1UL << 20);
            const std::string before = checksum_of(*store);
            const Sequence appended = store->journal_status().appended;
            const auto batch = take(store->begin());
            const Applied applied =
                batch->apply(WriteFile{"f", std::string(bytes, 'x'), 0, false}, {});
            const auto committed =
                applied.broken ? Result<Sequence>(fail(applied.error)) : batch->commit();
            if (committed) continue;
            ++refused;
            EXPECT_EQ(committed.error().code, Errno::NoSpace);
            EXPECT_EQ(checksum_of(*store), before);
            EXPECT_EQ(store->journal_status().appended, appended);
            EXPECT_FALSE(store->failure());
        }
        // What fits still goes.
        EXPECT_EQ(result_of(*store, WriteFile{"small", "here", 0, false}), 4);
        EXPECT_EQ(result_of(*store, Delete{"f"}), 0);
        EXPECT_EQ(result_of(*store, CreateFile{"g"}), 0);
        expected = checksum_of(*store);
    }
    EXPECT_EQ(directory.findings(), "");
    EXPECT_EQ(checksum_of(*directory.open()), expected);
    directory.pretend_power_cut();
    EXPECT_EQ(checksum_of(*directory.open()), expected);
}

// --- Batches ---

TEST_F(StoreTest, ABatchIsSeenWholeAndOnlyAfterCommit) {
    const auto store = directory.open();
    {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch->apply(MakeDirectory{"d"}, {}).ok);
        ASSERT_TRUE(batch->apply(CreateFile{"d/f"}, {}).ok);
        EXPECT_TRUE(batch->view().resolve("d/f"));
        EXPECT_FALSE(exists_in(*store, "d"));
        const auto old_view = take(store->read());
        EXPECT_EQ(take(batch->commit()), Sequence(2));
        EXPECT_FALSE(old_view->resolve("d"));  // a view stays what it was
    }
    EXPECT_TRUE(exists_in(*store, "d/f"));
    {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch->apply(CreateFile{"dropped"}, {}).ok);
    }
    EXPECT_FALSE(exists_in(*store, "dropped"));
    EXPECT_EQ(store->journal_status().appended, Sequence(2));
    {
        const auto batch = take(store->begin());
        EXPECT_FALSE(batch->apply(CreateFile{"d"}, {}).ok);
        EXPECT_EQ(take(batch->commit()), Sequence(2));  // nothing changed, nothing is recorded
    }
    EXPECT_EQ(apply_alone(*store, CreateFile{"next"}).version, Version(4));
    EXPECT_EQ(store->journal_status().appended, Sequence(3));
}

TEST_F(StoreTest, SyncMakesDurableWhatWasAppended) {
    directory.options.durability = Durability::Durable;
    const auto store = directory.open();
    ASSERT_EQ(result_of(*store, CreateFile{"f"}), 0);
    EXPECT_LT(store->journal_status().synced, Sequence(1));
    take(store->sync(Sequence(1)));
    EXPECT_EQ(store->journal_status().synced, Sequence(1));
    take(store->sync(Sequence(1)));
}

TEST_F(StoreTest, WhereNobodyAsksForFlushesAFewPagesAtMostAreLeft) {
    const auto store = directory.open();
    const std::string content(directory.options.segment_bytes / 8, 'x');
    ASSERT_EQ(result_of(*store, CreateFile{"f"}), 0);
    EXPECT_EQ(store->journal_status().synced, Sequence(0));
    ASSERT_EQ(result_of(*store, WriteFile{"f", content, 0, false}), content.size());
    test::wait_for([&] { return store->journal_status().synced == Sequence(2); });
}

TEST_F(StoreTest, ChildrenGoOnBehindAnInode) {
    const auto store = directory.open();
    ASSERT_EQ(result_of(*store, MakeDirectory{"d"}), 0);
    for (int i = 0; i < 5; ++i) ASSERT_EQ(result_of(*store, CreateFile{"d/" + name(i)}), 0);
    ASSERT_EQ(result_of(*store, CreateFile{"outside"}), 0);
    const auto view = take(store->read());
    const auto names_behind = [&](std::uint64_t after, std::size_t count) {
        std::vector<std::string> names;
        take(view->children(InodeNumber(2), InodeNumber(after), [&](const ReadView::Child& child) {
            names.emplace_back(child.name);
            return names.size() < count;
        }));
        return names;
    };
    using Names = std::vector<std::string>;
    EXPECT_EQ(names_behind(0, 9), (Names{"f0", "f1", "f2", "f3", "f4"}));
    EXPECT_EQ(names_behind(4, 2), (Names{"f2", "f3"}));
    EXPECT_EQ(names_behind(7, 9), Names{});
    EXPECT_EQ(names_behind(UINT64_MAX, 9), Names{}) << "must not start anew";
}

// --- What this node keeps beside the replicated format ---

class LocalKnowledgeTest : public testing::Test {
protected:
    Version names_version(std::string_view path) const {
        const auto view = take(store->read());
        return take(view->names_version(take(view->resolve(path))));
    }
    void apply_with_note(const Operation& operation, const std::string& note) {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch
                        ->apply(operation, {NodeId(1), directory.now},
                                [&](const ReadView&, const Applied&) { return note; })
                        .ok);
        take(batch->commit());
    }
    std::vector<std::string> notes(std::uint32_t since = 0, std::size_t most = 100) const {
        std::vector<std::string> texts;
        for (const auto& note : take(store->past().notes(since, most))) texts.push_back(note.bytes);
        return texts;
    }

    test::StoreDirectory directory;
    std::unique_ptr<Store> store = directory.open();
};

TEST_F(LocalKnowledgeTest, NamesVersionFollowsTheNamesOfADirectoryAndNothingElse) {
    apply_alone(*store, MakeDirectory{"d"});
    apply_alone(*store, MakeDirectory{"e"});
    const Version root = names_version("");
    EXPECT_EQ(root, take(store->read())->head().version);
    apply_alone(*store, CreateFile{"d/f"});
    const Version created = names_version("d");
    EXPECT_EQ(created, take(store->read())->head().version);
    apply_alone(*store, WriteFile{"d/f", "text", 0, false});
    apply_alone(*store, SetMtime{"d/f", 5});
    apply_alone(*store, SetMtime{"d", 5});
    EXPECT_EQ(names_version("d"), created);
    EXPECT_EQ(names_version(""), root);
    apply_alone(*store, Rename{"d/f", "e/f"});
    const Version moved = take(store->read())->head().version;
    EXPECT_EQ(names_version("d"), moved);
    EXPECT_EQ(names_version("e"), moved);
    apply_alone(*store, Delete{"e/f"});
    EXPECT_EQ(names_version("e"), take(store->read())->head().version);
    EXPECT_EQ(names_version("d"), moved);
    EXPECT_FALSE(take(store->read())->names_version(InodeNumber(999)));
    apply_alone(*store, Delete{"e"});
    take(store->close());
    EXPECT_EQ(directory.findings(), "");
}

TEST_F(LocalKnowledgeTest, NamesVersionNeverGoesBackWhenTheTreeIsRebuilt) {
    apply_alone(*store, MakeDirectory{"d"});
    apply_alone(*store, CreateFile{"d/f"});
    const Version before = names_version("d");
    apply_alone(*store, CreateFile{"g"});
    take(store->past().write_snapshot());
    take(store->close());
    store.reset();
    directory.pretend_power_cut();
    store = directory.open();
    EXPECT_GE(names_version("d"), before);
    EXPECT_GE(names_version(""), before);
    take(store->close());
    EXPECT_EQ(directory.findings(), "");
}

TEST_F(LocalKnowledgeTest, WhatAKilledProcessHasNotFlushedIsFlushedAtTheStart) {
    store.reset();
    directory.options.durability = Durability::Durable;
    store = directory.open();
    apply_alone(*store, CreateFile{"a"});
    ASSERT_TRUE(store->needs_flush(store->journal_status().appended));
    store.reset();  // killed
    store = directory.open();
    EXPECT_FALSE(store->needs_flush(store->journal_status().appended));
}

TEST_F(LocalKnowledgeTest, NotesComeBackAfterEveryKindOfEnd) {
    apply_with_note(CreateFile{"a"}, "first");
    apply_alone(*store, CreateFile{"b"});
    directory.now += 100;
    apply_with_note(WriteFile{"a", "x", 0, false}, "second");
    EXPECT_EQ(notes(), (std::vector<std::string>{"first", "second"}));
    EXPECT_EQ(notes(0, 1), std::vector<std::string>{"second"});
    EXPECT_EQ(notes(directory.now), std::vector<std::string>{"second"});

    store.reset();  // killed
    store = directory.open();
    EXPECT_EQ(notes(), (std::vector<std::string>{"first", "second"}));

    take(store->past().write_snapshot());
    store.reset();
    directory.pretend_power_cut();
    store = directory.open();
    EXPECT_EQ(notes(), (std::vector<std::string>{"first", "second"}));
    EXPECT_EQ(content_of(*store, "a"), "x");
}

TEST_F(LocalKnowledgeTest, NotesOfManySegmentsStayInOrder) {
    std::vector<std::string> expected;
    for (int i = 0; i < 40; ++i) {
        apply_alone(*store, CreateFile{"f" + std::to_string(i)});
        apply_with_note(WriteFile{"f" + std::to_string(i), std::string(8000, 'x'), 0, false},
                        std::to_string(i));
        expected.push_back(std::to_string(i));
    }
    ASSERT_GT(store->journal_status().segments, 3U);
    EXPECT_EQ(notes(), expected);
    expected.erase(expected.begin(), expected.begin() + 30);
    EXPECT_EQ(notes(0, 10), expected);
}

TEST_F(LocalKnowledgeTest, ARefusedChangeIsNotAnnotated) {
    const auto batch = take(store->begin());
    bool asked = false;
    const Applied applied =
        batch->apply(Delete{"missing"}, {NodeId(1), 1}, [&](const ReadView&, const Applied&) {
            asked = true;
            return std::string("note");
        });
    EXPECT_FALSE(applied.ok);
    EXPECT_FALSE(asked);
}

/// What a callback throws undoes its batch, with all that lives beside the tree.
TEST_F(LocalKnowledgeTest, AnExceptionUndoesTheBatch) {
    for (const char* path : {"nodes", "nodes/n", "nodes/n/lxc"}) {
        apply_alone(*store, MakeDirectory{path});
    }
    const auto before = test::checksum_of(*store);
    {
        const auto batch = take(store->begin());
        EXPECT_TRUE(batch->apply(CreateFile{"nodes/n/lxc/100.conf"}, {NodeId(1), 1}).ok);
        const Applied applied = batch->apply(CreateFile{"f"}, {NodeId(1), 1},
                                             [](const ReadView&, const Applied&) -> std::string {
                                                 throw std::runtime_error("thrown by a test");
                                             });
        EXPECT_TRUE(applied.broken);
        EXPECT_EQ(applied.error, Errno::InputOutput);
    }
    EXPECT_EQ(test::checksum_of(*store), before);
    EXPECT_TRUE(store->guests().list().guests.empty());
    EXPECT_TRUE(apply_alone(*store, CreateFile{"nodes/n/lxc/100.conf"}).ok);
    store.reset();
    EXPECT_EQ(directory.findings(), "");
}

}  // namespace
}  // namespace cfsgate::store
