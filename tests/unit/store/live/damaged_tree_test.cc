// SPDX-License-Identifier: Apache-2.0
// Files that are damaged while they are in use.
#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>

#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "store/lmdb/environment.h"
#include "store/tree/tables.h"
#include "tests/support/wait_for.h"
#include "tests/unit/store/live/recovery_fixture.h"

namespace cfsgate::store {
namespace {

using test::checksum_of;
using test::exists_in;
using test::flush_error;
using test::result_of;
using test::take;
using test::wait_for;

/// All that was logged.
class Messages : public spdlog::sinks::base_sink<std::mutex> {
public:
    bool has(std::string_view text) {
        const std::lock_guard lock(mutex_);
        return all_.find(text) != std::string::npos;
    }

private:
    void sink_it_(const spdlog::details::log_msg& message) override {
        all_.append(message.payload.data(), message.payload.size());
    }
    void flush_() override {}

    std::string all_;
};

/// A record is not what was written.
class DamagedTreeTest : public RecoveryTest {
protected:
    DamagedTreeTest() {
        EXPECT_EQ(result_of(*store, WriteFile{"before", "content", 0, false}), 7);
        expected = checksum_of(*store);
        store.reset();
        {
            const auto environment = take(
                lmdb::Environment::open({directory.file("tree.mdb"), directory.options.map_bytes}));
            const auto txn = take(lmdb::Transaction::write(*environment));
            take(txn->put(lmdb::Table::Inode, inode_key(InodeNumber(2)), "damaged"));
            take(txn->commit());
        }
        directory.keep_tree();
        store = directory.open();
        EXPECT_EQ(store->start_kind(), StartKind::Resumed);
    }

    void expect_mended() {
        EXPECT_TRUE(store->failure());
        EXPECT_EQ(store->begin().error().code, Errno::ReadOnly);
        EXPECT_FALSE(store->index()) << "others must not hear of a damaged tree";
        EXPECT_FALSE(store->past().write_snapshot());
        take(store->try_recover());
        EXPECT_FALSE(store->failure());
        EXPECT_EQ(checksum_of(*store), expected);
        EXPECT_EQ(test::content_of(*store, "before"), "content");
        EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
        expect_tree_over_restarts();
    }

