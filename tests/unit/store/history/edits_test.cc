// SPDX-License-Identifier: Apache-2.0
// Edits: what the programs of a Proxmox VE host do to a file appears as one entry.
#include <utility>

#include "tests/support/prng.h"
#include "tests/unit/store/history/recording_fixture.h"

namespace cfsgate::store {
namespace {

using Shown = std::vector<std::string>;
constexpr const char* kGuest = "nodes/n1/qemu-server/100.conf";
constexpr const char* kMigratedGuest = "nodes/n2/qemu-server/100.conf";

/// Runs each test on the journal, and on the condensed history.
class EditsTest : public RecordingTest, public testing::WithParamInterface<bool> {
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
    /// The edits of a recording, with the state before it prepared.
    Shown edits_of(const Recording& recording, EditQuery query = {}, double slowdown = 1) {
        prepare(recording);
        mark();
        play(recording, slowdown);
        return since_mark(std::move(query));
    }
    static Shown one_edit(const Recording& recording, const std::string& path) {
        return {"modify " + path + ": " + recording.before(path) + " > " + recording.after(path)};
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
    for (const char* name : {"42-vim", "44-nano", "45-sed-in-place", "46-cp", "48-redirect",
                             "49-redirect-append", "51-redirect-several-writes"}) {
        const Recording recording(name);
        const std::string path = recording.changes().begin().key();
        EXPECT_EQ(edits_of(recording, {.path = path}), one_edit(recording, path)) << name;
    }
}

TEST_P(EditsTest, AHiddenFileThatIsRenamedAndStampedIsOneEdit) {
    mark();
    change(CreateFile{".new.Xy12"});
    change(WriteFile{".new.Xy12", "text"});
    change(Rename{".new.Xy12", "new"});
    change(SetMtime{"new", 5});
    EXPECT_EQ(since_mark(), Shown{"create new: - > text"});
}

TEST_P(EditsTest, AFileThatIsDeletedAtOnceCanBeBroughtBack) {
    mark();
    save("f", "short-lived");
    change(Delete{"f"});
    EXPECT_EQ(since_mark(), (Shown{"delete f: short-lived > -", "create f: - > short-lived"}));
    EXPECT_EQ(undo("f").tree.at("f").text(), "short-lived");
}

TEST_P(EditsTest, PendingChangesThatAreAppliedAreOneEdit) {
    const Recording set("15-qm-set-one-option");
    EXPECT_EQ(edits_of(set), one_edit(set, kGuest));
}

TEST_P(EditsTest, ChangesThatStayPendingAreSeparateEdits) {
    save(kGuest, "cores: 2\n");
    mark();
    save(kGuest, "cores: 2\n[PENDING]\nbios: ovmf\n", 1);
    save(kGuest, "cores: 2\n[PENDING]\nbios: ovmf\nnuma: 1\n", 1);
    EXPECT_EQ(since_mark().size(), 2U);
}

TEST_P(EditsTest, ASnapshotIsOneEditHoweverLongItTakes) {
    const Recording snapshot("18-qm-snapshot");
    EXPECT_EQ(edits_of(snapshot, {}, 200), one_edit(snapshot, kGuest));
    EXPECT_EQ(undo(kGuest).tree.at(kGuest).text(), snapshot.before(kGuest));
}

TEST_P(EditsTest, ABackupIsNoEditHoweverLongItTakes) {
    const Recording backup("30-vzdump-vm");
    const std::string guest = "nodes/n1/qemu-server/102.conf";
    save(guest, "cores: 1\n");
    // The recorded backup was the guest's first save after its creation, and added a blank.
    save(guest, backup.after(guest));
    mark();
    play(backup, 50'000);
    EXPECT_EQ(since_mark(), Shown{});
    EXPECT_EQ(undo(guest).tree.at(guest).text(), "cores: 1\n");
}

TEST_P(EditsTest, AGuestIsFollowedAcrossNodes) {
    const Recording migration("28-qm-migrate-online");
    const std::string before = migration.before(kGuest);
    save(kGuest, "cores: 1\n");
    mark();
    prepare(migration);
    save("nodes/n1/qemu-server/101.conf", "another guest\n");
    play(migration);
    EXPECT_EQ(since_mark({.guest = 100}),
              (Shown{std::string("move ") + kMigratedGuest + ": " + before + " > " +
                         migration.after(kMigratedGuest),
                     std::string("modify ") + kGuest + ": cores: 1\n > " + before}));
    EXPECT_EQ(undo(kMigratedGuest).tree.at(kMigratedGuest).text(), "cores: 1\n");
}

TEST_P(EditsTest, ADestroyedGuestComesBackWithoutItsLock) {
    const Recording destroy("24-qm-destroy");
    const std::string guest = "nodes/n1/qemu-server/101.conf";
    prepare(destroy);
    play(destroy);
    EXPECT_EQ(undo(guest).tree.at(guest).text(), destroy.before(guest));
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
