// SPDX-License-Identifier: Apache-2.0
// What a start does with files that are missing, cut or altered: it serves everything, or it is refused
// and leaves every file as it was. And what a repair says of the same files.
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <future>
#include <map>
#include <utility>

#include <gtest/gtest.h>

#include "store/files/snapshot.h"
#include "store/live/create.h"
#include "store/live/live_state.h"
#include "store/rescue/salvage.h"
#include "tests/support/filled_store.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {
namespace {

using test::checksum_of;
using test::exists_in;
using test::result_of;
using test::take;

/// What happens while this thread waits for its next fsync().
thread_local std::function<void()> during_next_fsync;

using Files = std::map<std::string, std::string>;

/// How the store was left.
enum class End { Clean, Killed, PowerCut };
constexpr End kEnds[] = {End::Clean, End::Killed, End::PowerCut};

/// A store with everything that one can have: several segments, snapshots of all kinds.
class StartTest : public testing::Test {
protected:
    StartTest() {
        directory.options.boot_id = system_boot_id;
        directory.options.durability = Durability::Durable;
        directory.options.segment_bytes = 8192;
        auto store = directory.open();
        EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
        write(*store, 0, 8);
        take(store->past().write_snapshot());
        write(*store, 8, 16);
        take(store->past().write_snapshot());
        take(store->past().create_snapshot("named"));
        write(*store, 16, 20);
        expected = checksum_of(*store);
        left[End::Killed] = files();
        take(store->close());
        store.reset();
        left[End::Clean] = files();
        restore(left[End::Killed]);
        change_state([](StateFile& state) { state.boot_id = "an earlier boot"; });
        left[End::PowerCut] = files();
        // Some pages of the tree had not reached the disk.
        std::string& tree = left[End::PowerCut]["tree.mdb"];
        std::fill(tree.begin() + 4096, tree.end(), '\xa5');
        // Made in the background, at any time.
        for (auto& [end, found] : left) {
            std::erase_if(found, [](const auto& file) { return file.first.starts_with("spare."); });
        }
        restore(left[End::Clean]);
    }

    static void write(Store& store, int first, int end) {
        for (int i = first; i < end; ++i) {
            const std::string content = std::to_string(i) + std::string(1500, 'x');
            EXPECT_GT(result_of(store, WriteFile{"f", content, 0, true}), 0);
            take(store.sync(store.journal_status().appended));
        }
    }
    void change_state(const std::function<void(StateFile&)>& change) const {
        StateFile state = take(read_state_file(directory.path()));
        change(state);
        take(write_state_file(directory.path(), state));
    }

    /// Without the table of LMDB's readers, which holds nothing.
    Files files() const {
        Files found;
        for (const std::string& name : directory.files("")) {
            if (name == "tree.mdb-lock") continue;
            const bool file = std::filesystem::is_regular_file(directory.file(name));
            found[name] = file ? test::read_file(directory.file(name)) : "(a folder)";
        }
        return found;
    }
    void restore(const Files& wanted) const {
        for (const std::string& name : directory.files("")) {
            std::filesystem::remove_all(directory.file(name));
        }
        for (const auto& [name, bytes] : wanted) test::write_file(directory.file(name), bytes);
    }

    /// Starts again and again, as systemd does, on what is in the directory.
    void expect_all_or_nothing() {
        const Files before = files();
        const auto found = salvage(directory.path());
        ASSERT_EQ(files(), before) << "salvage changes nothing";
        const bool all = found && cfsgate::to_hex(found->tree.checksum()) == expected;
        EXPECT_TRUE(all || !found || found->loses_something())
            << "a repair would lose something, and does not say so";
        for (int attempt = 0; attempt < 3; ++attempt) {
            const auto store = directory.try_open();
            if (store) {
                ++served;
                EXPECT_EQ(checksum_of(**store), expected) << "less is served, and nobody says so";
                return;
            }
            ASSERT_EQ(files(), before)
                << "start " << attempt << " was refused: " << store.error().detail;
        }
        ++refused;
    }

