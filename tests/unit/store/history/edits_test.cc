// SPDX-License-Identifier: Apache-2.0
// Edits: what the programs of a Proxmox VE host do to a file appears as one entry.
#include "tests/support/prng.h"
#include "tests/unit/store/history/saves_fixture.h"

namespace cfsgate::store {
namespace {

using Shown = std::vector<std::string>;
constexpr const char* kGuest = "nodes/n1/qemu-server/100.conf";
constexpr const char* kMigratedGuest = "nodes/n2/qemu-server/100.conf";

/// Runs each test on the journal, and on the condensed history.
class EditsTest : public SavesTest, public testing::WithParamInterface<bool> {
protected:
    void mark() {
        directory.now += 600;
        mark_ = last();
    }
    Shown since_mark(EditQuery query = {}) {
        if (GetParam()) expire_journal();
        query.after = mark_;
        return edits(query);
    }
    UndoTarget undo(const std::string& path) {
        if (GetParam()) expire_journal();
        return test::take(find_undo_target(source(), path));
    }

private:
    Sequence mark_;
};

TEST_P(EditsTest, ASaveAmongHeartbeatsIsOneEdit) {
    save("storage.cfg", "a");
    mark();
    save("nodes/n1/lrm_status", "beat");
    save("storage.cfg", "b", 0);
    save("storage.cfg", "c", 0);
    save("storage.cfg", "c");
    change(SetMtime{"storage.cfg", 5}, 60);
    EXPECT_EQ(since_mark(), (Shown{"modify storage.cfg: b > c", "modify storage.cfg: a > b"}));
}

TEST_P(EditsTest, EditorsAndCopiesMakeOneEditEach) {
    save("f", "old");
    mark();
    change(Rename{"f", "f~"});  // vim
    change(CreateFile{"f"});
    change(WriteFile{"f", "vim"});
    change(Delete{"f~"});
    change(CreateFile{"sedAbc123"}, 60);
    change(WriteFile{"sedAbc123", "sed"});
    change(Rename{"sedAbc123", "f"});
    change(WriteFile{"f", "", 0, true}, 60);  // cp
    change(WriteFile{"f", "c", 0});
    change(WriteFile{"f", "p", 1}, 1);
    change(WriteFile{"f", "+", 2}, 60);
    change(CreateFile{".new.Xy12"}, 60);  // rsync
    change(WriteFile{".new.Xy12", "rsync"});
    change(Rename{".new.Xy12", "new"});
    change(SetMtime{"new", 5});
    EXPECT_EQ(since_mark(),
              (Shown{"create new: - > rsync", "modify f: cp > cp+", "modify f: sed > cp",
                     "modify f: vim > sed", "modify f: old > vim"}));
}

TEST_P(EditsTest, AFileThatIsDeletedAtOnceCanBeBroughtBack) {
    mark();
    save("f", "short-lived");
    change(Delete{"f"});
    EXPECT_EQ(since_mark(), (Shown{"delete f: short-lived > -", "create f: - > short-lived"}));
    EXPECT_EQ(undo("f").tree.at("f").text(), "short-lived");
}

TEST_P(EditsTest, PendingChangesThatAreAppliedAreOneEdit) {
    save(kGuest, "cores: 1\n");
    mark();
    save(kGuest, "cores: 1\n[PENDING]\ncores: 2\n");
    save(kGuest, "cores: 2\n", 3);
    // These stay pending because the guest runs.
    save(kGuest, "cores: 2\n[PENDING]\nbios: ovmf\n", 1);
    save(kGuest, "cores: 2\n[PENDING]\nbios: ovmf\nnuma: 1\n", 1);
    const Shown shown = since_mark();
    ASSERT_EQ(shown.size(), 3U);
    EXPECT_EQ(shown[2], std::string("modify ") + kGuest + ": cores: 1\n > cores: 2\n");
}

TEST_P(EditsTest, ABackupIsNoEditAndASnapshotIsOne) {
    save(kGuest, "cores: 1\n");
    mark();
    save(kGuest, "cores: 1\nlock: snapshot\n[s]\nsnapstate: prepare\n");
    save(kGuest, "cores: 1\nparent: s\n[s]\n", 300);
    save(kGuest, "cores: 1\nlock: backup\nparent: s\n[s]\n");
    save(kGuest, "cores: 1\nparent: s\n[s]\n", 7200);
    EXPECT_EQ(since_mark(),
              Shown{std::string("modify ") + kGuest + ": cores: 1\n > cores: 1\nparent: s\n[s]\n"});
    EXPECT_EQ(undo(kGuest).tree.at(kGuest).text(), "cores: 1\n");
}

TEST_P(EditsTest, AGuestIsFollowedAcrossNodes) {
    save(kGuest, "cores: 1\n");
    mark();
    save(kGuest, "cores: 2\n");
    save("nodes/n1/qemu-server/101.conf", "another guest\n");
    save(kGuest, "cores: 2\nlock: migrate\n");
    change(Rename{kGuest, kMigratedGuest}, 90);
    save(kMigratedGuest, "cores: 2\n", 4);
    EXPECT_EQ(since_mark({.guest = 100}),
              (Shown{std::string("move ") + kMigratedGuest + ": cores: 2\n > cores: 2\n",
                     std::string("modify ") + kGuest + ": cores: 1\n > cores: 2\n"}));
    EXPECT_EQ(undo(kMigratedGuest).tree.at(kMigratedGuest).text(), "cores: 1\n");
}

TEST_P(EditsTest, ADestroyedGuestComesBackWithoutItsLock) {
    save(kGuest, "cores: 1\n");
    save(kGuest, "lock: destroyed\n");
    change(Delete{kGuest}, 2);
    EXPECT_EQ(undo(kGuest).tree.at(kGuest).text(), "cores: 1\n");
}

TEST_P(EditsTest, ADeletedDirectoryComesBackWithWhatWasDeletedWithIt) {
    change(MakeDirectory{"d"});
    change(MakeDirectory{"d/e"});
    for (const char* path : {"d/earlier", "d/a", "d/e/b"}) save(path, path);
    change(Delete{"d/earlier"}, 60);
    change(Delete{"d/a"}, 60);
    for (const char* path : {"d/e/b", "d/e", "d"}) change(Delete{path}, 1);
    std::set<std::string> paths;
    for (const auto& [path, entry] : undo("d").tree) paths.insert(path);
    EXPECT_EQ(paths, (std::set<std::string>{"d", "d/a", "d/e", "d/e/b"}));
}

TEST_P(EditsTest, AnUndoOfRuntimeStateOrAnUnknownPathSaysWhy) {
    save("ha/manager_status", "beat");
    EXPECT_NE(find_undo_target(source(), "ha/manager_status").error().detail.find("runtime state"),
              std::string::npos);
    EXPECT_EQ(find_undo_target(source(), "typo.cfg").error().code, Errno::NotFound);
}

INSTANTIATE_TEST_SUITE_P(Condensed, EditsTest, testing::Bool());

TEST_F(SavesTest, PagesOfAnySizeListTheSameEdits) {
    test::Prng random(7);
    const Shown paths{"a", "b", kGuest};
    for (int i = 0; i < 150; ++i) {
        const std::string text = std::to_string(i) + std::string(random.below(300), 'x') + "\n";
        save(random.pick(paths), random.one_in(4) ? "lock: x\n" + text : text,
             static_cast<std::uint32_t>(random.below(4000)));
        if (i < 130 && random.one_in(10)) test::take(store->past().write_snapshot());
    }
    ASSERT_GT(directory.files("saves.").size(), 4U);
    const Shown all = edits({.most = 1000});
    ASSERT_GT(all.size(), 100U);
    for (const std::size_t most : {1U, 7U}) {
        Shown paged;
        for (EditQuery query{.most = most};;) {
            const FoundEdits found = test::take(find_edits(source(), query));
            for (std::string& line : edits(query)) paged.push_back(std::move(line));
            if (!found.more) break;
            query.before = found.edits.back().sequence;
        }
        EXPECT_EQ(paged, all) << most;
    }
}

}  // namespace
}  // namespace cfsgate::store
