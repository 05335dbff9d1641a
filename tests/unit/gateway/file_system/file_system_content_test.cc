// SPDX-License-Identifier: Apache-2.0
// Content: writes, limits, files that were removed while they are open, and flushes.
#include <atomic>
#include <future>
#include <string>
#include <thread>

#include "gateway/file_system/file_system.h"
#include "tests/unit/gateway/file_system/file_system_fixture.h"

namespace cfsgate::gateway {
namespace {

using test::take;

// --- Content and limits ---

TEST_F(FileSystemTest, OffsetsAndSizesEndAtOneMebibyte) {
    auto created = take(create(kRootId, "f"));
    OpenFile& file = *created.file;
    for (const std::uint64_t offset :
         {std::uint64_t{1} << 20, std::uint64_t{1} << 32, (std::uint64_t{1} << 32) + 1,
          std::uint64_t{1} << 63, UINT64_MAX}) {
        EXPECT_EQ(code_of(write(file, offset, "x")), Errno::FileTooBig) << offset;
        if (offset > 1 << 20) {
            EXPECT_EQ(code_of(truncate(file.id(), offset)), Errno::FileTooBig) << offset;
        }
    }
    const std::string mebibyte(1 << 20, 'm');
    EXPECT_EQ(code_of(write(file, 1, mebibyte)), Errno::FileTooBig);
    EXPECT_EQ(code_of(write(file, 0, mebibyte + "x")), Errno::FileTooBig);
    EXPECT_EQ(take(files->attributes(file.id())).size, 0U);
    EXPECT_EQ(take(write(file, 0, mebibyte)), 1U << 20);
    EXPECT_EQ(code_of(write(file, 0, "x", {false, true})), Errno::FileTooBig);
    EXPECT_EQ(take(truncate(file.id(), 1 << 20)).size, 1U << 20);
    EXPECT_EQ(take(files->read(file, (1 << 20) - 1, 10)), "m");
    EXPECT_EQ(take(files->read(file, 1 << 20, 10)), "");
    EXPECT_EQ(take(files->read(file, UINT64_MAX, 10)), "");
}

TEST_F(FileSystemTest, TruncateNeverLeavesALengthWithoutBytes) {
    const FileId f = make_file(kRootId, "f");
    EXPECT_EQ(take(truncate(f, 100)).size, 100U);
    EXPECT_FALSE(test::inode_of(*store, "f").unbacked);
    EXPECT_EQ(content(f), std::string(100, '\0'));
    EXPECT_EQ(take(truncate(f, 3)).size, 3U);
    EXPECT_EQ(take(truncate(f, 0)).size, 0U);
    EXPECT_EQ(code_of(truncate(FileId(99), 0)), Errno::StaleHandle);
}

TEST_F(FileSystemTest, AnOverwriteIsOneChange) {
    auto created = take(create(kRootId, "f"));
    take(write(*created.file, 0, "old and long"));
    const Version before = take(files->attributes(created.entry->id)).version;
    EXPECT_EQ(take(write(*created.file, 0, "new", {true, false})), 3U);
    EXPECT_EQ(content(created.entry->id), "new");
    EXPECT_EQ(take(files->attributes(created.entry->id)).version.value(), before.value() + 1);
}

TEST_F(FileSystemTest, TheTreeHoldsWhatItMay) {
    options.tree_bytes_max = 10000;
    options.entries_max = 4;
    start();
    auto f = take(create(kRootId, "f"));
    auto g = take(create(kRootId, "g"));
    EXPECT_EQ(code_of(create(kRootId, "h")), kOk);
    EXPECT_EQ(code_of(create(kRootId, "i")), Errno::NoSpace);
    EXPECT_EQ(code_of(mkdir(kRootId, "i")), Errno::NoSpace);
    EXPECT_EQ(files->statfs().files_free, 0U);
    take(unlink(kRootId, "h"));
    EXPECT_EQ(code_of(mkdir(kRootId, "i")), kOk);

    EXPECT_EQ(take(write(*f.file, 0, std::string(6000, 'x'))), 6000U);
    EXPECT_EQ(code_of(write(*g.file, 0, std::string(4001, 'x'))), Errno::NoSpace);
    EXPECT_EQ(code_of(truncate(g.entry->id, 4001)), Errno::NoSpace);
    EXPECT_EQ(take(write(*g.file, 0, std::string(4000, 'x'))), 4000U);
    EXPECT_EQ(code_of(write(*g.file, 4000, "x")), Errno::NoSpace);
    EXPECT_EQ(code_of(write(*f.file, 0, "", {false, true})), kOk);
    EXPECT_EQ(take(write(*f.file, 0, std::string(6000, 'y'))), 6000U) << "no byte more";
    EXPECT_EQ(take(truncate(f.entry->id, 0)).size, 0U) << "full trees can shrink";
    EXPECT_EQ(code_of(write(*g.file, 4000, "x")), kOk);
}

TEST_F(FileSystemTest, HaHasABoundedReserveHoweverFullTheTreeIs) {
    const FileId locks = make_directory(make_directory(kRootId, "priv"), "lock");
    const FileId node = make_directory(make_directory(kRootId, "nodes"), "n1");
    const FileId ha = make_directory(kRootId, "ha");
    const std::string mebibyte(1 << 20, 'x');
    for (int i = 0; i < 9; ++i) make_file(node, "copy" + std::to_string(i), mebibyte);
    options.tree_bytes_max = options.entries_max = 1;
    start();
    EXPECT_EQ(code_of(create(ha, "resources.cfg.tmp.1")), Errno::NoSpace);
    EXPECT_EQ(code_of(create(node, "lrm_status.bak")), Errno::NoSpace);
    make_file(ha, "manager_status.tmp.1", mebibyte);
    make_file(ha, "crm_commands", mebibyte);
    for (int i = 0; i < 6; ++i) make_file(node, "lrm_status.tmp." + std::to_string(i), mebibyte);
    EXPECT_EQ(code_of(truncate(make_file(node, "lrm_status"), 1)), Errno::NoSpace);

    for (int i = 9; i < 1023; ++i)
        test::apply_alone(*store, MakeDirectory{"priv/lock/" + std::to_string(i)});
    EXPECT_EQ(code_of(mkdir(locks, "ha_manager_lock")), kOk);
    EXPECT_EQ(code_of(mkdir(locks, "one_too_many")), Errno::NoSpace);
}

TEST_F(FileSystemTest, Statistics) {
    make_file(kRootId, "f", std::string(5000, 'x'));
    const FileSystemStatistics statistics = files->statfs();
    EXPECT_EQ(statistics.block_bytes, 4096U);
    EXPECT_EQ(statistics.blocks, 32768U);
    EXPECT_EQ(statistics.blocks_free, 32766U);
    EXPECT_EQ(statistics.files, 262144U);
    EXPECT_EQ(statistics.files_free, 262142U);
    EXPECT_EQ(statistics.name_bytes_max, 255U);
}

TEST_F(FileSystemTest, TheOpenedContentIsKeptWhereItIsSmallEnough) {
    const auto created = take(create(kRootId, "f"));
    const auto put = [&](const std::string& data) {
        WriteMode mode;
        mode.truncate = true;
        return wait_for<std::uint32_t>(
            [&](auto done) { files->write(*created.file, 0, data, mode, done); });
    };
    take(put("before"));
    OpenMode mode;
    mode.read = true;
    const auto without = take(files->open(who, created.entry->id, mode));
    mode.keep_bytes_max = 5;
    const auto too_large = take(files->open(who, created.entry->id, mode));
    mode.keep_bytes_max = 6;
    const auto kept = take(files->open(who, created.entry->id, mode));
    take(put("afterwards"));
    EXPECT_EQ(without->as_opened(), std::nullopt);
    EXPECT_EQ(too_large->as_opened(), std::nullopt);
    EXPECT_EQ(kept->as_opened(), "before");
    EXPECT_EQ(take(files->read(*kept, 0, 20)), "afterwards");
}

// --- Removed and open ---

TEST_F(FileSystemTest, ARemovedFileLivesInItsHandles) {
    auto created = take(create(kRootId, "f"));
    OpenFile& file = *created.file;
    take(write(file, 0, "content"));
    make_file(kRootId, "g", "other");
    take(rename(kRootId, "g", kRootId, "f"));
    EXPECT_EQ(take(files->read(file, 0, 100)), "content");
    EXPECT_EQ(take(files->attributes(file.id())).nlink, 0U);
    EXPECT_EQ(take(write(file, 7, "+")), 1U);
    EXPECT_EQ(take(write(file, 0, "!", {false, true})), 1U);
    EXPECT_EQ(take(files->read(file, 0, 100)), "content+!");
    EXPECT_EQ(take(truncate(file, 2)).size, 2U);
    EXPECT_EQ(code_of(set_mtime(file.id(), 1)), kOk);
    EXPECT_EQ(take(truncate(file.id(), 1)).size, 1U) << "by its number, while it is open";
    EXPECT_EQ(content(id_of("f")), "other");
    EXPECT_EQ(files->counters().pinned, 1U);
    EXPECT_EQ(files->counters().pinned_bytes, 1U);
    const FileId id = file.id();
    created.file.reset();
    EXPECT_EQ(code_of(files->open(root, id, {true, false})), Errno::StaleHandle);
    EXPECT_EQ(files->counters().open, 0U);
}

TEST_F(FileSystemTest, ARenamedFileIsStillTheSame) {
    auto created = take(create(kRootId, "f"));
    take(rename(kRootId, "f", make_directory(kRootId, "d"), "g"));
    take(write(*created.file, 0, "content"));
    EXPECT_EQ(content(id_of("d/g")), "content");
}

TEST_F(FileSystemTest, OpenFilesWhileRemovingInThreads) {
    std::atomic<bool> stop{false};
    std::thread reader([&] {
        while (!stop) {
            const auto found = files->lookup(root, kRootId, "f");
            if (!found) continue;
            const auto file = files->open(root, found->id, {true, false});
            if (!file) {
                EXPECT_EQ(file.error().code, Errno::StaleHandle);
                continue;
            }
            for (int i = 0; i < 3; ++i) {
                const auto text = files->read(**file, 0, 100);
                ASSERT_TRUE(text);
                EXPECT_EQ(*text, "content");
            }
        }
    });
    for (int i = 0; i < 100; ++i) {
        make_file(kRootId, "new", "content");
        take(rename(kRootId, "new", kRootId, "f"));
        if (i % 3 == 0) take(unlink(kRootId, "f"));
    }
    stop = true;
    reader.join();
    EXPECT_EQ(files->counters().open, 0U);
    EXPECT_LE(files->counters().pinned, 1024U) << "only the latest stay";
}

TEST_F(FileSystemTest, AFileRemovedAMomentAgoOpensForOneWhoJustLookedItUp) {
    const FileId f = make_file(kRootId, "f", "content");
    const FileId d = make_directory(kRootId, "d");
    take(unlink(kRootId, "f"));
    take(rmdir(kRootId, "d"));
    OpenMode mode{true, false};
    EXPECT_EQ(code_of(files->open(root, f, mode)), Errno::StaleHandle);
    mode.even_removed = true;
    EXPECT_EQ(code_of(files->open(other, f, mode)), Errno::NoAccess);
    EXPECT_EQ(code_of(files->open(root, d, mode)), Errno::StaleHandle);
    EXPECT_EQ(take(files->read(*take(files->open(root, f, mode)), 0, 100)), "content");
}

// --- Flushes ---

TEST_F(FileSystemTest, OnlyTheFirstWriteBeginsAFlush) {
    const FileId f = make_file(kRootId, "f", "text");
    start_with_fake();
    for (int open = 0; open < 2; ++open) {
        fake.submissions.clear();
        const auto file = take(files->open(root, f, kReadWrite));
        for (int i = 0; i < 3; ++i) files->write(*file, 0, "x", {}, [](auto) {});
        ASSERT_EQ(fake.submissions.size(), 3U);
        EXPECT_EQ(fake.submissions[0].need, replication::Need::Flushing);
        EXPECT_EQ(fake.submissions[1].need, replication::Need::Applied);
        EXPECT_EQ(fake.submissions[2].need, replication::Need::Applied);
    }
    fake.submissions.clear();
    NewAttributes empty;
    empty.size = 0;
    files->set_attributes(order_with([](const auto&) {}), f, empty);
    EXPECT_EQ(fake.submissions.at(0).need, replication::Need::Durable);
}

TEST_F(FileSystemTest, ATemporaryFileWaitsForItsRename) {
    const FileId temporary = make_file(kRootId, "f.tmp.123", "text");
    const FileId lasting = make_file(kRootId, "f.tmp", "text");
    start_with_fake();
    const auto close = [&](FileId id) {
        const auto file = take(files->open(root, id, kReadWrite));
        files->write(*file, 0, "x", {}, [](auto) {});
        files->write(*file, 1, "y", {}, [](auto) {});
        for (std::size_t i = 1; i <= 2; ++i) {
            replication::Outcome written;
            written.sequence = Sequence(100);
            fake.completions.at(fake.completions.size() - i)(written);
        }
        // An unanswered call expires when the fixture is destroyed.
        const auto closed = std::make_shared<bool>(false);
        const auto done = [closed](const Status&) { *closed = true; };
        files->fsync(*file, done, SyncCall::Close);
        EXPECT_EQ(*closed, fake.syncs.empty());
        files->fsync(*file, [](const Status&) {});
        return *closed;
    };
    EXPECT_TRUE(close(temporary));
    EXPECT_EQ(fake.syncs.size(), 1U) << "fsync() waits as always";
    EXPECT_EQ(fake.submissions.at(0).need, replication::Need::Soon);
    EXPECT_EQ(fake.submissions.at(1).need, replication::Need::Soon);
    EXPECT_FALSE(close(lasting));
    fake.submissions.clear();
    files->create(order_with([](const auto&) {}), kRootId, "g.tmp.123", {.open = kReadWrite});
    EXPECT_EQ(fake.submissions.at(0).need, replication::Need::Soon);
}

TEST_F(FileSystemTest, WhereNoCloseIsHeardOfEachWriteIsFlushedAfterTheRename) {
    start_durable();
    OpenMode silent = kReadWrite;
    silent.silent_close = true;
    const auto created = take(create(kRootId, "f.tmp.123", true, silent));
    const auto is_flushed_when_answered = [&] {
        std::promise<bool> answer;
        files->write(*created.file, 0, "x", {}, [&](const Result<std::uint32_t>& written) {
            EXPECT_TRUE(written.has_value());
            answer.set_value(!store->needs_flush(store->journal_status().appended));
        });
        return answer.get_future().get();
    };
    EXPECT_FALSE(is_flushed_when_answered());
    take(rename(kRootId, "f.tmp.123", kRootId, "f"));
    EXPECT_TRUE(is_flushed_when_answered());
    EXPECT_TRUE(is_flushed_when_answered());
}

TEST_F(FileSystemTest, AnFsyncIsForAllThatWasWrittenToTheFile) {
    start_durable();
    const auto writer = take(create(kRootId, "f")).file;
    take(write(*writer, 0, "x"));
    take(write(*writer, 1, "y"));  // the first one begins a flush
    ASSERT_TRUE(store->needs_flush(store->journal_status().appended));
    const auto second = take(files->open(root, writer->id(), kReadWrite));
    const auto sync_second = [&] {
        take(wait_for<void>([&](auto done) { files->fsync(*second, done); }));
        return !store->needs_flush(store->journal_status().appended);
    };
    EXPECT_TRUE(sync_second());
    take(write(*second, 0, "a"));
    EXPECT_TRUE(sync_second());
    take(write(*writer, 1, "b"));
    EXPECT_TRUE(sync_second());
}

TEST_F(FileSystemTest, LocksNeedNoFlush) {
    const FileId locks = make_directory(make_directory(kRootId, "priv"), "lock");
    const FileId lock = make_directory(locks, "held");
    make_file(locks, "file", "no lock");
    start_with_fake();
    const auto nobody = [&] { return order_with([](const auto&) {}); };
    NewAttributes now;
    now.mtime_is_now = true;
    files->make_directory(nobody(), locks, "new");
    files->set_attributes(nobody(), lock, now);
    files->remove(nobody(), locks, "held", FileKind::Directory);
    ASSERT_EQ(fake.submissions.size(), 3U);
    for (const auto& one : fake.submissions) EXPECT_EQ(one.need, replication::Need::Agreed);
    // Neither files beside them nor directories elsewhere are locks, and a server's reply is a promise.
    fake.submissions.clear();
    files->remove(nobody(), locks, "file", FileKind::File);
    files->make_directory(nobody(), kRootId, "new");
    files->make_directory({root, {}, [](const auto&) {}}, locks, "by-nfs");
    ASSERT_EQ(fake.submissions.size(), 3U);
    for (const auto& one : fake.submissions) EXPECT_EQ(one.need, replication::Need::Durable);
}

TEST_F(FileSystemTest, FsyncWaitsForWhatWasWritten) {
    files.reset();
    sequencer.reset();
    store.reset();
    directory.options.durability = store::Durability::Durable;
    store = directory.open();
    start();
    auto created = take(create(kRootId, "f"));
    take(write(*created.file, 0, "x"));
    take(write(*created.file, 0, "y"));  // the first one has begun a flush
    const Sequence appended = store->journal_status().appended;
    EXPECT_LT(store->journal_status().synced, appended);
    take(wait_for<void>([&](auto done) { files->fsync(*created.file, done); }));
    EXPECT_GE(store->journal_status().synced, appended);
    // Changes without a handle are durable when answered.
    make_directory(kRootId, "d");
    EXPECT_EQ(store->journal_status().synced, store->journal_status().appended);
}

}  // namespace
}  // namespace cfsgate::gateway
