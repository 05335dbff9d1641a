// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/targets.h"

#include <fcntl.h>

#include "gateway/fuse/translate.h"
#include "tests/support/takeover_of.h"
#include "tests/unit/gateway/file_system/file_system_fixture.h"
#include "tests/unit/gateway/fuse/played_kernel.h"

namespace cfsgate::gateway::fuse {
namespace {

using test::take;

constexpr pid_t kThread = 7;
constexpr KernelNode kRootNode{1};

/// The fixture's changes are those of others: commands, NFS and other nodes.
class TargetsTest : public FileSystemTest {
protected:
    TargetsTest() { hand_over(); }
    void hand_over() {
        adapter.reset();
        adapter = std::make_unique<MountAdapter>(*files, connection, null_logger());
    }
    /// Only the store and the mount's memory survive.
    void restart() {
        adapter.reset();
        start();
        hand_over();
        adapter->restore();
    }
    fuse_entry_param entry_of_name(const std::string& name, pid_t thread = kThread,
                                   KernelNode parent = kRootNode) {
        const Attributes found =
            take(files->lookup(root, take(adapter->nodes.occupant(parent)), name));
        return introduce(*adapter, found, {parent, name}, thread, files->numbers().now());
    }
    KernelNode look_up(const std::string& name, pid_t thread = kThread) {
        return KernelNode(entry_of_name(name, thread).ino);
    }
    /// None: ESTALE.
    std::optional<FileId> open(KernelNode node, pid_t thread = kThread) {
        const auto found =
            file_to_open(*adapter, thread, node, O_NOFOLLOW, adapter->retries.take(thread));
        return found ? std::optional(found->id) : std::nullopt;
    }
    FileId save(const std::string& name) {
        make_file(kRootId, "saved");
        return take(rename(kRootId, "saved", kRootId, name));
    }

