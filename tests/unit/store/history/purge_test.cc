// SPDX-License-Identifier: Apache-2.0
#include "store/history/purge.h"

#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <future>

#include "store/files/journal.h"
#include "store/history/purged.h"
#include "tests/support/prng.h"
#include "tests/support/wait_for.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {
namespace {

using test::take;

using Names = std::vector<std::string>;

constexpr const char* kSecret = "Tr0ub4dor&3-is-the-secret";

class PurgeTest : public HistoryTest {
protected:
    PurgeTest() { other.options.boot_id = system_boot_id; }

    std::string large_secret() const {
        std::string text;
        while (text.size() < 200000) text += kSecret;
        return text;
    }
    /// Nothing is left of it, and the present is what it was, over every kind of start.
    void expect_purged(const std::string& path) {
        const Listing before = now();
        const std::string checksum = test::checksum_of(*store);
        take(store->purge_history(path));
        EXPECT_EQ(holders(kSecret), Names{});
        for (const bool power_cut : {false, true}) {
            restart(power_cut);
            EXPECT_EQ(now(), before);
            EXPECT_EQ(test::checksum_of(*store), checksum);
            EXPECT_EQ(holders(kSecret), Names{});
        }
        // Without its snapshots it comes from the journal alone.
        store.reset();
        for (const auto& name : directory.files("snapshot.")) {
            std::filesystem::remove(directory.file(name));
        }
        directory.pretend_power_cut();
        store = directory.open();
        EXPECT_EQ(test::checksum_of(*store), checksum);
        put("after", "x");
    }

