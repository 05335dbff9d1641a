// SPDX-License-Identifier: Apache-2.0
#include "store/history/restore_plan.h"

#include "tests/support/prng.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {
namespace {

using test::take;

class RestorePlanTest : public HistoryTest {
protected:
    RestorePlan plan(const std::string& path, const Position& position,
                     std::function<bool(const Inode&)> is_purged = {},
                     bool move_guests = false) const {
        const auto past = history();
        const auto tree = take(past.tree_at(take(past.locate(position))));
        return take(plan_restore(*take(store->read()), *take(tree->read()),
                                 {path, std::move(is_purged), move_guests}));
    }
    Errno refused(const std::string& path, const Position& position) const {
        const auto past = history();
        const auto tree = take(past.tree_at(take(past.locate(position))));
        return plan_restore(*take(store->read()), *take(tree->read()), {path, {}, false})
            .error()
            .code;
    }
    bool can_restore(const std::string& path, const Position& position) const {
        const auto past = history();
        const auto tree = take(past.tree_at(take(past.locate(position))));
        return plan_restore(*take(store->read()), *take(tree->read()), {path, {}, false})
            .has_value();
    }
    /// Each operation must work, as it does on its way through the sequencer.
    std::vector<std::string> perform(const RestorePlan& plan) {
        std::vector<std::string> done;
        for (const Operation& operation : plan.operations) {
            const auto text = describe(operation);
            const Applied applied = test::apply_alone(*store, operation);
            EXPECT_TRUE(applied.ok)
                << text.what << " " << text.path << ": " << to_string(applied.error);
            done.push_back(text.what + " " + text.path +
                           (text.detail.empty() ? "" : " " + text.detail));
        }
        return done;
    }
    std::vector<std::string> restore(const std::string& path, const Position& position) {
        return perform(plan(path, position));
    }
    static std::vector<std::string> left_by(const RestorePlan& plan) {
        std::vector<std::string> paths;
        for (const auto& left : plan.left) paths.push_back(left.path);
        return paths;
    }
    /// Two nodes with a directory for virtual machines each.
    void make_nodes() {
        apply(MakeDirectory{"nodes"}, 1);
        for (const char* node : {"nodes/n1", "nodes/n2"}) {
            apply(MakeDirectory{node}, 1);
            apply(MakeDirectory{std::string(node) + "/qemu-server"}, 1);
        }
    }
};

using Lines = std::vector<std::string>;

constexpr const char* k100On1 = "nodes/n1/qemu-server/100.conf";
constexpr const char* k101On1 = "nodes/n1/qemu-server/101.conf";
constexpr const char* k100On2 = "nodes/n2/qemu-server/100.conf";

TEST_F(RestorePlanTest, ADeletedFileIsMadeAgainWithItsTime) {
    put("d", "", 1);
    apply(Delete{"d"});
    apply(MakeDirectory{"d"}, 5);
    put("d/f", "content", 10);
    const Sequence then = last();
    apply(Delete{"d/f"}, 20);
    apply(Delete{"d"}, 20);
    EXPECT_EQ(restore("d/f", then),
              (Lines{"mkdir d", "mtime d 5", "create d/f", "write d/f 7 bytes", "mtime d/f 10"}));
    EXPECT_EQ(now(), at(then));
    EXPECT_EQ(restore("d/f", then), Lines{}) << "nothing is left to do";
}

TEST_F(RestorePlanTest, AnOverwrittenFileIsOneWrite) {
    put("f", "old", 10);
    const Sequence then = last();
    put("f", "new", 20);
    EXPECT_EQ(restore("f", then), (Lines{"write f 3 bytes", "mtime f 10"}));
    EXPECT_EQ(now(), at(then));
}

TEST_F(RestorePlanTest, ADirectoryComesBackAsAWhole) {
    for (const char* path : {"d", "d/a", "d/a/b", "other"}) apply(MakeDirectory{path}, 10);
    put("d/a/b/f", "deep", 11);
    put("d/g", "", 12);
    const Sequence then = last();
    for (const char* path : {"d/a/b/f", "d/a/b", "d/a", "d/g"}) apply(Delete{path}, 50);
    put("d/new", "was not there", 60);
    put("other/f", "stays", 60);
    const auto before = now();
    restore("d", then);
    Listing expected = at(then);
    expected["other/f"] = before.at("other/f");
    EXPECT_EQ(now(), expected);
}

TEST_F(RestorePlanTest, AFileThatMovedIsRenamedBackAndAFileThatBecameADirectoryGoesBack) {
    for (const char* path : {"a", "b"}) apply(MakeDirectory{path}, 1);
    put("a/f", "moves", 5);
    put("kind", "file", 6);
    const Sequence then = last();
    apply(Rename{"a/f", "b/f"}, 9);
    apply(Delete{"kind"}, 9);
    apply(MakeDirectory{"kind"}, 9);
    put("kind/inner", "x", 9);
    const Inode moved = test::inode_of(*store, "b/f");
    const auto done = restore("", then);
    EXPECT_EQ(done.front(), "rename b/f to a/f");
    EXPECT_EQ(now(), at(then));
    EXPECT_EQ(test::inode_of(*store, "a/f").number, moved.number);
}

/// 100 has migrated and 101 was deleted by mistake: 101 comes back, and nothing is in its way.
TEST_F(RestorePlanTest, AGuestThatIsElsewhereNowDoesNotStopTheOthers) {
    make_nodes();
    put(k100On1, "hundred", 5);
    put(k101On1, "one more", 5);
    const Sequence then = last();
    apply(Rename{k100On1, k100On2}, 9);
    apply(Delete{k101On1}, 9);
    const RestorePlan node = plan("nodes/n1", then);
    EXPECT_EQ(left_by(node), Lines{k100On1});
    EXPECT_EQ(perform(node),
              (Lines{std::string("create ") + k101On1, std::string("write ") + k101On1 + " 8 bytes",
                     std::string("mtime ") + k101On1 + " 5"}));
    EXPECT_EQ(test::content_of(*store, k100On2), "hundred");
}

/// Two machines would write to one disk if a configuration were where its guest does not run.
TEST_F(RestorePlanTest, AGuestStaysWhereItIsAndGetsTheConfigurationOfThen) {
    make_nodes();
    put(k100On1, "memory: 1", 5);
    const Sequence then = last();
    apply(Rename{k100On1, k100On2}, 9);
    put(k100On2, "memory: 2", 9);
    const RestorePlan all = plan("", then);
    ASSERT_EQ(left_by(all), Lines{k100On1});
    EXPECT_EQ(
        all.left[0].why,
        "virtual machine 100 is on node n2 now and is left there; --move-guests moves it back");
    EXPECT_EQ(perform(all), (Lines{std::string("write ") + k100On2 + " 9 bytes",
                                   std::string("mtime ") + k100On2 + " 5"}));
    EXPECT_EQ(test::content_of(*store, k100On2), "memory: 1");

    put(k100On2, "memory: 3", 9);
    restore(k100On2, then);
    EXPECT_EQ(test::content_of(*store, k100On2), "memory: 1") << "by its present name as well";
    restore("nodes/n2", then);
    EXPECT_TRUE(test::exists_in(*store, k100On2)) << "it was not on n2 then, but elsewhere";
}

TEST_F(RestorePlanTest, GuestsMoveBackWhereThatIsAskedFor) {
    make_nodes();
    put(k100On1, "hundred", 5);
    const Sequence then = last();
    // As the management stack writes a file: the inode is another one afterwards.
    apply(Rename{k100On1, k100On2}, 9);
    put("tmp", "changed", 9);
    apply(Rename{"tmp", k100On2}, 9);
    for (const char* part : {"", "nodes/n1", "nodes/n2", k100On1}) {
        SCOPED_TRACE(part);
        const auto done = perform(plan(part, then, {}, true));
        ASSERT_FALSE(done.empty());
        EXPECT_EQ(done.front(), std::string("rename ") + k100On2 + " to " + k100On1);
        EXPECT_FALSE(test::exists_in(*store, k100On2));
        apply(Rename{k100On1, k100On2}, 9);
    }
    apply(Delete{"nodes/n1/qemu-server"}, 9);
    const RestorePlan nowhere = plan("nodes/n2", then, {}, true);
    EXPECT_EQ(left_by(nowhere), Lines{k100On2});
    perform(nowhere);
    EXPECT_TRUE(test::exists_in(*store, k100On2));
}

TEST_F(RestorePlanTest, AVmidThatBelongsToAnotherKindOfGuestStaysThere) {
    make_nodes();
    apply(MakeDirectory{"nodes/n1/lxc"}, 1);
    put(k100On1, "a machine", 5);
    const Sequence then = last();
    apply(Delete{k100On1}, 9);
    put("nodes/n1/lxc/100.conf", "a container", 9);
    const RestorePlan all = plan("", then);
    EXPECT_EQ(left_by(all), Lines{k100On1});
    EXPECT_EQ(perform(all), Lines{});
    perform(plan("", then, {}, true));
    EXPECT_EQ(now(), at(then));
}

TEST_F(RestorePlanTest, WhatWasNotThereAndWhatIsInTheWay) {
    put("early", "x");
    const Sequence then = last();
    apply(MakeDirectory{"d"});
    put("d/f", "x");
    const Sequence later = last();
    EXPECT_EQ(refused("d/f", then), Errno::NotFound);
    apply(Delete{"d/f"});
    apply(Delete{"d"});
    put("d", "a file");
    EXPECT_EQ(refused("d/f", later), Errno::NotDirectory);
}

TEST_F(RestorePlanTest, LocksAndTheClusterStayAsTheyAre) {
    put("corosync.conf", "two nodes");
    const Sequence then = last();
    apply(MakeDirectory{"priv"}, 3);
    apply(MakeDirectory{"priv/lock"}, 3);
    apply(MakeDirectory{"priv/lock/vm-100"}, 3);
    put("priv/secret", "x");
    put("corosync.conf", "three nodes");
    const RestorePlan all = plan("", then);
    ASSERT_EQ(all.left.size(), 1U);
    EXPECT_EQ(all.left[0].path, "corosync.conf");
    EXPECT_EQ(perform(all), (Lines{"delete priv/secret"}));
    EXPECT_TRUE(test::exists_in(*store, "priv/lock/vm-100"));
    restore("corosync.conf", then);
    EXPECT_EQ(test::content_of(*store, "corosync.conf"), "two nodes");
    EXPECT_EQ(refused("priv/lock/vm-100", last()), Errno::Invalid);
}

TEST_F(RestorePlanTest, WhatWasPurgedStaysAsItIs) {
    apply(MakeDirectory{"d"}, 3);
    put("d/secret", "old", 5);
    put("d/f", "old", 5);
    const InodeNumber secret = test::inode_of(*store, "d/secret").number;
    const Sequence then = last();
    put("d/f", "new", 6);
    apply(Rename{"d/secret", "d/elsewhere"}, 7);
    const auto is_purged = [&](const Inode& inode) { return inode.number == secret; };
    const RestorePlan some = plan("d", then, is_purged);
    ASSERT_EQ(some.left.size(), 1U);
    EXPECT_EQ(some.left[0].path, "d/secret");
    EXPECT_EQ(perform(some), (Lines{"write d/f 3 bytes", "mtime d/f 5"}));
    EXPECT_EQ(test::content_of(*store, "d/elsewhere"), "old");
}

/// What was purged at "x" cannot come back, and what has moved there since stays; so its own old
/// name gets a file of its own.
TEST_F(RestorePlanTest, AnotherFileIsWhereAPurgedOneWas) {
    put("x", "secret", 5);
    put("y", "keep", 5);
    const InodeNumber secret = test::inode_of(*store, "x").number;
    const Sequence then = last();
    apply(Delete{"x"}, 9);
    apply(Rename{"y", "x"}, 9);
    const RestorePlan all =
        plan("", then, [&](const Inode& inode) { return inode.number == secret; });
    EXPECT_EQ(left_by(all), Lines{"x"});
    EXPECT_EQ(perform(all), (Lines{"create y", "write y 4 bytes", "mtime y 5"}));
    EXPECT_EQ(test::content_of(*store, "x"), "keep");
}

/// Whatever has happened: each operation of a plan is possible, and afterwards nothing is left to do.
/// With guests, locks, and files whose content was purged.
TEST_F(RestorePlanTest, EveryPlanCanBePerformedAndIsComplete) {
    test::Prng prng(29);
    const std::vector<std::string> names{"nodes", "n1",   "n2",       "qemu-server", "lxc",
                                         "priv",  "lock", "100.conf", "101.conf",    "x"};
    const auto path = [&] {
        std::string made;
        switch (prng.below(4)) {
            case 0: made = prng.one_in(2) ? "priv/lock" : "priv"; break;
            case 1: break;
            default:
                made = prng.one_in(2) ? "nodes/n1" : "nodes/n2";
                made += prng.one_in(3) ? "/lxc" : "/qemu-server";
        }
        while (made.empty() || (prng.one_in(2) && made.size() < 40)) {
            made = join_path(made, prng.pick(names));
        }
        return made;
    };
    make_nodes();
    std::vector<Sequence> states;
    std::set<InodeNumber> purged;
    const auto change = [&](std::uint32_t time) {
        const Stamp stamp{NodeId(1), time};
        const std::string one = path();
        switch (prng.below(6)) {
            case 0: test::apply_alone(*store, MakeDirectory{one}, stamp); break;
            case 1:
            case 2:
                test::apply_alone(*store, CreateFile{one}, stamp);
                test::apply_alone(*store, WriteFile{one, std::string(prng.below(5), 'x'), 0, true},
                                  stamp);
                break;
            case 3:
            case 4: test::apply_alone(*store, Rename{one, path()}, stamp); break;
            default: test::apply_alone(*store, Delete{one}, stamp); break;
        }
    };
    std::uint32_t time = 1000;
    for (int i = 0; i < 1500; ++i) {
        change(++time);
        if (prng.one_in(16)) states.push_back(last());
        if (prng.one_in(16)) purged.insert(InodeNumber(prng.below(last().value()) + 1));
    }
    const auto is_purged = [&](const Inode& inode) { return purged.contains(inode.number); };
    int operations = 0;
    for (int i = 0; i < 60 && !HasFailure(); ++i) {
        const Sequence then = prng.pick(states);
        const bool move_guests = prng.one_in(2);
        std::string part = prng.one_in(3) ? "" : path();
        if (!can_restore(part, then)) part = "";
        SCOPED_TRACE("'" + part + "' at " + std::to_string(then.value()) +
                     (move_guests ? ", guests move" : ""));
        operations += static_cast<int>(perform(plan(part, then, is_purged, move_guests)).size());
        EXPECT_EQ(perform(plan(part, then, is_purged, move_guests)), Lines{});
        for (int changes = 0; changes < 10; ++changes) change(++time);
    }
    EXPECT_GT(operations, 100);
}

/// Any two trees: the way from one to the other.
TEST_F(RestorePlanTest, FromAnywhereToAnywhere) {
    test::Prng prng(11);
    const auto path = [&] {
        std::string made(1, static_cast<char>('a' + prng.below(4)));
        while (prng.one_in(2) && made.size() < 6) {
            made += std::string("/") + static_cast<char>('a' + prng.below(4));
        }
        return made;
    };
    std::vector<Sequence> states;
    for (std::uint32_t i = 0; i < 600; ++i) {
        const Stamp stamp{NodeId(1), 1000 + i};
        switch (prng.below(5)) {
            case 0: test::apply_alone(*store, MakeDirectory{path()}, stamp); break;
            case 1: test::apply_alone(*store, CreateFile{path()}, stamp); break;
            case 2:
                test::apply_alone(
                    *store, WriteFile{path(), std::string(prng.below(5), 'x'), 0, true}, stamp);
                break;
            case 3: test::apply_alone(*store, Rename{path(), path()}, stamp); break;
            default: test::apply_alone(*store, Delete{path()}, stamp); break;
        }
        if (prng.one_in(8)) states.push_back(last());
    }
    ASSERT_GT(states.size(), 30U);
    for (int i = 0; i < 60 && !HasFailure(); ++i) {
        const Sequence then = prng.pick(states);
        SCOPED_TRACE(then.value());
        restore("", then);
        EXPECT_EQ(now(), at(then));
    }
}

}  // namespace
}  // namespace cfsgate::store