    PlayedKernel kernel;
    Connection connection{UniqueFd(kernel.device()), std::move(*MountMemory::create())};
    std::unique_ptr<MountAdapter> adapter;
};

TEST_F(TargetsTest, AFileThatKeepsItsNameKeepsItsNode) {
    const FileId id = save("f");
    const fuse_entry_param entry = entry_of_name("f");
    EXPECT_GT(entry.entry_timeout, 0);
    take(truncate(id, 5));
    hand_over();
    EXPECT_EQ(open(KernelNode(entry.ino)), id);
    EXPECT_EQ(look_up("f"), KernelNode(entry.ino));
}

TEST_F(TargetsTest, AnotherNameGetsAnotherNodeUntilTheKernelForgetsTheFirst) {
    save("f");
    const KernelNode first = look_up("f");
    take(rename(kRootId, "f", kRootId, "g"));
    const KernelNode further = look_up("g");
    EXPECT_NE(further, first);
    EXPECT_EQ(open(first), std::nullopt);
    EXPECT_EQ(open(further), file_of(first));
    adapter->forget(first, 1);
    EXPECT_EQ(look_up("g"), further);
    adapter->forget(further, 2);
    EXPECT_EQ(look_up("g"), first);
}

TEST_F(TargetsTest, ARenameThroughTheMountRenamesTheNodeUnlessItMakesABackup) {
    const FileId id = save("f");
    const KernelNode node = look_up("f");
    take(rename(kRootId, "f", kRootId, "g"));
    adapter->nodes.renamed_here(id, {kRootNode, "f"}, {kRootNode, "g"});
    EXPECT_EQ(open(node), id);
    take(rename(kRootId, "g", kRootId, "g~"));
    adapter->nodes.renamed_here(id, {kRootNode, "g"}, {kRootNode, "g~"});
    const FileId next = save("g");
    EXPECT_EQ(take(adapter->nodes.occupant(node)), next);
}

TEST_F(TargetsTest, TheSecondOpenGetsWhatItsLookUpFoundAlsoAcrossHandovers) {
    save("f");
    const KernelNode outdated = look_up("f");
    const FileId found = save("f");
    ASSERT_EQ(open(outdated), std::nullopt);
    hand_over();
    const fuse_entry_param entry = entry_of_name("f");
    EXPECT_EQ(entry.entry_timeout, 0) << "each open by it follows a look-up";
    save("f");
    hand_over();
    EXPECT_EQ(open(KernelNode(entry.ino)), found);
    EXPECT_EQ(open(KernelNode(entry.ino)), std::nullopt) << "the retry has ended";
}

TEST_F(TargetsTest, TheNextProcessCanOpenAReplacedFileThatARetryHasFound) {
    for (const bool is_replaced_first : {false, true}) {
        SCOPED_TRACE(is_replaced_first);
        save("f");
        const KernelNode outdated = look_up("f");
        save("f");
        ASSERT_EQ(open(outdated), std::nullopt);
        const Attributes found = take(files->lookup(root, kRootId, "f"));
        const Sequence as_of = files->numbers().now();
        if (is_replaced_first) save("f");
        const KernelNode node(introduce(*adapter, found, {kRootNode, "f"}, kThread, as_of).ino);
        if (!is_replaced_first) save("f");
        restart();
        ASSERT_EQ(open(node), found.id);
        EXPECT_EQ(code_of(files->open(root, found.id, {.read = true, .even_removed = true})), kOk);
    }
}

TEST_F(TargetsTest, ARetryThatFindsNothingEnds) {
    save("f");
    const KernelNode outdated = look_up("f");
    take(unlink(kRootId, "f"));
    ASSERT_EQ(open(outdated), std::nullopt);
    adapter->retries.found_nothing(kThread);
    adapter->retries.found_nothing(kThread);
    save("f");
    EXPECT_GT(entry_of_name("f").entry_timeout, 0);
}

TEST_F(TargetsTest, ABindMountFollowsItsPathAtTheSecondTryAndThread0AtOnce) {
    save("f");
    const KernelNode bound = look_up("f");
    const FileId next = save("f");
    EXPECT_EQ(open(bound), std::nullopt);
    EXPECT_EQ(open(bound, kThread + 1), std::nullopt);
    EXPECT_EQ(open(bound), next);
    EXPECT_EQ(open(bound, 0), next);
}

TEST_F(TargetsTest, ADirectoryFollowsItsPathButNotToAFile) {
    make_directory(kRootId, "d");
    const KernelNode node = look_up("d");
    take(rmdir(kRootId, "d"));
    EXPECT_EQ(code_of(adapter->nodes.occupant(node)), Errno::NotFound);
    save("d");
    EXPECT_EQ(code_of(adapter->nodes.occupant(node)), Errno::StaleHandle);
    take(unlink(kRootId, "d"));
    const FileId next = make_directory(kRootId, "d");
    hand_over();
    EXPECT_EQ(take(adapter->nodes.occupant(node)), next);
}

TEST_F(TargetsTest, AReusedNumberGetsAnotherNodeEvenUnderTheSameName) {
    const FileId id = make_file(kRootId, "f");
    const KernelNode before = look_up("f");
    test::StoreDirectory other_directory;
    take(store->take_over(test::takeover_of(*other_directory.open(), *store)));
    ASSERT_EQ(make_file(kRootId, "f"), id);
    adapter->nodes.note_transfer();
    hand_over();
    EXPECT_NE(look_up("f"), before);
    EXPECT_EQ(adapter->nodes.state(before).own, std::nullopt);
}

TEST_F(TargetsTest, ASecondOpenFindsNothingIfAStateSyncHasGivenItsNumberToAnotherName) {
    const FileId id = make_file(kRootId, "f");
    adapter->retries.begin(kThread);
    const KernelNode node = look_up("f");
    test::StoreDirectory other_directory;
    take(store->take_over(test::takeover_of(*other_directory.open(), *store)));
    ASSERT_EQ(make_file(kRootId, "g"), id);
    adapter->nodes.note_transfer();
    const auto retry = adapter->retries.take(kThread);
    EXPECT_EQ(code_of(file_to_open(*adapter, kThread, node, O_NOFOLLOW, retry)), Errno::NotFound);
}

TEST_F(TargetsTest, PagesAndTheSizeOfAnotherFileExcludeEachOther) {
    const auto file = take(files->open(root, save("f"), {.read = true}));
    const KernelNode node = look_up("f");
    CachedContent& cache = adapter->cache;
    ASSERT_FALSE(cache.open(node, *file, false).direct_io);
    EXPECT_FALSE(cache.admit_other_size(node));
    cache.close(node, *file, true);
    EXPECT_TRUE(cache.admit_other_size(node));
    EXPECT_TRUE(cache.open(node, *file, false).direct_io);
}

}  // namespace
}  // namespace cfsgate::gateway::fuse