    test::StoreDirectory directory;
    std::string expected;
    std::map<End, Files> left;
    int refused = 0;
    int served = 0;
};

TEST_F(StartTest, WithAFileMissingCutOrAlteredItServesAllOrChangesNothing) {
    const std::map<std::string, std::function<std::string(std::string)>> damages{
        {"empty", [](const std::string&) { return std::string(); }},
        {"cut", [](const std::string& bytes) { return bytes.substr(0, bytes.size() / 2); }},
        {"altered",
         [](std::string bytes) {
             // In a journal: in the first record.
             bytes[std::min<std::size_t>(bytes.size() / 2, 100)] ^= 4;
             return bytes;
         }},
    };
    for (const End end : kEnds) {
        for (const auto& [name, bytes] : left[end]) {
            SCOPED_TRACE(name + " after end " + std::to_string(static_cast<int>(end)));
            Files damaged = left[end];
            damaged.erase(name);
            restore(damaged);
            expect_all_or_nothing();
            for (const auto& [how, damage] : damages) {
                SCOPED_TRACE(how);
                // While the machine runs its page cache is trusted.
                if (end == End::Killed && name == "tree.mdb" && how == "altered") continue;
                damaged[name] = damage(bytes);
                restore(damaged);
                expect_all_or_nothing();
            }
        }
    }
    EXPECT_GT(served, 50);
    EXPECT_GT(refused, 10);
}

TEST_F(StartTest, WithTwoFilesMissingItServesAllOrChangesNothing) {
    for (const End end : kEnds) {
        const Files& whole = left[end];
        for (auto one = whole.begin(); one != whole.end(); ++one) {
            for (auto other = std::next(one); other != whole.end(); ++other) {
                SCOPED_TRACE(one->first + " and " + other->first + " after end " +
                             std::to_string(static_cast<int>(end)));
                Files damaged = whole;
                damaged.erase(one->first);
                damaged.erase(other->first);
                restore(damaged);
                expect_all_or_nothing();
            }
        }
    }
}

TEST_F(StartTest, ATreeAtASnapshotDoesNotHideTheLossOfTheLastSegment) {
    restore({});
    directory.options.checkpoint_after = {};
    auto store = directory.open();
    EXPECT_EQ(result_of(*store, CreateFile{"f"}), 0);
    write(*store, 0, 16);
    take(store->past().write_snapshot());
    const std::string at_snapshot = files().at("tree.mdb");
    write(*store, 16, 20);
    expected = checksum_of(*store);
    Files damaged = files();
    store.reset();

    damaged["tree.mdb"] = at_snapshot;
    ASSERT_EQ(damaged.erase("journal.000000000004") + damaged.erase("state"), 2U);
    std::erase_if(damaged, [](const auto& file) { return file.first.starts_with("spare."); });
    restore(damaged);
    expect_all_or_nothing();
    EXPECT_EQ(refused, 1);
}

TEST_F(StartTest, AnyFileOfAStoreCountsAsOne) {
    const std::vector<Entry> nothing;
    for (const auto& [name, bytes] : left[End::Clean]) {
        SCOPED_TRACE(name);
        restore({{name, bytes}});
        EXPECT_TRUE(Store::exists(directory.path()));
        const auto made = test::create_filled_store(directory.options, TreeHead{}, nothing);
        ASSERT_FALSE(made);
        EXPECT_EQ(made.error().code, Errno::Exists);
        EXPECT_FALSE(directory.try_open());
        EXPECT_EQ(files(), (Files{{name, bytes}}));
    }
    restore({{"spare.journal", std::string(8192, '\0')}, {"config.db", "not ours"}});
    EXPECT_FALSE(Store::exists(directory.path()));
}

/// The state file is small, and a start of an earlier version made a new one where it was missing.
TEST_F(StartTest, TheStoreIsTheOneThatMostFilesBelongTo) {
    for (const auto word : {StateFile::Word::InUse, StateFile::Word::Filling}) {
        restore(left[End::Clean]);
        std::filesystem::remove(directory.file("tree.mdb"));
        StateFile state;
        state.ids = {77, 78};
        state.word = word;
        state.boot_id = system_boot_id();
        take(write_state_file(directory.path(), state));
        expect_all_or_nothing();
        EXPECT_EQ(refused, 1);
        refused = 0;
        const Salvage found = take(salvage(directory.path()));
        EXPECT_EQ(cfsgate::to_hex(found.tree.checksum()), expected);
        EXPECT_EQ(found.damage.front().where, "state");
    }
}

TEST_F(StartTest, AnotherStoresSnapshotIsNotTaken) {
    test::StoreDirectory other;
    other.open();
    {
        const auto store = other.open();
        EXPECT_EQ(result_of(*store, CreateFile{"of another store"}), 0);
        take(store->past().write_snapshot());
    }
    const std::string foreign = snapshot_name(Sequence(15));
    restore(left[End::PowerCut]);
    ASSERT_GT(foreign, directory.files("snapshot.").front());
    ASSERT_LT(directory.files("snapshot.").back(), snapshot_name(Sequence(20)));
    // As the newest one.
    const std::string newest = snapshot_name(Sequence(20));
    std::filesystem::copy_file(other.file(other.files("snapshot.").back()), directory.file(newest));
    const auto store = directory.open();
    EXPECT_EQ(checksum_of(*store), expected);
    EXPECT_FALSE(exists_in(*store, "of another store"));
    // Nor does it count as one of those that are kept.
    EXPECT_TRUE(std::filesystem::exists(directory.file("damaged." + newest)));
}

TEST_F(StartTest, AnImportOfAnEarlierVersionThatHasNotEndedIsMovedAside) {
    change_state([](StateFile& state) { state.word = StateFile::Word::Filling; });
    std::filesystem::create_directory(directory.file("damaged.20260101-000000"));
    const Files before = files();
    take(settle_directory(directory.path(), null_logger()));
    EXPECT_FALSE(Store::exists(directory.path()));
    const auto folders = directory.files("store-");
    ASSERT_EQ(folders.size(), 1U);
    for (const auto& [name, bytes] : before) {
        if (bytes == "(a folder)") continue;
        EXPECT_EQ(test::read_file(directory.file(folders[0] + "/" + name)), bytes) << name;
    }
    EXPECT_EQ(directory.open()->start_kind(), StartKind::Fresh);
    EXPECT_TRUE(std::filesystem::exists(directory.file("damaged.20260101-000000")));
}

// --- How a store comes into a directory ---

class CreateTest : public testing::Test {
protected:
    static StoreContent with_one(const Entry& entry) {
        StoreContent content;
        content.head.version = Version(2);
        content.entries = {&entry, 1};
        content.files.emplace_back("config.db.imported", "known");
        return content;
    }
    static Entry file(const std::string& name) {
        Entry entry;
        entry.inode.number = InodeNumber(2);
        entry.inode.version = Version(2);
        entry.inode.name = name;
        return entry;
    }
    test::StoreDirectory directory;
};

TEST_F(CreateTest, WhatAnAttemptLeftIsRemovedAndNothingElse) {
    for (const char* name :
         {"new.store", "new.store/aside", "damaged.x", "store-x", "new.folder"}) {
        std::filesystem::create_directory(directory.file(name));
    }
    test::write_file(directory.file("new.store/tree.mdb"), "half");
    test::write_file(directory.file("config.db"), "not ours");
    const Entry entry = file("f");
    EXPECT_EQ(take(create_store(directory.options, with_one(entry))), "");
    EXPECT_EQ(directory.findings(), "");
    EXPECT_TRUE(exists_in(*directory.open(), "f"));
    EXPECT_TRUE(directory.files("new.store").empty());
    for (const char* name : {"damaged.x", "store-x", "new.folder", "config.db"}) {
        EXPECT_TRUE(std::filesystem::exists(directory.file(name))) << name;
    }
    EXPECT_EQ(test::read_file(directory.file("config.db.imported")), "known");
}

TEST_F(CreateTest, AStoreThatIsReplacedIsKeptWhole) {
    const Entry before = file("before");
    const Entry after = file("after");
    take(create_store(directory.options, with_one(before)));
    const std::string tree = test::read_file(directory.file("tree.mdb"));
    EXPECT_EQ(create_store(directory.options, with_one(after)).error().code, Errno::Exists);
    EXPECT_EQ(take(create_store(directory.options, with_one(after), "store-1")), "store-1");
    EXPECT_EQ(take(create_store(directory.options, with_one(after), "store-1")), "store-1.1");
    EXPECT_TRUE(exists_in(*directory.open(), "after"));
    EXPECT_EQ(directory.findings(), "");
    EXPECT_EQ(test::read_file(directory.file("store-1/tree.mdb")), tree);
    test::StoreDirectory former;
    std::filesystem::copy(directory.file("store-1"), former.path(),
                          std::filesystem::copy_options::recursive);
    EXPECT_TRUE(exists_in(*former.open(), "before"));
}

TEST(LiveStateTest, TheIdsAreToldWhileTheFileIsFlushed) {
    const test::StoreDirectory directory;
    LiveState state(directory.path(), system_boot_id);
    take(state.set_file_system_id(5));
    const JournalMark segment{1, Sequence(1)};
    const std::function<Status()> changes[] = {
        [&] { return state.note_segment(segment); },
        [&] { return state.set_file_system_id(6); },
        [&] { return state.write(); },
    };
    for (const auto& change : changes) {
        std::future<std::uint64_t> id;
        std::future_status told = std::future_status::deferred;
        during_next_fsync = [&] {
            id = std::async(std::launch::async, [&] { return state.file_system_id(); });
            told = id.wait_for(std::chrono::seconds(30));
        };
        take(change());
        EXPECT_EQ(told, std::future_status::ready);
    }
}

}  // namespace

/// In place of the C library's.
extern "C" int fsync(int fd) {
    if (const auto meanwhile = std::exchange(during_next_fsync, {})) meanwhile();
    return static_cast<int>(::syscall(SYS_fsync, fd));
}

}  // namespace cfsgate::store