    std::string expected;
};

TEST_F(DamagedTreeTest, IsMendedWhenAChangeHasMetIt) {
    {
        const auto batch = take(store->begin());
        const Applied applied = batch->apply(WriteFile{"before", "x", 0, false}, {});
        EXPECT_TRUE(applied.broken);
        EXPECT_EQ(applied.error, Errno::Corrupt);
    }
    expect_mended();
}

TEST_F(DamagedTreeTest, IsMendedWhenAReaderHasMetItWhoStaysAsHeIs) {
    const auto view = take(store->read());
    EXPECT_EQ(view->inode(InodeNumber(2)).error().code, Errno::Corrupt);
    wait_for([&] { return store->failure().has_value(); });
    expect_mended();
    EXPECT_EQ(view->inode(InodeNumber(2)).error().code, Errno::Corrupt);
    EXPECT_FALSE(store->failure());
}

TEST_F(DamagedTreeTest, IsMendedWhereOnlySomebodyElseHasFoundIt) {
    store->condemn_tree("its parts do not fit together");
    expect_mended();
}

TEST_F(DamagedTreeTest, IsMendedByItself) {
    store->recover_by_itself();
    EXPECT_FALSE(take(store->read())->inode(InodeNumber(2)));
    wait_for([&] {
        const auto checksum = store->tree_checksum();
        return checksum && to_hex(*checksum) == expected && !store->failure();
    });
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
}

TEST_F(DamagedTreeTest, IsMendedByACleanStop) {
    EXPECT_FALSE(take(store->read())->inode(InodeNumber(2)));
    take(store->close());
    store.reset();
    store = directory.open();
    EXPECT_EQ(store->start_kind(), StartKind::Clean);
    EXPECT_EQ(checksum_of(*store), expected);
}

/// Nothing is guessed; the next start finds all that a start can.
TEST_F(DamagedTreeTest, StaysOutOfServiceWhereTheJournalIsDamagedToo) {
    const std::string segment = directory.file(directory.files("journal.").back());
    const std::string whole = test::read_file(segment);
    std::string bytes = whole;
    bytes[bytes.find("before")] ^= 1;
    test::write_file(segment, bytes);
    store->condemn_tree("a test says so");
    EXPECT_EQ(store->try_recover().error().code, Errno::Corrupt);
    EXPECT_TRUE(store->failure());
    EXPECT_EQ(store->begin().error().code, Errno::ReadOnly);
    test::write_file(segment, whole);
    expect_mended();
}

TEST_F(RecoveryTest, AnEntryOfAnEarlierTreeIsNoDamage) {
    store.reset();
    const auto messages = std::make_shared<Messages>();
    store =
        directory.open(std::make_shared<Log>(std::make_shared<spdlog::logger>("store", messages)));
    Inode earlier = test::inode_of(*store, "before");
    earlier.size = 3;
    EXPECT_EQ(take(store->read())->content(earlier).error().code, Errno::Corrupt);
    wait_for([&] { return messages->has("integrity check passed"); });
    EXPECT_FALSE(store->failure());
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
}

TEST_F(RecoveryTest, PagesThatDidNotReachTheDiskAreNoticedByTheNextChange) {
    const std::string expected = checksum_of(*store);
    lose_pages_of("tree.mdb");
    EXPECT_EQ(store->begin().error().code, Errno::InputOutput);
    EXPECT_TRUE(store->failure());
    EXPECT_TRUE(exists_in(*store, "before")) << "reads go on";
    take(store->try_recover());
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_EQ(result_of(*store, CreateFile{"after"}), 0);
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, PagesThatDidNotReachTheDiskAreNoticedByACleanStop) {
    const std::string expected = checksum_of(*store);
    lose_pages_of("tree.mdb");
    take(store->close());
    store.reset();
    store = directory.open();
    EXPECT_EQ(store->start_kind(), StartKind::Clean);
    EXPECT_EQ(checksum_of(*store), expected);
}

/// Also none that takes the place of a good one, which may be all that is left of the tree.
TEST_F(RecoveryTest, NoSnapshotIsMadeOfATreeThatHasLostPages) {
    take(store->past().write_snapshot());
    const auto good = directory.files("snapshot.");
    const std::string bytes = test::read_file(directory.file(good.back()));
    lose_pages_of("tree.mdb");
    EXPECT_FALSE(store->past().write_snapshot());
    EXPECT_FALSE(store->past().create_snapshot("mine"));
    EXPECT_EQ(directory.files("snapshot."), good);
    EXPECT_EQ(test::read_file(directory.file(good.back())), bytes);
    EXPECT_TRUE(directory.files("named.").empty());
    take(store->try_recover());
    take(store->past().create_snapshot("mine"));
    expect_tree_over_restarts();
}

// --- Other files that the disk cannot read ---

TEST_F(RecoveryTest, AnOldSegmentThatTheDiskCannotReadStopsNoSnapshot) {
    write_bytes(100000);
    make_unreadable(directory.files("journal.").front(), 0);
    take(store->past().write_snapshot());
    fail_a_flush();
    flush_error = 0;
    take(store->try_recover());
    test::mend_disk();
    expect_tree_over_restarts();
}

TEST_F(RecoveryTest, ASnapshotThatTheDiskCannotReadStopsNoRetention) {
    store.reset();
    directory.options.journal_keep_bytes = 0;
    store = directory.open();
    const auto write_snapshot = [&] {
        write_bytes(100000);
        return take(store->past().write_snapshot());
    };
    write_snapshot();
    const std::string second = write_snapshot();
    make_unreadable(second, 0);
    write_snapshot();  // now the past would begin with the second
    EXPECT_TRUE(std::filesystem::exists(directory.file("damaged." + second)));
    const std::size_t segments = directory.files("journal.").size();
    write_snapshot();
    EXPECT_EQ(directory.files("snapshot.").size(), 2U);
    EXPECT_LT(directory.files("journal.").size(), segments);
}

TEST_F(RecoveryTest, ASnapshotThatTheDiskCannotReadIsNotNeeded) {
    const std::string expected = checksum_of(*store);
    const std::string snapshot = take(store->past().write_snapshot());
    make_unreadable(snapshot, 0);
    store->condemn_tree("a test says so");
    take(store->try_recover());
    EXPECT_EQ(checksum_of(*store), expected);

    const std::string newest = directory.files("snapshot.").back();
    store.reset();
    directory.pretend_power_cut();
    make_unreadable(newest, 0);
    store = directory.open();
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_TRUE(std::filesystem::exists(directory.file("damaged." + newest)));
}

}  // namespace
}  // namespace cfsgate::store
