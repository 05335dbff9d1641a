// SPDX-License-Identifier: Apache-2.0
// Each rule of docs/internals/store.md, in the order of its checks.
#include <cerrno>

#include <gtest/gtest.h>

#include "store/base/bytes.h"
#include "store/lmdb/environment.h"
#include "store/model/limits.h"
#include "store/tree/lock_leases.h"
#include "store/tree/tables.h"
#include "tests/unit/store/change/apply_fixture.h"

namespace cfsgate::store {
namespace {

using test::checksum_of;
using test::content_of;
using test::exists_in;
using test::inode_of;
using test::take;

// --- Create, make directory ---

TEST_F(ApplyTest, CreateChecksInOrder) {
    make({"file", "directory/", "nodes/", "nodes/a/", "nodes/a/lxc/", "nodes/b/", "nodes/b/lxc/",
          "nodes/a/lxc/100.conf"});
    // 1. the parent
    expect_refused(CreateFile{"missing/x"}, ENOENT);
    expect_refused(CreateFile{"missing/."}, ENOENT);
    expect_refused(CreateFile{"missing/100.conf"}, ENOENT);
    expect_refused(CreateFile{"nodes/c/lxc/100.conf"}, ENOENT);
    expect_refused(CreateFile{"file/x"}, ENOTDIR);
    expect_refused(CreateFile{"file/.."}, ENOTDIR);
    expect_refused(CreateFile{"file/x/y"}, ENOENT);
    // 2. the name
    for (const char* path : {"", "/", ".", "..", "directory/.", "directory/..", "directory/../"}) {
        expect_refused(CreateFile{path}, EACCES);
    }
    // 3. the guest, also where the name exists
    expect_refused(CreateFile{"nodes/b/lxc/100.conf"}, EEXIST);
    make({"nodes/b/lxc/100.conf/"});
    expect_refused(CreateFile{"nodes/b/lxc/100.conf"}, EEXIST);
    // 4. the name exists
    expect_refused(CreateFile{"directory"}, ENOTDIR);
    expect_refused(CreateFile{"file"}, EEXIST);
    expect_refused(CreateFile{"file/"}, EEXIST);
}

TEST_F(ApplyTest, CreateStampsEntryAndRoot) {
    make({"d/"});
    const Applied applied = test::apply_alone(*store, CreateFile{"d//f/"}, {NodeId(7), 42});
    ASSERT_TRUE(applied.ok);
    Inode expected;
    expected.number = InodeNumber(3);
    expected.parent = InodeNumber(2);
    expected.version = Version(3);
    expected.writer = NodeId(7);
    expected.mtime = 42;
    expected.type = EntryType::File;
    expected.name = "f";
    EXPECT_EQ(inode_of(*store, "d/f"), expected);
    EXPECT_EQ(take(store->read())->head(), (TreeHead{Version(3), NodeId(7), 42}));
    // Directories are not touched when their children change.
    EXPECT_EQ(inode_of(*store, "d").version, Version(2));
    ASSERT_EQ(applied.changes.size(), 1U);
    EXPECT_EQ(applied.changes[0].kind, Change::Kind::Created);
    EXPECT_EQ(applied.changes[0].parent, InodeNumber(2));
    EXPECT_EQ(applied.inode, InodeNumber(3));
}

TEST_F(ApplyTest, MakeDirectoryChecksInOrder) {
    make({"file", "directory/"});
    expect_refused(MakeDirectory{"missing/x"}, ENOENT);
    expect_refused(MakeDirectory{"missing/.."}, ENOENT);
    expect_refused(MakeDirectory{"file/x"}, ENOTDIR);
    for (const char* path : {"", "/", ".", "..", "directory/.", "directory/.."}) {
        expect_refused(MakeDirectory{path}, EACCES);
    }
    expect_refused(MakeDirectory{"file"}, EEXIST);
    expect_refused(MakeDirectory{"directory"}, EEXIST);
}

// --- Write ---

TEST_F(ApplyTest, WriteChecksInOrder) {
    make({"file", "directory/", "nodes/", "nodes/a/", "nodes/a/lxc/", "nodes/b/", "nodes/b/lxc/",
          "nodes/a/lxc/100.conf", "nodes/b/lxc/100.conf/"});
    const std::string mebibyte(limits::kFileBytesMax, 'x');
    // 1. the size, before anything else
    expect_refused(WriteFile{"missing/x", mebibyte, 1, false}, EFBIG);
    expect_refused(WriteFile{"file", "x", limits::kFileBytesMax, false}, EFBIG);
    expect_refused(WriteFile{"file", "x", UINT32_MAX, false}, EFBIG);
    expect_refused(WriteFile{"file", "", limits::kFileBytesMax + 1, true}, EFBIG);
    // 2. parent, name, guest
    expect_refused(WriteFile{"missing/x", "x", 0, false}, ENOENT);
    expect_refused(WriteFile{"file/x", "x", 0, false}, ENOTDIR);
    expect_refused(WriteFile{"", "x", 0, false}, EACCES);
    expect_refused(WriteFile{"directory/..", "x", 0, false}, EACCES);
    expect_refused(WriteFile{"nodes/b/lxc/100.conf", "x", 0, false}, EEXIST);
    // 3. the entry
    expect_refused(WriteFile{"absent", "x", 0, false}, ENOENT);
    expect_refused(WriteFile{"directory", "x", 0, false}, ENOTDIR);
    // The limit itself is fine.
    EXPECT_EQ(run(WriteFile{"file", mebibyte, 0, false}), 1048576);
    EXPECT_EQ(run(WriteFile{"file", "z", limits::kFileBytesMax - 1, false}), 1);
    EXPECT_EQ(run(WriteFile{"file", "", limits::kFileBytesMax, true}), 0);
    EXPECT_EQ(content_of(*store, "file"), mebibyte.substr(1) + "z");
}

TEST_F(ApplyTest, ContentKeepsItsBytesWhereverItLies) {
    make({"f"});
    std::string expected;
    // Up and down over the border between the inode's record and a record of its own.
    for (const std::size_t size : {1023UL, 1024UL, 1025UL, 1024UL, 1025UL, 1023UL, 1UL << 20,
                                   1024UL, 0UL, 1025UL, 0UL, 1UL << 20, 1025UL}) {
        if (size > expected.size()) {
            const std::string more(size - expected.size(), static_cast<char>('a' + size % 26));
            const WriteFile write{"f", more, static_cast<std::uint32_t>(expected.size()), false};
            ASSERT_EQ(run(write), static_cast<int>(more.size()));
            expected += more;
        } else {
            ASSERT_EQ(run(WriteFile{"f", "", static_cast<std::uint32_t>(size), true}), 0);
            expected.resize(size);
        }
        EXPECT_EQ(content_of(*store, "f"), expected) << size;
        EXPECT_EQ(inode_of(*store, "f").size, size);
        EXPECT_EQ(take(store->read())->usage().content_bytes, size);
        // Header changes and moves take the content along.
        ASSERT_EQ(run(SetMtime{"f", 5}), 0);
        ASSERT_EQ(run(Rename{"f", "g"}), 0);
        ASSERT_EQ(run(Rename{"g", "f"}), 0);
        EXPECT_EQ(content_of(*store, "f"), expected) << size;
        const auto report = take(check_tree(*take(store->read())));
        EXPECT_TRUE(report.findings.empty()) << size;
    }
    ASSERT_EQ(run(Delete{"f"}), 0);
    EXPECT_EQ(take(store->read())->usage().content_bytes, 0U);
    make({"f"});
    EXPECT_EQ(content_of(*store, "f"), "");
}

TEST_F(ApplyTest, ALengthWithoutBytesIsKeptUntilItIsWritten) {
    // As a takeover brings it from a node of a release before 9.1.7.
    make({"f"});
    Entry entry{inode_of(*store, "f"), {}};
    entry.inode.size = 5000;
    entry.inode.unbacked = true;
    entry.inode.version = Version(3);
    start_from({Version(3), kStamp.node, kStamp.time}, {entry});
    const Inode inode = inode_of(*store, "f");
    EXPECT_EQ(inode.size, 5000U);
    EXPECT_TRUE(inode.unbacked);
    EXPECT_EQ(content_of(*store, "f"), std::string(5000, '\0'));
    // Peers digest no bytes for it.
    const Index index = take(store->index());
    EXPECT_EQ(to_hex(index.entries.at(1).digest), to_hex(index_digest(inode, "")));
    Sha256 sum;
    Inode root;
    root.version = Version(3);
    root.writer = kStamp.node;
    root.mtime = kStamp.time;
    root.type = EntryType::Directory;
    add_to_tree_checksum(sum, root, "");
    add_to_tree_checksum(sum, inode, "");
    EXPECT_EQ(checksum_of(*store), to_hex(sum.finish()));

    // It survives a header change, a move and a restart.
    EXPECT_EQ(run(SetMtime{"f", 9}), 0);
    EXPECT_EQ(run(Rename{"f", "g"}), 0);
    reopen();
    EXPECT_TRUE(inode_of(*store, "g").unbacked);
    EXPECT_EQ(content_of(*store, "g"), std::string(5000, '\0'));
    // A write makes it an ordinary file.
    EXPECT_EQ(run(WriteFile{"g", "x", 2, false}), 1);
    EXPECT_FALSE(inode_of(*store, "g").unbacked);
    std::string expected(5000, '\0');
    expected[2] = 'x';
    EXPECT_EQ(content_of(*store, "g"), expected);
    EXPECT_EQ(take(store->index()).entries.at(1).digest,
              index_digest(inode_of(*store, "g"), expected));
}

TEST_F(ApplyTest, WriteWithAnOffsetIntoAnEmptyFileIsBacked) {
    make({"f"});
    EXPECT_EQ(run(WriteFile{"f", "", 10, false}), 0);
    EXPECT_FALSE(inode_of(*store, "f").unbacked);
    EXPECT_EQ(content_of(*store, "f"), std::string(10, '\0'));
}

// --- Delete ---

TEST_F(ApplyTest, DeleteChecksInOrder) {
    make({"file", "full/", "full/x", "empty/"});
    expect_refused(Delete{"absent"}, ENOENT);
    expect_refused(Delete{"file/x"}, ENOENT);
    expect_refused(Delete{""}, EINVAL);  // a message without a path
    for (const char* root : {"/", "."}) expect_refused(Delete{root}, EACCES);
    expect_refused(Delete{"full"}, ENOTEMPTY);
    EXPECT_EQ(run(Delete{"empty"}), 0);
    EXPECT_EQ(run(Delete{"file/"}), 0);
    EXPECT_EQ(run(Delete{"full/x"}), 0);
    EXPECT_EQ(run(Delete{"full"}), 0);
    EXPECT_EQ(take(store->read())->usage().entries, 1U);
    EXPECT_EQ(take(store->read())->usage().content_bytes, 0U);
}

// --- Rename ---

TEST_F(ApplyTest, RenameChecksInOrder) {
    make({"file", "other", "full/", "full/x", "empty/", "priv/", "priv/lock/", "priv/lock/l/",
          "priv/lock/l/deep/", "nodes/", "nodes/a/", "nodes/a/lxc/", "nodes/b/", "nodes/b/lxc/",
          "nodes/a/lxc/100.conf", "nodes/b/lxc/200.conf"});
    // 1. the source
    expect_refused(Rename{"absent", "missing/x"}, ENOENT);
    expect_refused(Rename{"file/x", "y"}, ENOENT);
    expect_refused(Rename{"", "y"}, EINVAL);  // messages without path or target
    expect_refused(Rename{"file", ""}, EINVAL);
    expect_refused(Rename{"/", "y"}, EACCES);
    expect_refused(Rename{"/", "missing/y"}, EACCES);
    // 2. the guest, before the target is looked at
    expect_refused(Rename{"file", "nodes/b/lxc/100.conf"}, EEXIST);
    expect_refused(Rename{"file", "nodes/c/lxc/100.conf"}, EEXIST);
    expect_refused(Rename{"nodes/b/lxc/200.conf", "nodes/b/lxc/100.conf"}, EEXIST);
    // 3. lock directories, before the target is looked at
    expect_refused(Rename{"priv/lock/l", "missing/x"}, EACCES);
    expect_refused(Rename{"priv/lock/l/deep", "x"}, EACCES);
    // 5. the place of a target that is missing
    expect_refused(Rename{"file", "missing/x"}, ENOENT);
    expect_refused(Rename{"file", "other/x"}, ENOTDIR);
    expect_refused(Rename{"full", "missing/x"}, ENOENT);
    // 6. a full directory as source, also with an existing target, which stays
    expect_refused(Rename{"full", "/"}, ENOTEMPTY);
    expect_refused(Rename{"full", "empty"}, ENOTEMPTY);
    expect_refused(Rename{"full", "new"}, ENOTEMPTY);
    EXPECT_TRUE(exists_in(*store, "empty"));
    // 7. a target that is there
    expect_refused(Rename{"file", "full"}, ENOTEMPTY);
    expect_refused(Rename{"file", "/"}, EACCES);
}

TEST_F(ApplyTest, RenameCannotTearTheTree) {
    make({"a/", "file"});
    // Below itself: nothing would lead to it any more.
    expect_refused(Rename{"a", "a/b"}, EINVAL);
    expect_refused(Rename{"a", "a/b/c"}, ENOENT);
    // A name that no look-up ever finds.
    for (const char* target : {"..", "a/.", "a/..", "a/../"}) {
        expect_refused(Rename{"file", target}, EACCES);
    }
}

TEST_F(ApplyTest, RenameKeepsInodeAndContent) {
    make({"d/", "f"});
    ASSERT_EQ(run(WriteFile{"f", "content", 0, false}), 7);
    const Applied applied = test::apply_alone(*store, Rename{"f", "d/g"}, {NodeId(9), 99});
    ASSERT_TRUE(applied.ok);
    const Inode moved = inode_of(*store, "d/g");
    EXPECT_EQ(moved.number, InodeNumber(3));
    EXPECT_EQ(moved.version, Version(5));
    EXPECT_EQ(moved.writer, NodeId(9));
    EXPECT_EQ(moved.mtime, 99U);
    EXPECT_EQ(moved.name, "g");
    EXPECT_EQ(content_of(*store, "d/g"), "content");
    EXPECT_FALSE(exists_in(*store, "f"));
    EXPECT_EQ(take(store->read())->head(), (TreeHead{Version(5), NodeId(9), 99}));
    ASSERT_EQ(applied.changes.size(), 1U);
    EXPECT_EQ(applied.changes[0].kind, Change::Kind::Moved);
}

TEST_F(ApplyTest, RenameReplacesAndTellsBoth) {
    make({"f", "g"});
    std::vector<std::string> removed;
    store->observe_removals([&](const Inode& inode, std::string_view content, RemovedBy) {
        removed.push_back(inode.name + ":" + std::string(content));
    });
    ASSERT_EQ(run(WriteFile{"g", "old", 0, false}), 3);
    const Applied applied = test::apply_alone(*store, Rename{"f", "g"});
    ASSERT_TRUE(applied.ok);
    EXPECT_EQ(removed, std::vector<std::string>{"g:old"});
    ASSERT_EQ(applied.changes.size(), 2U);
    EXPECT_EQ(applied.changes[0].kind, Change::Kind::Removed);
    EXPECT_EQ(applied.changes[0].inode, InodeNumber(3));
    EXPECT_EQ(applied.changes[1].kind, Change::Kind::Moved);
    EXPECT_EQ(applied.changes[1].inode, InodeNumber(2));
    EXPECT_EQ(applied.inode, InodeNumber(2));
    EXPECT_EQ(take(store->read())->usage().entries, 2U);
}

TEST_F(ApplyTest, RenameDoesNotCompareKinds) {
    make({"file", "empty/", "empty2/", "file2"});
    EXPECT_EQ(run(Rename{"file", "empty"}), 0);
    EXPECT_FALSE(inode_of(*store, "empty").is_directory());
    EXPECT_EQ(run(Rename{"empty2", "file2"}), 0);
    EXPECT_TRUE(inode_of(*store, "file2").is_directory());
    EXPECT_TRUE(take(check_tree(*take(store->read()))).findings.empty());
}

TEST_F(ApplyTest, RenameOntoItselfChangesNothing) {
    make({"d/", "d/user.cfg", "user.cfg"});
    const std::string before = checksum_of(*store);
    const std::uint32_t count = counter("user.cfg");
    const std::uint64_t journal = store->journal_status().appended.value();
    for (const auto& [path, target] : {std::pair{"user.cfg", "user.cfg"},
                                       {"user.cfg", "user.cfg/"},
                                       {"d/user.cfg", "d//user.cfg"},
                                       {"d", "/d"}}) {
        const Applied applied = test::apply_alone(*store, Rename{path, target}, {NodeId(9), 99});
        EXPECT_TRUE(applied.ok) << target;
        EXPECT_TRUE(applied.changes.empty()) << target;
    }
    EXPECT_EQ(checksum_of(*store), before) << "no new version, also of the root";
    EXPECT_EQ(counter("user.cfg"), count);
    EXPECT_EQ(store->journal_status().appended.value(), journal);
}

TEST_F(ApplyTest, FilesBelowTheLockDirectoryMoveFreely) {
    make({"priv/", "priv/lock/", "priv/lock/f"});
    EXPECT_EQ(run(Rename{"priv/lock/f", "priv/lock/g"}), 0);
    make({"d/"});
    EXPECT_EQ(run(Rename{"d", "priv/lock/d"}), 0);
}

// --- Times and locks ---

TEST_F(ApplyTest, SetMtimeChecksInOrder) {
    make({"file", "directory/"});
    expect_refused(SetMtime{"missing/x", 1}, ENOENT);
    expect_refused(SetMtime{"file/x", 1}, ENOTDIR);
    for (const char* path : {"", "/", ".", "directory/.", "directory/.."}) {
        expect_refused(SetMtime{path, 1}, EACCES);
    }
    expect_refused(SetMtime{"absent", 1}, ENOENT);
    EXPECT_EQ(run(SetMtime{"directory", 5}, {NodeId(4), 99}), 0);
    EXPECT_EQ(inode_of(*store, "directory").mtime, 5U);
    EXPECT_EQ(inode_of(*store, "directory").writer, NodeId(4));
    // The root's time is the one set, not the sender's.
    EXPECT_EQ(take(store->read())->head(), (TreeHead{Version(4), NodeId(4), 5}));
}

TEST_F(ApplyTest, OnlyTheWriterRefreshesALock) {
    make({"priv/", "priv/lock/", "priv/lock/l/", "priv/lock/file", "priv/lock/l/deep/"});
    const std::uint32_t taken = inode_of(*store, "priv/lock/l").mtime;
    expect_refused(SetMtime{"priv/lock/l", taken - 1}, EACCES);
    expect_refused(SetMtime{"priv/lock/l", 0}, EACCES);
    expect_refused(SetMtime{"priv/lock/l", taken + 1}, EACCES, {NodeId(2), taken});
    EXPECT_EQ(run(SetMtime{"priv/lock/l", taken}), 0);
    EXPECT_EQ(run(SetMtime{"priv/lock/l/", taken + 10}), 0);
    // Files, and what lies deeper, are not bound by it.
    EXPECT_EQ(run(SetMtime{"priv/lock/file", 0}, {NodeId(2), taken}), 0);
    EXPECT_EQ(run(SetMtime{"priv/lock/l/deep", 0}, {NodeId(2), taken}), 0);
    EXPECT_EQ(run(SetMtime{"priv/lock", 0}, {NodeId(2), taken}), 0);
}

TEST_F(ApplyTest, LockTimersFollowTheTree) {
    make({"priv/", "priv/lock/", "priv/lock/l/"});
    const auto expired = [&] {
        return store->lock_leases().expired("priv/lock/l",
                                            entry_checksum(inode_of(*store, "priv/lock/l"), {}));
    };
    directory.now += 120;
    EXPECT_FALSE(expired());
    directory.now += 1;
    EXPECT_TRUE(expired());
    // A refresh starts it anew, under the new checksum.
    ASSERT_EQ(run(SetMtime{"priv/lock/l", 1700000500}), 0);
    directory.now += 120;
    EXPECT_FALSE(expired());
    directory.now += 1;
    EXPECT_TRUE(expired());
    // So does a restart: every lock counts from then.
    reopen();
    EXPECT_FALSE(expired());
    directory.now += 121;
    EXPECT_TRUE(expired());
    // Nobody's time is over because somebody sets the clock.
    ASSERT_EQ(run(SetMtime{"priv/lock/l", 1700001000}), 0);
    directory.now += 3600;
    directory.clock_set_by += 3600;
    EXPECT_FALSE(expired());
    // Released and taken again.
    ASSERT_EQ(run(Delete{"priv/lock/l"}), 0);
    make({"priv/lock/l/"});
    EXPECT_FALSE(expired());
}

/// The other members read it, and go on.
TEST(ApplyToADamagedTreeTest, AnEntryThatCannotBeReadIsNotTakenForMissing) {
    const test::TempDirectory directory;
    const auto environment = take(lmdb::Environment::open(
        {.file = directory.file("tree.mdb"), .map_bytes = 16 << 20, .alone = true}));
    GuestRegistry guests;
    ChangeCounters counters;
    LockLeases leases(system_boot_clock());
    const RemovalObserver nobody;
    auto tree = take(
        TreeWriter::make_new(take(lmdb::Transaction::write(*environment)), {1, 2}, TreeHead{}));
    const auto run = [&](const Operation& operation) {
        ApplyContext context{*tree, guests, leases, counters, nobody};
        return apply(context, operation, kStamp);
    };
    for (const char* path : {"priv", "priv/lock", "priv/lock/l"}) {
        ASSERT_TRUE(run(MakeDirectory{path}).ok);
    }
    for (const char* path : {"from", "onto"}) ASSERT_TRUE(run(CreateFile{path}).ok);
    const InodeNumber locks = take(tree->resolve("priv/lock"));
    const Inode lock = take(tree->inode(take(tree->resolve("priv/lock/l"))));
    take(tree->commit());
    tree.reset();

    auto txn = take(lmdb::Transaction::write(*environment));
    take(txn->put(lmdb::Table::Dirent, dirent_key(locks, "l"), "damaged"));
    take(txn->put(lmdb::Table::Dirent, dirent_key(kRootInode, "onto"), "damaged"));
    tree = take(TreeWriter::make(std::move(txn)));
    for (const Operation& operation : std::initializer_list<Operation>{
             Unlock{"priv/lock/l", entry_checksum(lock, {})}, Rename{"from", "onto"}}) {
        const Applied applied = run(operation);
        EXPECT_FALSE(applied.ok);
        EXPECT_TRUE(applied.broken);
        EXPECT_EQ(applied.error, Errno::Corrupt);
    }
}

TEST_F(ApplyTest, UnlockIsIgnoredUnlessAllFits) {
    make({"priv/", "priv/lock/", "priv/lock/l/", "priv/lock/f", "d/"});
    const auto sum = [&](const char* path) { return entry_checksum(inode_of(*store, path), {}); };
    const auto ignored = [&](const Unlock& unlock) {
        const std::string before = state();
        const Applied applied = test::apply_alone(*store, unlock);
        EXPECT_EQ(applied.wire_result(), 0);
        EXPECT_TRUE(applied.changes.empty());
        EXPECT_EQ(state(), before) << unlock.path;
    };
    ignored({"priv/lock/absent", sum("priv/lock/l")});
    ignored({"priv/lock/l", sum("d")});
    ignored({"priv/lock/f", sum("priv/lock/f")});
    ignored({"d", sum("d")});
    ignored({"priv/lock", sum("priv/lock")});
    const Digest old = sum("priv/lock/l");
    ASSERT_EQ(run(SetMtime{"priv/lock/l", 1800000000}), 0);
    ignored({"priv/lock/l", old});
    make({"priv/lock/l/inside"});
    expect_refused(Unlock{"priv/lock/l", sum("priv/lock/l")}, ENOTEMPTY);
    ASSERT_EQ(run(Delete{"priv/lock/l/inside"}), 0);
    EXPECT_EQ(run(Unlock{"priv/lock/l", sum("priv/lock/l")}, {NodeId(3), 77}), 0);
    EXPECT_FALSE(exists_in(*store, "priv/lock/l"));
    EXPECT_EQ(take(store->read())->head().writer, NodeId(3));
    EXPECT_EQ(take(store->read())->head().mtime, 77U);
}

// --- Names and paths ---

TEST_F(ApplyTest, LongNamesAreKept) {
    // As peers may send: alike in what the key holds, and different behind it.
    std::vector<std::string> names;
    for (const std::size_t size : {255UL, 256UL, 367UL, 368UL, 369UL, 399UL, 400UL, 401UL, 402UL,
                                   500UL, 511UL, 512UL, 1023UL, 1024UL}) {
        names.push_back(std::string(size, 'n'));
        names.push_back(std::string(size - 1, 'n') + "z");
    }
    for (const std::string& name : names) {
        ASSERT_EQ(run(CreateFile{name}), 0) << name.size();
        expect_refused(CreateFile{name}, EEXIST);
        ASSERT_EQ(run(WriteFile{name, name, 0, false}), static_cast<int>(name.size()));
    }
    reopen();
    for (const std::string& name : names) {
        EXPECT_EQ(content_of(*store, name), name) << name.size();
        EXPECT_EQ(inode_of(*store, name).name, name);
    }
    EXPECT_TRUE(take(check_tree(*take(store->read()))).findings.empty());
    for (const std::string& name : names) {
        ASSERT_EQ(run(Rename{name, name + (name.size() < 1024 ? "+" : "")}), 0);
    }
    EXPECT_TRUE(take(check_tree(*take(store->read()))).findings.empty());
    EXPECT_EQ(take(store->read())->usage().entries, names.size() + 1);
}

TEST_F(ApplyTest, NamesBeyondWhatPeersSendAreRefused) {
    const std::string name(limits::kNameBytesStoredMax + 1, 'n');
    make({"f"});
    expect_refused(CreateFile{name}, ENAMETOOLONG);
    expect_refused(MakeDirectory{name}, ENAMETOOLONG);
    expect_refused(Rename{"f", name}, ENAMETOOLONG);
}

TEST_F(ApplyTest, EmptyComponentsAreSkipped) {
    make({"/a//", "a//b//"});
    EXPECT_TRUE(exists_in(*store, "a/b"));
    expect_refused(MakeDirectory{"//a///b"}, EEXIST);
    EXPECT_EQ(run(Delete{"/a//b/"}), 0);
}

// --- Counters ---

TEST_F(ApplyTest, CountersFollowExactPaths) {
    make({"user.cfg"});
    EXPECT_EQ(counter("user.cfg"), 2U);  // 1 at the start
    ASSERT_EQ(run(WriteFile{"user.cfg", "x", 0, false}), 1);
    ASSERT_EQ(run(SetMtime{"user.cfg", 4}), 0);
    EXPECT_EQ(counter("user.cfg"), 4U);
    ASSERT_EQ(run(Rename{"user.cfg", "storage.cfg"}), 0);
    EXPECT_EQ(counter("user.cfg"), 5U);
    EXPECT_EQ(counter("storage.cfg"), 2U);
    ASSERT_EQ(run(Delete{"storage.cfg"}), 0);
    EXPECT_EQ(counter("storage.cfg"), 3U);
    ASSERT_EQ(run(MakeDirectory{"datacenter.cfg"}), 0);
    EXPECT_EQ(counter("datacenter.cfg"), 1U);
    ASSERT_EQ(run(CreateFile{"x"}), 0);
    ASSERT_EQ(run(CreateFile{"/jobs.cfg"}), 0);  // not exactly the observed path
    EXPECT_EQ(counter("jobs.cfg"), 1U);
}

}  // namespace
}  // namespace cfsgate::store
