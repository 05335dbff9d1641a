// SPDX-License-Identifier: Apache-2.0
// Virtual entries, permissions, listings, times and deadlines.
#include "gateway/file_system/file_system.h"

#include <chrono>
#include <string>
#include <vector>

#include "replication/values/log.h"
#include "tests/support/vectors.h"
#include "tests/unit/gateway/file_system/file_system_fixture.h"

namespace cfsgate::gateway {
namespace {

using test::take;

// --- Virtual entries ---

TEST_F(FileSystemTest, VirtualEntriesHideThoseOfTheTree) {
    for (const VirtualName& row : kVirtualNames) {
        const std::string name(row.name);
        ASSERT_EQ(test::result_of(*store, CreateFile{name}), 0);
        EXPECT_EQ(take(files->lookup(root, kRootId, name)).id, to_file_id(row.entry));
        EXPECT_EQ(take(files->resolve(name)), to_file_id(row.entry));
        EXPECT_EQ(code_of(mkdir(kRootId, name)), Errno::Exists);
        EXPECT_EQ(code_of(create(kRootId, name)), Errno::Exists);
        EXPECT_EQ(code_of(unlink(kRootId, name)), Errno::NoAccess);
        EXPECT_EQ(code_of(rmdir(kRootId, name)), Errno::NoAccess);
        EXPECT_EQ(code_of(rename(kRootId, name, kRootId, "x")), Errno::NoAccess);
        EXPECT_EQ(code_of(set_mtime(to_file_id(row.entry), 5)), Errno::NoAccess);
    }
    make_file(kRootId, "f");
    EXPECT_EQ(code_of(rename(kRootId, "f", kRootId, ".version")), Errno::NoAccess);
    std::multiset<std::string> names;
    take(files->readdir(root, kRootId, 0, Listing::NamesOnly, [&](const DirectoryEntry& entry) {
        names.emplace(entry.name);
        return true;
    }));
    EXPECT_EQ(names.size(), 2 + kVirtualEntries + 1);
    EXPECT_EQ(names.count(".version"), 1U);
    // Only in the root.
    const FileId d = make_directory(kRootId, "d");
    EXPECT_EQ(code_of(create(d, ".version")), kOk);
}

TEST_F(FileSystemTest, LinksAndTheirQuorumBit) {
    EXPECT_EQ(take(files->readlink(to_file_id(VirtualEntry::Local))), "nodes/node1");
    EXPECT_EQ(take(files->attributes(to_file_id(VirtualEntry::Local))).size, 11U);
    EXPECT_EQ(take(files->attributes(to_file_id(VirtualEntry::Local))).mode, 0755U);
    EXPECT_EQ(code_of(files->readlink(to_file_id(VirtualEntry::Version))), Errno::Invalid);
    EXPECT_EQ(code_of(files->readlink(kRootId)), Errno::Invalid);
}

TEST_F(FileSystemTest, AVirtualTextStaysUnderItsHandle) {
    const FileId id = to_file_id(VirtualEntry::VmList);
    const auto file = take(files->open(root, id, {true, false}));
    const std::string before = take(files->read(*file, 0, 4096));
    EXPECT_EQ(before, test::read_file(test::data_path("vectors/virtual-files/vmlist-empty.txt")));
    for (const char* path : {"nodes", "nodes/a", "nodes/a/lxc"}) {
        ASSERT_EQ(test::result_of(*store, MakeDirectory{path}), 0);
    }
    ASSERT_EQ(test::result_of(*store, CreateFile{"nodes/a/lxc/100.conf"}), 0);
    EXPECT_EQ(take(files->read(*file, 0, 4096)), before);
    EXPECT_EQ(take(files->read(*file, 3, 4)), before.substr(3, 4));
    EXPECT_EQ(take(files->read(*file, UINT64_MAX, 4)), "");
    EXPECT_NE(content(id), before);
}

TEST_F(FileSystemTest, WritingVirtualFiles) {
    bool debug = false;
    options.set_debug = [&](bool on) { debug = on; };
    start();
    for (const VirtualName& row : kVirtualNames) {
        if (row.is_link || row.entry == VirtualEntry::Debug) continue;
        const auto file = take(files->open(root, to_file_id(row.entry), kReadWrite));
        EXPECT_EQ(code_of(write(*file, 0, "1\n")), Errno::InputOutput) << row.name;
        EXPECT_EQ(code_of(truncate(to_file_id(row.entry), 0)), Errno::InputOutput) << row.name;
    }
    const auto file = take(files->open(root, to_file_id(VirtualEntry::Debug), kReadWrite));
    EXPECT_EQ(take(write(*file, 0, "1\nand more")), 2U);
    EXPECT_TRUE(debug);
    for (const char* text : {"", "1", "2\n", "on"}) {
        EXPECT_EQ(code_of(write(*file, 0, text)), Errno::InputOutput) << text;
    }
    EXPECT_EQ(code_of(write(*file, 1, "0\n")), Errno::InputOutput);
    EXPECT_EQ(code_of(truncate(to_file_id(VirtualEntry::Debug), 0)), kOk);
    EXPECT_TRUE(debug);
    EXPECT_EQ(take(write(*file, 0, "0\n")), 2U);
    EXPECT_FALSE(debug);
}

TEST_F(FileSystemTest, TruncatingVirtualFilesIsForRootAlone) {
    who = www_data;
    for (const VirtualEntry entry : {VirtualEntry::Version, VirtualEntry::Debug}) {
        EXPECT_EQ(code_of(truncate(to_file_id(entry), 0)), Errno::NoAccess);
    }
}

TEST_F(FileSystemTest, TheLogBeginsWithTheStart) {
    const auto text = nlohmann::json::parse(content(to_file_id(VirtualEntry::ClusterLog)));
    ASSERT_EQ(text["data"].size(), 1U);
    EXPECT_EQ(text["data"][0]["msg"], "starting cluster log");
    EXPECT_EQ(text["data"][0]["pid"], ::getpid());
}

// --- Permissions ---

TEST_F(FileSystemTest, WhoMayDoWhat) {
    const FileId f = make_file(kRootId, "f", "text");
    const FileId priv = make_directory(kRootId, "priv");
    const FileId key = make_file(priv, "key", "secret");
    const std::string before = checksum();
    struct Fixed final : GroupSource {
        std::vector<gid_t> groups_of(const Caller&) const override { return {kWwwData}; }
    } const member;
    const Caller by_group{1000, 1000, 0, &member};
    for (const Caller& caller : {www_data, other, by_group}) {
        who = caller;
        const bool is_member = caller.uid == 33 || caller.groups != nullptr;
        EXPECT_EQ(code_of(files->open(who, f, {true, false})), is_member ? kOk : Errno::NoAccess);
        EXPECT_EQ(code_of(files->open(who, f, kReadWrite)), Errno::NoAccess);
        EXPECT_EQ(code_of(files->open(who, to_file_id(VirtualEntry::Version), {true, false})),
                  is_member ? kOk : Errno::NoAccess);
        EXPECT_EQ(code_of(files->open(who, to_file_id(VirtualEntry::Debug), kReadWrite)),
                  Errno::NoAccess);
        EXPECT_EQ(code_of(files->open(who, key, {true, false})), Errno::NoAccess);
        EXPECT_EQ(code_of(files->lookup(who, priv, "key")), Errno::NoAccess);
        EXPECT_EQ(code_of(files->readdir(who, priv, 0, Listing::NamesOnly,
                                         [](const DirectoryEntry&) { return true; })),
                  Errno::NoAccess);
        EXPECT_EQ(code_of(files->readdir(who, kRootId, 0, Listing::NamesOnly,
                                         [](const DirectoryEntry&) { return true; })),
                  kOk);
        EXPECT_EQ(take(files->granted(who, f)), is_member ? R_OK : 0);
        EXPECT_EQ(code_of(create(kRootId, "new")), Errno::NoAccess);
        EXPECT_EQ(code_of(mkdir(kRootId, "new")), Errno::NoAccess);
        EXPECT_EQ(code_of(unlink(kRootId, "f")), Errno::NoAccess);
        EXPECT_EQ(code_of(rename(kRootId, "f", kRootId, "g")), Errno::NoAccess);
        EXPECT_EQ(code_of(truncate(f, 0)), Errno::NoAccess);
        EXPECT_EQ(code_of(set_mtime(f, 1)), Errno::NoAccess);
        EXPECT_EQ(code_of(chmod(who, f, 0640)), Errno::NotPermitted);
    }
    EXPECT_EQ(checksum(), before);
}

TEST_F(FileSystemTest, WithoutQuorumNothingIsSubmitted) {
    const FileId d = make_directory(kRootId, "d");
    const FileId f = make_file(kRootId, "f", "text");
    start_with_fake();
    const auto file = take(files->open(root, f, kReadWrite));
    fake.is_quorate = false;
    EXPECT_EQ(code_of(create(kRootId, "new")), Errno::NoAccess);
    EXPECT_EQ(code_of(mkdir(kRootId, "new")), Errno::NoAccess);
    EXPECT_EQ(code_of(mkdir(kRootId, "d")), Errno::Exists);
    EXPECT_EQ(code_of(unlink(kRootId, "f")), Errno::NoAccess);
    EXPECT_EQ(code_of(rmdir(kRootId, "d")), Errno::NoAccess);
    EXPECT_EQ(code_of(rename(kRootId, "f", kRootId, "g")), Errno::NoAccess);
    EXPECT_EQ(code_of(write(*file, 0, "x")), Errno::NoAccess);
    EXPECT_EQ(code_of(truncate(f, 0)), Errno::NoAccess);
    EXPECT_EQ(code_of(truncate(*file, 0)), Errno::NoAccess);
    EXPECT_EQ(code_of(set_mtime(d, 0)), Errno::NoAccess);
    EXPECT_EQ(code_of(chmod(root, f, 0640)), kOk);
    EXPECT_TRUE(fake.submissions.empty());
    EXPECT_EQ(take(files->attributes(f)).mode, 0440U);
    EXPECT_EQ(take(files->attributes(d)).mode, 0555U);
    EXPECT_EQ(take(files->attributes(kRootId)).mode, 0755U);
    EXPECT_EQ(take(files->attributes(to_file_id(VirtualEntry::Local))).mode, 0555U);
    EXPECT_EQ(content(f), "text");
}

TEST_F(FileSystemTest, LenientChmodIsCounted) {
    const FileId f = make_file(kRootId, "f");
    EXPECT_EQ(code_of(chmod(root, f, 0777)), Errno::NotPermitted);
    EXPECT_EQ(code_of(chown(root, f, 1000, 1000)), Errno::NotPermitted);
    EXPECT_EQ(files->counters().ignored_chmods, 0U);
    options.chmod_policy = ChmodPolicy::Lenient;
    start();
    EXPECT_EQ(code_of(chmod(root, f, 0640)), kOk);
    EXPECT_EQ(files->counters().ignored_chmods, 0U);
    EXPECT_EQ(code_of(chmod(root, f, 0777)), kOk);
    EXPECT_EQ(code_of(chown(root, f, 1000, 1000)), kOk);
    EXPECT_EQ(code_of(chmod(other, f, 0777)), Errno::NotPermitted);
    EXPECT_EQ(files->counters().ignored_chmods, 2U);
    EXPECT_EQ(take(files->attributes(f)).mode, 0640U);
}

// --- Listing ---

TEST_F(FileSystemTest, ListingsGoOnWhileOthersComeAndGo) {
    const FileId d = make_directory(kRootId, "d");
    for (std::size_t page = 1; page <= 14; ++page) {
        for (int i = 0; i < 12; ++i) make_file(d, "stay" + std::to_string(i));
        std::multiset<std::string> names;
        std::uint64_t cookie = 0;
        for (int round = 0;; ++round) {
            std::size_t taken = 0;
            take(files->readdir(root, d, cookie, Listing::WithAttributes,
                                [&](const DirectoryEntry& entry) {
                                    EXPECT_GT(entry.cookie, cookie);
                                    cookie = entry.cookie;
                                    names.emplace(entry.name);
                                    if (entry.attributes) {
                                        EXPECT_EQ(entry.attributes->id, entry.id);
                                    }
                                    return ++taken < page;
                                }));
            if (taken == 0) break;
            // Between the pages one comes and the one from before goes.
            const std::string guest = "guest" + std::to_string(round);
            if (round < 5) make_file(d, guest);
            if (round > 0 && round < 5) take(unlink(d, "guest" + std::to_string(round - 1)));
        }
        for (int i = 0; i < 12; ++i) EXPECT_EQ(names.count("stay" + std::to_string(i)), 1U) << page;
        EXPECT_EQ(names.count("."), 1U);
        EXPECT_EQ(names.count(".."), 1U);
        // A name that came during the listing need not be in it.
        for (int i = 0; i < 5; ++i) names.emplace("guest" + std::to_string(i));
        for (const std::string& name : names) {
            if (name[0] != '.') unlink(d, name).has_value();
        }
    }
}

TEST_F(FileSystemTest, TheRootIsListedInPagesOfOne) {
    make_file(kRootId, "f");
    std::vector<std::string> names;
    std::uint64_t cookie = 0;
    for (bool more = true; more;) {
        more = false;
        take(files->readdir(root, kRootId, cookie, Listing::NamesOnly,
                            [&](const DirectoryEntry& entry) {
                                cookie = entry.cookie;
                                names.emplace_back(entry.name);
                                more = true;
                                return false;
                            }));
    }
    EXPECT_EQ(names.size(), 2 + kVirtualEntries + 1);
    EXPECT_EQ(names.front(), ".");
    EXPECT_EQ(names.back(), "f");
    take(files->readdir(root, kRootId, UINT64_MAX, Listing::NamesOnly, [](const DirectoryEntry&) {
        ADD_FAILURE() << "behind the end";
        return true;
    }));
    EXPECT_EQ(code_of(files->readdir(root, FileId(99), 0, Listing::NamesOnly,
                                     [](const DirectoryEntry&) { return true; })),
              Errno::StaleHandle);
}

// --- Times and locks ---

TEST_F(FileSystemTest, Times) {
    const FileId f = make_file(kRootId, "f");
    EXPECT_EQ(take(set_mtime(f, 5)).mtime, 5U);
    EXPECT_EQ(take(set_mtime(f, 0)).mtime, 0U);
    EXPECT_EQ(take(set_mtime(f, UINT32_MAX)).mtime, UINT32_MAX);
    EXPECT_EQ(code_of(set_mtime(f, -1)), Errno::Invalid);
    EXPECT_EQ(code_of(set_mtime(f, std::int64_t{UINT32_MAX} + 1)), Errno::Invalid);
    EXPECT_EQ(code_of(set_mtime(kRootId, 5)), Errno::NoAccess);
    EXPECT_EQ(code_of(set_mtime(FileId(99), 5)), Errno::StaleHandle);
}

TEST_F(FileSystemTest, AnExpiredLockIsReleasedByTime0) {
    const FileId lock = make_directory(make_directory(kRootId, "priv"), "lock");
    const FileId l = make_directory(lock, "l");
    EXPECT_EQ(code_of(set_mtime(l, 0)), Errno::NoAccess);
    directory.now += 120;
    EXPECT_EQ(code_of(set_mtime(l, 0)), Errno::NoAccess);
    directory.now += 1;
    EXPECT_EQ(code_of(set_mtime(l, 0)), kOk);
    EXPECT_EQ(code_of(files->lookup(root, lock, "l")), Errno::NotFound);
    // One that is refreshed counts anew; a full one cannot go.
    const FileId m = make_directory(lock, "m");
    directory.now += 100;
    EXPECT_EQ(code_of(set_mtime(m, directory.now)), kOk);
    directory.now += 100;
    EXPECT_EQ(code_of(set_mtime(m, 0)), Errno::NoAccess);
    make_file(m, "inside");
    directory.now += 100;
    EXPECT_EQ(code_of(set_mtime(m, 0)), Errno::NotEmpty);
}

TEST_F(FileSystemTest, ARemovedLockCannotBeRenewed) {
    const FileId locks = make_directory(make_directory(kRootId, "priv"), "lock");
    const FileId lock = make_directory(locks, "l");
    take(rmdir(locks, "l"));
    EXPECT_EQ(code_of(set_mtime(lock, directory.now)), Errno::StaleHandle);
}

// --- Deadlines, changes of others ---

TEST_F(FileSystemTest, NobodyWaitsForEver) {
    const FileId f = make_file(kRootId, "f");
    make_directory(kRootId, "d");
    options.deadline = std::chrono::milliseconds(20);
    start_with_fake();
    const auto file = take(files->open(root, f, kReadWrite));
    EXPECT_EQ(code_of(create(kRootId, "new")), Errno::TimedOut);
    EXPECT_EQ(code_of(mkdir(kRootId, "new")), Errno::TimedOut);
    EXPECT_EQ(code_of(unlink(kRootId, "f")), Errno::TimedOut);
    EXPECT_EQ(code_of(rmdir(kRootId, "d")), Errno::TimedOut);
    EXPECT_EQ(code_of(rename(kRootId, "f", kRootId, "g")), Errno::TimedOut);
    EXPECT_EQ(code_of(write(*file, 0, "x")), Errno::TimedOut);
    EXPECT_EQ(code_of(truncate(f, 0)), Errno::TimedOut);
    EXPECT_EQ(code_of(set_mtime(f, 1)), Errno::TimedOut);
    EXPECT_EQ(code_of(wait_for<void>([&](auto done) { files->sync_all(done); })), Errno::TimedOut);
    EXPECT_EQ(files->counters().timed_out, 9U);
    // A late answer reaches nobody twice.
    for (const auto& late : fake.completions) late(fail(Errno::InputOutput));
    for (const auto& late : fake.syncs) late({});
    // They hold handles, which must not outlive the file system.
    fake.completions.clear();
}

TEST_F(FileSystemTest, ALockThatIsMadeAfterItsCallerWasAnsweredIsReleased) {
    const FileId locks = make_directory(make_directory(kRootId, "priv"), "lock");
    options.deadline = std::chrono::milliseconds(20);
    start_with_fake();
    EXPECT_EQ(code_of(mkdir(locks, "storage")), Errno::TimedOut);
    const auto made = test::apply_alone(*store, MakeDirectory{"priv/lock/storage"});
    fake.completions.front()(replication::Outcome{0, made.inode, made.version, {}});
    ASSERT_EQ(fake.submissions.size(), 2U);
    EXPECT_EQ(std::get<Delete>(fake.submissions.back().operation).path, "priv/lock/storage");
    fake.completions.clear();
}

TEST_F(FileSystemTest, SinksHearOfChanges) {
    std::vector<store::Change> seen;
    files->add_invalidation_sink(
        [&](const std::vector<store::Change>& changes) { seen = changes; });
    make_directory(kRootId, "d");
    ASSERT_EQ(seen.size(), 1U);
    EXPECT_EQ(seen[0].kind, store::Change::Kind::Created);
}

}  // namespace
}  // namespace cfsgate::gateway