    test::StoreDirectory other;  ///< of another node
};

TEST_F(PurgeTest, ADeletedFilesContentIsGoneAndItsFactsStay) {
    apply(MakeDirectory{"priv"});
    put("priv/key", kSecret);
    put("priv/large", large_secret());
    put("other", "stays");
    take(store->past().create_snapshot("with-it"));
    take(store->past().write_snapshot());
    apply(Delete{"priv/key"});
    apply(Delete{"priv/large"});
    const Sequence end = last();
    ASSERT_NE(holders(kSecret), Names{});
    const auto records = take(history().find({}));
    expect_purged("priv");
    const auto after =
        take(history().find({.until = 1700000000, .from = Sequence(end.value() + 1)}));
    ASSERT_EQ(after.size(), records.size());
    for (std::size_t i = 0; i < records.size(); ++i) {
        EXPECT_EQ(after[i].path, records[i].path);
        EXPECT_EQ(after[i].bytes, records[i].bytes);
        EXPECT_EQ(after[i].version, records[i].version);
    }
    const auto past = history();
    const auto tree = take(past.tree_at(take(past.locate(std::string("with-it")))));
    const ReadView* const view = &tree;
    const Inode key = take(view->inode(take(view->resolve("priv/key"))));
    EXPECT_EQ(key.size, std::string(kSecret).size());
    EXPECT_EQ(take(view->content(key)), std::string(key.size, '\0'));
    EXPECT_TRUE(take(past.purged()).has(key.number, tree.journal()));
    EXPECT_FALSE(take(past.purged()).has(take(view->resolve("other")), tree.journal()));
}

TEST_F(PurgeTest, TheFileIsStillThereWithItsPresentContent) {
    put("f", std::string(kSecret) + " and more");
    put("f", "what is there now");
    take(store->past().write_snapshot());
    expect_purged("f");
    EXPECT_EQ(test::content_of(*store, "f"), "what is there now");
}

/// Parts of the present content come from a write whose other parts must go.
TEST_F(PurgeTest, APieceOfAnOldWriteThatIsStillThereStays) {
    put("f", std::string("keep ") + kSecret + " keep");
    apply(WriteFile{"f", std::string(std::string(kSecret).size(), '-'), 5, false});
    const std::string content = test::content_of(*store, "f");
    expect_purged("f");
    EXPECT_EQ(test::content_of(*store, "f"), content);
}

TEST_F(PurgeTest, ItIsFollowedThroughRenames) {
    put("f.tmp", kSecret);
    apply(Rename{"f.tmp", "f"});
    apply(Rename{"f", "elsewhere"});
    apply(WriteFile{"elsewhere", std::string("2") + kSecret, 0, true});
    apply(Delete{"elsewhere"});
    expect_purged("f");
}

TEST_F(PurgeTest, AGuestIsPurgedUnderEveryNodeThatHadIt) {
    for (const char* path : {"nodes", "nodes/a", "nodes/a/lxc", "nodes/b", "nodes/b/lxc"})
        apply(MakeDirectory{path});
    const auto save = [&](const std::string& content) {
        put("nodes/a/lxc/100.conf.tmp.7", content);
        apply(Rename{"nodes/a/lxc/100.conf.tmp.7", "nodes/a/lxc/100.conf"});
    };
    save(kSecret);
    put("nodes/a/lxc/101.conf", "of another guest");
    apply(Delete{"nodes/a/lxc/101.conf"});
    save("harmless");
    apply(Rename{"nodes/a/lxc/100.conf", "nodes/b/lxc/100.conf"});
    expect_purged("nodes/b/lxc/100.conf");
    EXPECT_NE(holders("of another guest"), Names{});
}

TEST_F(PurgeTest, TakeoversAndLostTrees) {
    put("f", kSecret);
    const auto leader = other.open();
    for (int i = 0; i < 8; ++i) {
        test::apply_alone(*leader, CreateFile{"theirs" + std::to_string(i)}, {NodeId(2), 2000});
    }
    test::apply_alone(*leader, CreateFile{"f"}, {NodeId(2), 2000});
    test::apply_alone(*leader, WriteFile{"f", std::string("2") + kSecret, 0, true});
    take_over(*leader);
    test::apply_alone(*leader, WriteFile{"f", "harmless", 0, true});
    take_over(*leader);
    ASSERT_FALSE(directory.files("lost.").empty());
    ASSERT_NE(holders(kSecret), Names{});
    expect_purged("f");
    EXPECT_EQ(test::content_of(*store, "f"), "harmless");
}

/// The tree from before a join has other files under the numbers of the cluster's.
TEST_F(PurgeTest, AnotherTreesFileWithTheSameNumberKeepsItsPast) {
    put("ours", "what stays");
    take(store->past().create_snapshot("before-the-join"));
    const Sequence before = last();
    const InodeNumber number = test::inode_of(*store, "ours").number;
    const auto leader = other.open();
    test::apply_alone(*leader, CreateFile{"theirs"}, {NodeId(2), 2000});
    test::apply_alone(*leader, WriteFile{"theirs", kSecret, 0, true}, {NodeId(2), 2000});
    ASSERT_EQ(test::inode_of(*leader, "theirs").number, number);
    take_over(*leader);
    const Sequence joined = last();
    apply(Delete{"theirs"});

    expect_purged("theirs");
    const Listing old{{"ours", "file what stays 1700000000"}};
    EXPECT_EQ(at(std::string("before-the-join")), old);
    EXPECT_EQ(at(Sequence(before)), old);
    const Purged purged = take(history().purged());
    EXPECT_FALSE(purged.has(number, before));
    EXPECT_TRUE(purged.has(number, joined));
}

/// This node was away when the file got its present name.
TEST_F(PurgeTest, AFileIsFollowedThroughATakeover) {
    const auto leader = other.open();
    const Stamp stamp{NodeId(3), 1700000000};
    for (const Operation& operation :
         {Operation(CreateFile{"f.tmp"}), Operation(WriteFile{"f.tmp", kSecret, 0, true})}) {
        apply(operation);
        test::apply_alone(*leader, operation, stamp);
    }
    test::apply_alone(*leader, Rename{"f.tmp", "f"}, stamp);
    take_over(*leader);
    apply(Delete{"f"});
    expect_purged("f");
}

/// Somebody changes the file and makes a snapshot while a purge begins.
TEST_F(PurgeTest, ANewerSnapshotKeepsItsContent) {
    put("f", "of before");
    const Sequence upto = last();
    const auto before = take(history().tree_at(upto));
    put("f", "what is there now");
    const std::string newer = directory.file(take(store->past().write_snapshot()));
    const std::string bytes = test::read_file(newer);
    const StateFile state = take(read_state_file(directory.path()));
    const PastSource source{directory.path(), state.ids, state.from_empty};
    take(purge_past(source, "f", upto, before));
    EXPECT_EQ(test::read_file(newer), bytes);
}

/// Such as the one who copies the tree to config.db.
TEST_F(PurgeTest, ItWaitsForALongReaderAndChangesGoOn) {
    put("f", kSecret);
    apply(Delete{"f"});
    auto reader = take(store->read());
    test::wait_for([&] { return store->oldest_reader()->age_ms > 200; });
    auto purge = std::async(std::launch::async, [&] { return store->purge_history("f"); });
    for (int i = 0; i < 200 && !HasFailure(); ++i) {
        apply(CreateFile{"n" + std::to_string(i)});
        EXPECT_EQ(purge.wait_for(std::chrono::milliseconds(10)), std::future_status::timeout);
    }
    reader.reset();
    take(purge.get());
    EXPECT_EQ(holders(kSecret), Names{});
}

TEST_F(PurgeTest, OthersKeepTheirPast) {
    put("f", kSecret);
    put("g", "one");
    const Sequence then = last();
    put("g", "two");
    apply(Delete{"f"});
    take(store->purge_history("f"));
    const Listing old = at(then);
    EXPECT_EQ(old.at("g"), "file one 1700000000");
    EXPECT_EQ(store->purge_history("").error().code, Errno::Invalid);
    EXPECT_EQ(store->purge_history("/").error().code, Errno::Invalid);
    EXPECT_EQ(take(store->purge_history("never-was")).records, 0U);
}

/// Right after a recovery or an import nothing is recorded yet, and a purge is one before record 1.
TEST_F(PurgeTest, WhatWasPurgedBeforeTheFirstRecordStaysReadable) {
    Purged purged;
    purged.add(InodeNumber(7), {Sequence(0), Sequence(0)});
    purged.add(InodeNumber(8), {Sequence(0), Sequence(3)});
    purged.add(InodeNumber(8), {Sequence(5), Sequence(6)});
    take(write_purged(directory.path(), purged));
    EXPECT_EQ(take(read_purged(directory.path())).all(), purged.all());
    test::write_file(directory.file(kPurgedFileName), "format 1\n3 7 8\n");
    const Purged old = take(read_purged(directory.path()));
    EXPECT_TRUE(old.has(InodeNumber(8), Sequence(2)));
    EXPECT_FALSE(old.has(InodeNumber(8), Sequence(3)));
    for (const char* damaged : {"", "0 7\n", "format 1\n\n", "format 1\nx\n", "format 1\n3 x\n",
                                "format 2\n3\n", "format 2\n3 4 x\n", "format 3\n3 4 7\n"}) {
        test::write_file(directory.file(kPurgedFileName), damaged);
        EXPECT_FALSE(read_purged(directory.path())) << damaged;
    }
}

/// The past is cut off at a snapshot, but whole segments go. So the oldest one can begin with records
/// that no tree is left for; of these only the path is known.
TEST_F(PurgeTest, RecordsFromBeforeTheOldestSnapshot) {
    begin_anew(8192, 1 << 20, 0);
    for (int i = 0; i < 20; ++i) put("other", std::string(1000, 'x'));
    put("f", kSecret);
    apply(Delete{"f"});
    for (int i = 0; i < 2; ++i) {
        take(store->past().write_snapshot());
        put("other", "newer");
    }
    take(store->past().write_snapshot());
    const auto oldest = take(history().find({.oldest_first = true, .most = 1}));
    ASSERT_GT(oldest.at(0).sequence, Sequence(1));
    ASSERT_LT(oldest.at(0).sequence, take(history().snapshots()).at(0).journal);
    const Names before = holders(kSecret);
    ASSERT_TRUE(std::any_of(before.begin(), before.end(),
                            [](const auto& name) { return name.starts_with("journal."); }));
    take(store->purge_history("f"));
    EXPECT_EQ(holders(kSecret), Names{});
}

TEST_F(PurgeTest, UnmergedContentIsSparedAndItsOtherVersionsAreNot) {
    const auto leader = other.open();
    const auto write = [&](Store& to, const std::string& path, const std::string& content) {
        if (!test::exists_in(to, path)) test::apply_alone(to, CreateFile{path});
        test::apply_alone(to, WriteFile{path, content, 0, true});
    };
    test::apply_alone(*leader, MakeDirectory{"d"});
    for (const char* path : {"d/edited", "d/leaked"}) write(*leader, path, kSecret);
    take_over(*leader);
    put("d/edited", "edited in the fork");
    put("d/new", kSecret);
    put("d/new", "the only copy");
    take(store->past().create_snapshot("fork-1"));
    const Sequence fork = last();
    write(*leader, "d/edited", "edited in the cluster");
    test::apply_alone(*leader, Delete{"d/leaked"});
    take_over(*leader);
    const Listing before = now();

    const std::vector<UnmergedFiles> unmerged{{"fork-1", {"d/edited", "d/new", "elsewhere"}}};
    const PurgeReport report = take(store->purge_history("d", [&] { return unmerged; }));
    ASSERT_EQ(report.unmerged.size(), 1U);
    EXPECT_EQ(report.unmerged[0].paths, (std::set<std::string>{"d/edited", "d/new"}));
    EXPECT_EQ(holders(kSecret), Names{});
    const auto expect_spared = [&] {
        const auto tree = take(history().tree_at(fork));
        const ReadView* const view = &tree;
        const Purged purged = take(read_purged(directory.path()));
        EXPECT_TRUE(listing_of(*view).at("d/edited").starts_with("file edited in the fork "));
        EXPECT_TRUE(listing_of(*view).at("d/new").starts_with("file the only copy "));
        EXPECT_FALSE(purged.has(take(view->resolve("d/new")), fork));
        EXPECT_TRUE(purged.has(take(view->resolve("d/new")), Sequence(fork.value() - 1)));
        EXPECT_TRUE(purged.has(take(view->resolve("d/leaked")), fork));
    };
    expect_spared();
    // The journal alone leads to the same content.
    for (const auto& snapshot : take(history().snapshots())) {
        if (snapshot.kind != SnapshotKind::Automatic)
            take(store->past().delete_snapshot(snapshot.name));
    }
    expect_spared();
    restart(true);
    EXPECT_EQ(now(), before);

    EXPECT_TRUE(take(store->purge_history("d")).unmerged.empty());
    EXPECT_EQ(holders("the only copy"), Names{});
}

TEST_F(PurgeTest, WhatCannotBeReadIsNamed) {
    put("f", kSecret);
    take(store->past().create_snapshot("damaged"));
    const std::string file = directory.files("named.").at(0);
    std::string bytes = test::read_file(directory.file(file));
    bytes.back() ^= 1;
    test::write_file(directory.file(file), bytes);
    test::write_file(directory.file("damaged.tree.mdb"), kSecret);
    apply(Delete{"f"});
    const PurgeReport report = take(store->purge_history("f"));
    EXPECT_EQ(report.unreadable, (std::vector<std::string>{file, "damaged.tree.mdb"}));
}

/// What stands behind a damaged record can still be good, and is never written again.
TEST_F(PurgeTest, ASegmentWithADamagedRecordIsNamedAndStaysAsItIs) {
    put("first", "the damaged one");
    put("key", kSecret);
    put("last", "behind it");
    const std::string segment = directory.files("journal.").back();
    std::string bytes = test::read_file(directory.file(segment));
    bytes[bytes.find("the damaged one")] ^= 1;
    test::write_file(directory.file(segment), bytes);
    const PurgeReport report = take(store->purge_history("key"));
    EXPECT_EQ(report.unreadable, Names{segment});
    EXPECT_EQ(test::read_file(directory.file(segment)), bytes);
}

TEST_F(PurgeTest, TheStoreWorksMeanwhile) {
    put("f", large_secret());
    apply(Delete{"f"});
    std::atomic<bool> ended{false};
    std::thread purge([&] {
        // So many changes can take the tree away under a reader, who has to begin again.
        auto purged = store->purge_history("f");
        while (!purged && purged.error().code == Errno::Busy) purged = store->purge_history("f");
        take(std::move(purged));
        ended = true;
    });
    int made = 0;
    for (; !ended && made < 100000 && !HasFailure(); ++made) {
        const Applied applied = test::apply_alone(*store, CreateFile{"n" + std::to_string(made)});
        EXPECT_TRUE(applied.ok) << to_string(applied.error);
    }
    purge.join();
    EXPECT_EQ(holders(kSecret), Names{});
    const std::string checksum = test::checksum_of(*store);
    restart(true);
    EXPECT_EQ(test::checksum_of(*store), checksum);
}

/// The process ends at any moment of a purge; the store is good, and a second purge does the rest.
TEST_F(PurgeTest, AnEndInTheMiddle) {
    begin_anew(8192, 1 << 20, 1 << 20);
    put("f", large_secret());
    for (int i = 0; i < 20; ++i) {
        put("f", kSecret + std::string(2000, 'x'));
        put("g", std::string(1000, 'y'));
        if (i % 5 == 0) take(store->past().create_snapshot("s" + std::to_string(i)));
    }
    apply(Delete{"f"});
    const std::string checksum = test::checksum_of(*store);
    store.reset();
    test::Prng prng(3);
    int killed = 0;
    for (int round = 0; round < 25; ++round) {
        const pid_t child = ::fork();
        ASSERT_GE(child, 0);
        if (child == 0) {
            const auto mine = directory.open();
            static_cast<void>(mine->purge_history("f"));
            ::_exit(0);
        }
        ::usleep(static_cast<useconds_t>(prng.below(30000)));
        ::kill(child, SIGKILL);
        int status = 0;
        ::waitpid(child, &status, 0);
        if (WIFSIGNALED(status)) ++killed;
        EXPECT_EQ(directory.findings(), "");
        if (round % 3 == 0) directory.pretend_power_cut();
        store = directory.open();
        ASSERT_EQ(test::checksum_of(*store), checksum);
        store.reset();
    }
    EXPECT_GT(killed, 0);
    store = directory.open();
    take(store->purge_history("f"));
    EXPECT_EQ(holders(kSecret), Names{});
}

}  // namespace
}  // namespace cfsgate::store
