// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "tests/support/prng.h"
#include "tests/unit/store/changeset/plan_fixture.h"

namespace cfsgate::store {
namespace {

using RestorePlanTest = PlanTest;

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
              (Lines{"mkdir d", "write d/f 7 bytes", "mtime d 5", "mtime d/f 10"}));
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
    const Plan node = plan("nodes/n1", then);
    EXPECT_EQ(left_by(node), Lines{k100On1});
    EXPECT_EQ(perform(node), (Lines{std::string("write ") + k101On1 + " 8 bytes",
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
    const Plan all = plan("", then, {.traces = {{100, {pve::Identity::Same}}}});
    EXPECT_EQ(left_by(all), Lines{});
    EXPECT_EQ(
        all.effects,
        Lines{
            "virtual machine 100 is on node n2 now and stays there; --move-guests moves it back"});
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
        const auto done = perform(plan(part, then, {.move_guests = true}));
        EXPECT_EQ(std::ranges::count(done, std::string("rename ") + k100On2 + " to " + k100On1), 1);
        EXPECT_FALSE(test::exists_in(*store, k100On2));
        apply(Rename{k100On1, k100On2}, 9);
    }
    apply(Delete{"nodes/n1/qemu-server"}, 9);
    const Plan nowhere = plan("nodes/n2", then, {.move_guests = true});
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
    const Plan all = plan("", then);
    EXPECT_EQ(left_by(all), Lines{k100On1});
    EXPECT_EQ(perform(all), Lines{});
    perform(plan("", then, {.move_guests = true}));
    EXPECT_EQ(now(), at(then));
}

TEST_F(RestorePlanTest, LocksAndTheClusterStayAsTheyAre) {
    put("corosync.conf", "two nodes");
    const Sequence then = last();
    apply(MakeDirectory{"priv"}, 3);
    apply(MakeDirectory{"priv/lock"}, 3);
    apply(MakeDirectory{"priv/lock/vm-100"}, 3);
    put("priv/secret", "x");
    put("corosync.conf", "three nodes");
    const Plan all = plan("", then, {.credentials = true});
    ASSERT_EQ(all.left.size(), 1U);
    EXPECT_EQ(all.left[0].path, "corosync.conf");
    EXPECT_EQ(perform(all), (Lines{"delete priv/secret"}));
    EXPECT_TRUE(test::exists_in(*store, "priv/lock/vm-100"));
    restore("corosync.conf", then);
    EXPECT_EQ(test::content_of(*store, "corosync.conf"), "two nodes");
}

TEST_F(RestorePlanTest, WhatWasPurgedStaysAsItIs) {
    apply(MakeDirectory{"d"}, 3);
    put("d/secret", "old", 5);
    put("d/f", "old", 5);
    const InodeNumber secret = test::inode_of(*store, "d/secret").number;
    const Sequence then = last();
    put("d/f", "new", 6);
    apply(Rename{"d/secret", "d/elsewhere"}, 7);
    purged = {secret};
    const Plan some = plan("d", then);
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
    purged = {secret};
    const Plan all = plan("", then);
    EXPECT_EQ(left_by(all), Lines{"x"});
    EXPECT_EQ(perform(all), (Lines{"write y 4 bytes", "mtime y 5"}));
    EXPECT_EQ(test::content_of(*store, "x"), "keep");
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
