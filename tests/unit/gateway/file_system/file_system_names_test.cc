// SPDX-License-Identifier: Apache-2.0
// Names: which may be made, renamed and removed, also while others do the same.
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "gateway/file_system/file_system.h"
#include "store/model/limits.h"
#include "tests/unit/gateway/file_system/file_system_fixture.h"

namespace cfsgate::gateway {
namespace {

using test::take;

// --- Names ---

TEST_F(FileSystemTest, NewNamesAreChecked) {
    const FileId d = make_directory(kRootId, "d");
    const std::string before = checksum();
    const std::map<std::string, Errno> names = {{"", Errno::NotFound},
                                                {".", Errno::Exists},
                                                {"..", Errno::Exists},
                                                {"a/b", Errno::Invalid},
                                                {"/", Errno::Invalid},
                                                {std::string("a\0b", 3), Errno::Invalid},
                                                {std::string(256, 'n'), Errno::NameTooLong},
                                                {std::string(5000, 'n'), Errno::NameTooLong}};
    for (const auto& [name, code] : names) {
        EXPECT_EQ(code_of(create(d, name)), code) << name;
        EXPECT_EQ(code_of(mkdir(d, name)), code) << name;
        EXPECT_EQ(code_of(rename(kRootId, "d", kRootId, name)), code) << name;
    }
    EXPECT_EQ(checksum(), before);
    EXPECT_EQ(code_of(create(d, std::string(255, 'n'))), kOk);
    EXPECT_EQ(code_of(create(d, " \n\"\xff")), kOk);
}

TEST_F(FileSystemTest, PathsEndAt4096Bytes) {
    FileId at = kRootId;
    std::size_t length = 0;
    while (length + 201 <= 4096) {
        at = make_directory(at, std::string(200, 'd'));
        length += length == 0 ? 200 : 201;
    }
    const std::size_t left = 4096 - length - 1;
    EXPECT_EQ(code_of(create(at, std::string(left + 1, 'f'))), Errno::NameTooLong);
    EXPECT_EQ(code_of(create(at, std::string(left, 'f'))), kOk);
}

TEST_F(FileSystemTest, Lookup) {
    const FileId d = make_directory(kRootId, "d");
    const FileId f = make_file(d, "f", "1234567");
    const Attributes attributes = take(files->lookup(root, d, "f"));
    EXPECT_EQ(attributes.id, f);
    EXPECT_EQ(attributes.kind, FileKind::File);
    EXPECT_EQ(attributes.mode, 0640U);
    EXPECT_EQ(attributes.gid, kWwwData);
    EXPECT_EQ(attributes.nlink, 1U);
    EXPECT_EQ(attributes.size, 7U);
    EXPECT_EQ(attributes.blocks, 8U);
    EXPECT_EQ(attributes.mtime, directory.now);
    EXPECT_EQ(attributes.version, Version(4));
    EXPECT_EQ(take(files->lookup(root, d, ".")).id, d);
    EXPECT_EQ(take(files->lookup(root, d, ".")).nlink, 2U);
    EXPECT_EQ(take(files->attributes(kRootId)).mtime, 0U);
    EXPECT_EQ(code_of(files->lookup(root, d, "absent")), Errno::NotFound);
    EXPECT_EQ(code_of(files->lookup(root, f, "x")), Errno::NotDirectory);
    EXPECT_EQ(code_of(files->lookup(root, to_file_id(VirtualEntry::Version), "x")),
              Errno::NotDirectory);
    EXPECT_EQ(code_of(files->lookup(root, FileId(99), "x")), Errno::NotFound);
    EXPECT_EQ(code_of(files->lookup(root, d, std::string(limits::kNameBytesStoredMax + 1, 'n'))),
              Errno::NameTooLong);
    EXPECT_EQ(code_of(files->attributes(FileId(99))), Errno::StaleHandle);
}

// --- The file that only the daemons write ---

TEST_F(FileSystemTest, NobodyChangesTheClusterId) {
    const std::string text = "abcdefghijklmnopqrst\n";
    EXPECT_EQ(code_of(create(kRootId, "cluster-id")), Errno::NoAccess);
    EXPECT_EQ(code_of(mkdir(kRootId, "cluster-id")), Errno::NoAccess);
    make_file(kRootId, "other", "x");
    EXPECT_EQ(code_of(rename(kRootId, "other", kRootId, "cluster-id")), Errno::NoAccess);
    ASSERT_EQ(test::result_of(*store, CreateFile{"cluster-id"}), 0);
    ASSERT_EQ(test::result_of(*store, WriteFile{"cluster-id", text, 0, true}), 21);
    const FileId id = id_of("cluster-id");
    EXPECT_EQ(take(files->attributes(id)).mode, 0440U);
    EXPECT_EQ(content(id), text);
    const std::string before = checksum();
    for (const OpenMode mode : {OpenMode{false, true}, kReadWrite}) {
        EXPECT_EQ(code_of(files->open(root, id, mode)), Errno::NoAccess);
        EXPECT_EQ(code_of(create(kRootId, "cluster-id", false, mode)), Errno::NoAccess);
    }
    EXPECT_EQ(code_of(truncate(id, 0)), Errno::NoAccess);
    EXPECT_EQ(code_of(set_mtime(id, 5)), Errno::NoAccess);
    EXPECT_EQ(code_of(unlink(kRootId, "cluster-id")), Errno::NoAccess);
    EXPECT_EQ(code_of(rename(kRootId, "cluster-id", kRootId, "x")), Errno::NoAccess);
    EXPECT_EQ(code_of(rename(kRootId, "other", kRootId, "cluster-id")), Errno::NoAccess);
    EXPECT_EQ(take(files->granted(root, id)) & W_OK, 0);
    EXPECT_TRUE(chmod(root, id, 0640));
    EXPECT_TRUE(chown(root, id, 0, kWwwData));
    EXPECT_EQ(code_of(chmod(root, id, 0440)), Errno::NotPermitted);
    EXPECT_EQ(checksum(), before);
    EXPECT_EQ(code_of(create(make_directory(kRootId, "d"), "cluster-id")), kOk) << "elsewhere";
    EXPECT_EQ(code_of(create(kRootId, "cluster-id.new")), kOk);
}

TEST_F(FileSystemTest, ANodeThatWasCutOffMayRemoveTheClusterId) {
    ASSERT_EQ(test::result_of(*store, CreateFile{"cluster-id"}), 0);
    ASSERT_EQ(test::result_of(*store, CreateFile{"corosync.conf"}), 0);
    options.cluster = [] { return replication::ClusterStatus(); };
    start();
    EXPECT_EQ(code_of(unlink(kRootId, "cluster-id")), Errno::NoAccess) << "a member";
    options.cluster = {};
    start();
    EXPECT_EQ(code_of(files->open(root, id_of("cluster-id"), kReadWrite)), Errno::NoAccess);
    EXPECT_EQ(code_of(unlink(kRootId, "cluster-id")), kOk);
    EXPECT_EQ(code_of(create(kRootId, "cluster-id")), Errno::NoAccess);
}

TEST_F(FileSystemTest, ADirectoryInThePlaceOfTheClusterIdCanBeRemoved) {
    test::apply_alone(*store, MakeDirectory{"cluster-id"});
    EXPECT_EQ(take(files->attributes(id_of("cluster-id"))).mode, 0755U);
    EXPECT_EQ(code_of(rename(kRootId, "cluster-id", kRootId, "x")), Errno::NoAccess);
    EXPECT_EQ(code_of(rmdir(kRootId, "cluster-id")), kOk);
}

// --- Kinds ---

TEST_F(FileSystemTest, KindsAreChecked) {
    const FileId d = make_directory(kRootId, "d");
    const FileId f = make_file(kRootId, "f");
    make_file(d, "inside");
    EXPECT_EQ(code_of(unlink(kRootId, "d")), Errno::IsDirectory);
    EXPECT_EQ(code_of(rmdir(kRootId, "f")), Errno::NotDirectory);
    EXPECT_EQ(code_of(rmdir(kRootId, "d")), Errno::NotEmpty);
    EXPECT_EQ(code_of(unlink(kRootId, "absent")), Errno::NotFound);
    EXPECT_EQ(code_of(unlink(f, "x")), Errno::NotDirectory);
    EXPECT_EQ(code_of(create(f, "x")), Errno::NotDirectory);
    EXPECT_EQ(code_of(mkdir(f, "x")), Errno::NotDirectory);
    EXPECT_EQ(code_of(mkdir(kRootId, "f")), Errno::Exists);
    EXPECT_EQ(code_of(mkdir(FileId(99), "x")), Errno::NotFound);
    EXPECT_EQ(code_of(create(kRootId, "d", false)), Errno::IsDirectory);
    EXPECT_EQ(code_of(create(kRootId, "f", true)), Errno::Exists);
    EXPECT_EQ(take(create(kRootId, "f", false)).entry->id, f);
    EXPECT_EQ(code_of(files->open(root, d, {true, false})), Errno::IsDirectory);
    EXPECT_EQ(code_of(truncate(d, 0)), Errno::IsDirectory);
    EXPECT_EQ(code_of(files->readdir(root, f, 0, Listing::NamesOnly,
                                     [](const DirectoryEntry&) { return true; })),
              Errno::NotDirectory);
    EXPECT_NE(code_of(rmdir(kRootId, ".")), kOk);
    EXPECT_NE(code_of(rmdir(d, "..")), kOk);
}

TEST_F(FileSystemTest, Rename) {
    const FileId d = make_directory(kRootId, "d");
    const FileId e = make_directory(kRootId, "e");
    const FileId full = make_directory(kRootId, "full");
    make_file(full, "inside");
    const FileId f = make_file(kRootId, "f", "f");
    make_file(kRootId, "g", "g");
    const std::string before = checksum();
    EXPECT_EQ(code_of(rename(kRootId, "absent", kRootId, "x")), Errno::NotFound);
    EXPECT_EQ(code_of(rename(kRootId, "f", FileId(99), "x")), Errno::NotFound);
    EXPECT_EQ(code_of(rename(kRootId, "f", f, "x")), Errno::NotDirectory);
    EXPECT_EQ(code_of(rename(kRootId, "f", kRootId, "d")), Errno::IsDirectory);
    EXPECT_EQ(code_of(rename(kRootId, "d", kRootId, "f")), Errno::NotDirectory);
    EXPECT_EQ(code_of(rename(kRootId, "d", kRootId, "full")), Errno::NotEmpty);
    EXPECT_EQ(code_of(rename(kRootId, "full", kRootId, "x")), Errno::NotEmpty);
    EXPECT_EQ(code_of(rename(kRootId, "full", kRootId, "d")), Errno::NotEmpty);
    EXPECT_EQ(code_of(rename(kRootId, "d", d, "x")), Errno::Invalid);
    // Onto itself: success, and nothing happens.
    EXPECT_EQ(take(rename(kRootId, "f", kRootId, "f")), f);
    EXPECT_EQ(take(rename(kRootId, "d", kRootId, "d")), d);
    EXPECT_EQ(code_of(rename(kRootId, "absent", kRootId, "absent")), Errno::NotFound);
    EXPECT_EQ(checksum(), before);
    const FileId deep = make_directory(e, "deep");
    EXPECT_EQ(code_of(rename(kRootId, "e", deep, "x")), Errno::Invalid);

    EXPECT_EQ(take(rename(kRootId, "f", kRootId, "g")), f);
    EXPECT_EQ(content(f), "f");
    EXPECT_EQ(id_of("g"), f);
    EXPECT_EQ(take(rename(kRootId, "d", e, "d2")), d);
    EXPECT_EQ(take(rename(e, "d2", e, "deep")), d);
}

TEST_F(FileSystemTest, ARenameWhoseSourceIsAnotherFileByThenIsRefused) {
    make_directory(kRootId, "d");
    make_file(id_of("d"), "f", "ours");
    start_with_fake();
    files->rename(order_with([](const auto&) {}), id_of("d"), "f", kRootId, "g");
    ASSERT_EQ(fake.submissions.size(), 1U);
    const replication::Submission& submission = fake.submissions[0];
    EXPECT_TRUE(submission.check(*take(store->read()), submission.operation));
    const auto apply = [&](const Operation& operation) {
        ASSERT_EQ(test::result_of(*store, operation, {NodeId(0), directory.now}), 0);
    };
    apply(Rename{"d/f", "d/ours"});
    apply(CreateFile{"d/f"});
    EXPECT_EQ(code_of(submission.check(*take(store->read()), submission.operation)),
              Errno::NotFound)
        << "what others have put in its place stays there";
}

/// Peers before 9.1.7 damage their tree by such a message.
TEST_F(FileSystemTest, ARenameThatMeetsAFullDirectoryIsNotSent) {
    make_directory(kRootId, "full");
    make_directory(kRootId, "d");
    start_with_fake();
    files->rename(order_with([](const auto&) {}), kRootId, "full", kRootId, "new");
    files->rename(order_with([](const auto&) {}), kRootId, "d", kRootId, "full");
    ASSERT_EQ(fake.submissions.size(), 2U);
    test::apply_alone(*store, CreateFile{"full/inside"});
    for (const auto& submission : fake.submissions) {
        EXPECT_EQ(code_of(submission.check(*take(store->read()), submission.operation)),
                  Errno::NotEmpty);
    }
}

TEST_F(FileSystemTest, RenameAndLocks) {
    const FileId lock = make_directory(make_directory(kRootId, "priv"), "lock");
    make_directory(make_directory(lock, "l"), "inside");
    make_file(lock, "f");
    EXPECT_EQ(code_of(rename(lock, "l", lock, "m")), Errno::NoAccess);
    EXPECT_EQ(code_of(rename(lock, "f", lock, "g")), kOk);
}

TEST_F(FileSystemTest, OneGuestInTheWholeCluster) {
    const FileId nodes = make_directory(kRootId, "nodes");
    const FileId a = make_directory(make_directory(nodes, "a"), "lxc");
    const FileId b = make_directory(make_directory(nodes, "b"), "lxc");
    make_file(a, "100.conf");
    make_file(b, "x");
    EXPECT_EQ(code_of(create(b, "100.conf")), Errno::Exists);
    EXPECT_EQ(code_of(create(b, "100.conf", false)), Errno::Exists);
    EXPECT_EQ(code_of(rename(b, "x", b, "100.conf")), Errno::Exists);
    EXPECT_EQ(code_of(rename(a, "100.conf", b, "100.conf")), kOk);
}

// --- What others do between a request and its answer ---

TEST_F(FileSystemTest, CreatingWithoutExclusiveOpensWhateverOthersDoWithTheName) {
    start_with_fake();
    const auto apply = [&](const Operation& operation) {
        const auto batch = take(store->begin());
        replication::Outcome outcome;
        outcome.inode = batch->apply(operation, Stamp()).inode;
        outcome.sequence = take(batch->commit());
        return outcome;
    };
    std::optional<Result<ChangeEffect>> created;
    const auto keep = [&](Result<ChangeEffect> result) { created = std::move(result); };
    files->create(order_with(keep), kRootId, "f", {.open = kReadWrite});
    ASSERT_EQ(fake.completions.size(), 1U);
    // Another node was faster, and has removed it again.
    replication::Completion(fake.completions[0])(fail(Errno::Exists));
    ASSERT_FALSE(created.has_value()) << "it is made anew";
    ASSERT_EQ(fake.completions.size(), 2U);
    replication::Completion(fake.completions[1])(apply(CreateFile{"f"}));
    ASSERT_TRUE(created.has_value() && created->has_value());
    EXPECT_EQ((*created)->entry->id, id_of("f"));

    created.reset();
    apply(Delete{"f"});
    files->create(order_with(keep), kRootId, "f", {.open = kReadWrite});
    ASSERT_EQ(fake.completions.size(), 3U);
    const auto theirs = apply(CreateFile{"f"});
    replication::Completion(fake.completions[2])(fail(Errno::Exists));
    ASSERT_TRUE(created.has_value() && created->has_value());
    EXPECT_EQ((*created)->entry->id, to_file_id(theirs.inode));
}

TEST_F(FileSystemTest, AGuestThatIsConfiguredElsewhereIsNotTriedForEver) {
    const FileId nodes = make_directory(kRootId, "nodes");
    make_file(make_directory(make_directory(nodes, "a"), "lxc"), "100.conf");
    make_directory(make_directory(nodes, "b"), "lxc");
    const auto before = sequencer->status().submitted;
    EXPECT_EQ(code_of(create(id_of("nodes/b/lxc"), "100.conf", false)), Errno::Exists);
    EXPECT_EQ(sequencer->status().submitted, before + 1);
}

TEST_F(FileSystemTest, AFileThatIsRemovedBeforeItsCreationIsAnsweredIsOpen) {
    start_with_fake();
    std::optional<Result<ChangeEffect>> created;
    const auto keep = [&](Result<ChangeEffect> result) { created = std::move(result); };
    files->create(order_with(keep), kRootId, "f", {.exclusive = true, .open = kReadWrite});
    ASSERT_EQ(fake.completions.size(), 1U);
    replication::Outcome outcome;
    {
        const auto batch = take(store->begin());
        outcome.inode = batch->apply(CreateFile{"f"}, Stamp()).inode;
        batch->apply(Delete{"f"}, Stamp());
        outcome.sequence = take(batch->commit());
    }
    fake.completions.front()(outcome);
    ASSERT_TRUE(created.has_value());
    ASSERT_TRUE(created->has_value()) << "the kernel would create it once more";
    EXPECT_EQ((*created)->entry->id, to_file_id(outcome.inode));
    EXPECT_EQ(take(files->read(*(*created)->file, 0, 10)), "");
}

}  // namespace
}  // namespace cfsgate::gateway
