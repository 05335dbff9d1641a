// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/kernel_cache.h"

#include <gtest/gtest.h>

namespace cfsgate::gateway::fuse {
namespace {

using std::chrono::milliseconds;
using Kind = store::Change::Kind;

/// Files 10 and 11 are there since long ago. "Others" are commands, NFS and other nodes.
class KernelCacheTest : public testing::Test {
protected:
    static Attributes attributes(std::uint64_t id, std::uint64_t version) {
        Attributes attributes;
        attributes.id = FileId(id);
        attributes.version = Version(version);
        return attributes;
    }
    /// The kernel looks a name up, which leads to this file.
    Introduction look_up(std::uint64_t id) {
        const Introduction told = cache.introduce(attributes(id, version));
        EXPECT_EQ(file_of(told.node), FileId(id));
        return told;
    }
    void change(Kind kind, std::uint64_t id) {
        cache.changed({{kind, InodeNumber(id), kRootInode, Version(++version)}});
    }
    void pass(milliseconds time) { now += time; }

    KernelCache::Clock::time_point now{std::chrono::hours(1)};
    std::uint64_t version = 100;
    KernelCache cache{[this] { return now; }};
};

TEST_F(KernelCacheTest, AFileHasOneNodeAndItsNameIsBelieved) {
    const Introduction told = look_up(10);
    EXPECT_EQ(told.node, KernelNode(10));
    EXPECT_GT(told.name_seconds, 0);
    change(Kind::Modified, 10);
    EXPECT_FALSE(cache.refuses_open(told.node));
    EXPECT_EQ(look_up(10).node, told.node);
}

TEST_F(KernelCacheTest, AnOpenByANameThatOthersHaveTakenAwayIsRefused) {
    const KernelNode moved = look_up(10).node;
    const KernelNode removed = look_up(11).node;
    change(Kind::Moved, 10);
    change(Kind::Removed, 11);
    EXPECT_TRUE(cache.refuses_open(moved));
    EXPECT_TRUE(cache.refuses_open(removed));
    // Nobody believes the old name any more: whoever comes now has no name, but a bind mount.
    pass(milliseconds(1100));
    EXPECT_FALSE(cache.refuses_open(moved));
}

TEST_F(KernelCacheTest, TheSecondOpenSucceedsWhateverHappensToTheName) {
    look_up(10);
    change(Kind::Removed, 10);
    ASSERT_TRUE(cache.refuses_open(KernelNode(10)));
    for (const Kind next : {Kind::Removed, Kind::Moved}) {
        const std::uint64_t id = ++version;
        change(Kind::Created, id);
        const Introduction told = look_up(id);
        EXPECT_EQ(told.name_seconds, 0) << "each open by it asks again";
        change(next, id);
        EXPECT_FALSE(cache.refuses_open(told.node));
    }
}

/// The previous process may have refused the first try, and the kernel makes no third.
TEST_F(KernelCacheTest, AnOpenJustAfterAHandoverFollowsThePathInsteadOfBeingRefused) {
    const auto memory = MountMemory::create().value();
    NodeNames names(*memory);
    cache.keep_names_in(names);
    cache.resume();
    const auto look_up_and_replace = [this](std::uint64_t id) {
        const Naming naming{NodeName::of(kRootId, "shared"), 7};
        const KernelNode node = cache.introduce(attributes(id, version), naming).node;
        change(Kind::Removed, id);
        return node;
    };
    const KernelNode early = look_up_and_replace(10);
    EXPECT_FALSE(cache.refuses_open(early, 7));
    EXPECT_FALSE(cache.departure(early, 7).value().was_looked_up);

    pass(milliseconds(5000));
    EXPECT_TRUE(cache.refuses_open(look_up_and_replace(11), 7));
}

TEST_F(KernelCacheTest, AFileThatIsKnownByAnOldNameGetsANodeForTheNewOne) {
    const KernelNode old_one = look_up(10).node;
    change(Kind::Moved, 10);
    const KernelNode new_one = look_up(10).node;
    EXPECT_NE(new_one, old_one);
    EXPECT_TRUE(cache.refuses_open(old_one));
    EXPECT_FALSE(cache.refuses_open(new_one));
    // The second open after that refusal, while others move the file on and on.
    change(Kind::Moved, 10);
    const KernelNode third = look_up(10).node;
    change(Kind::Moved, 10);
    EXPECT_FALSE(cache.refuses_open(third));
    // What the name leads to has one node from then on.
    pass(milliseconds(6000));
    EXPECT_EQ(look_up(10).node, third);
    EXPECT_GT(look_up(10).name_seconds, 0);
}

TEST_F(KernelCacheTest, AFileThatKeepsItsNameKeepsItsNode) {
    const KernelNode kept = look_up(10).node;
    look_up(11);
    change(Kind::Removed, 11);
    ASSERT_TRUE(cache.refuses_open(KernelNode(11)));
    const Introduction again = look_up(10);
    EXPECT_EQ(again.node, kept) << "the kernel takes away what is mounted on a name otherwise";
    EXPECT_GT(again.name_seconds, 0);
}

TEST_F(KernelCacheTest, TheKernelsOwnMovesAreKnownToIt) {
    const KernelNode node = look_up(10).node;
    change(Kind::Moved, 10);
    cache.renamed_here(FileId(10), Version(version));
    EXPECT_FALSE(cache.refuses_open(node));
    EXPECT_EQ(look_up(10).node, node);
    change(Kind::Moved, 10);
    const Version own(version);
    change(Kind::Moved, 10);
    cache.renamed_here(FileId(10), own);
    EXPECT_TRUE(cache.refuses_open(node)) << "others have moved it since";
}

TEST_F(KernelCacheTest, AnAnswerThatIsOvertakenByAMoveIsNotBelieved) {
    const Attributes read = attributes(10, version);
    change(Kind::Moved, 10);
    EXPECT_TRUE(cache.refuses_open(cache.introduce(read).node));
}

TEST_F(KernelCacheTest, NodesEndWhenTheKernelForgetsThem) {
    const KernelNode first = look_up(10).node;
    change(Kind::Moved, 10);
    const KernelNode further = look_up(10).node;
    cache.forgotten(first, 1);
    EXPECT_EQ(look_up(10).node, further);
    cache.forgotten(further, 2);
    EXPECT_EQ(look_up(10).node, first);
}

TEST_F(KernelCacheTest, DirectoriesHaveOneNode) {
    Attributes directory = attributes(10, version);
    directory.kind = FileKind::Directory;
    cache.introduce(directory);
    change(Kind::Moved, 10);
    EXPECT_EQ(cache.introduce(directory).node, KernelNode(10));
}

}  // namespace
}  // namespace cfsgate::gateway::fuse
