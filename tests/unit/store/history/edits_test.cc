// SPDX-License-Identifier: Apache-2.0
// Edits: what the programs of a Proxmox VE host do to a file appears as one entry.
#include <utility>

#include "store/changeset/undo.h"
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
    Edit last_edit(const std::string& path) {
        if (GetParam()) expire_journal();
        Edit edit = test::take(find_last_edit(source(), {.path = path}));
        select_files(edit, [&](const std::string& file) { return is_within(file, path); });
        return edit;
    }
    std::string before_last_edit(const std::string& path) {
        return std::string(last_edit(path).files.at(0).before.value().text());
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

TEST_P(EditsTest, AFileThatPmxcfsReplacesWhileItIsOpenIsOneEdit) {
    const std::string hidden = ".fuse_hidden0000011800000001";
    save("f", "old");
    mark();
    change(CreateFile{"f.tmp.7"});
    change(WriteFile{"f.tmp.7", "new"});
    change(Rename{"f", hidden});
    change(Rename{"f.tmp.7", "f"});
    change(Delete{hidden});
    EXPECT_EQ(since_mark(), Shown{"modify f: old > new"});
}

TEST_P(EditsTest, AFileThatIsDeletedAtOnceCanBeBroughtBack) {
    mark();
    save("f", "short-lived");
    change(Delete{"f"});
    EXPECT_EQ(since_mark(), (Shown{"delete f: short-lived > -", "create f: - > short-lived"}));
    EXPECT_EQ(before_last_edit("f"), "short-lived");
}

TEST_P(EditsTest, PendingChangesThatAreAppliedAreOneEdit) {
    const Recording set("15-qm-set-one-option");
    EXPECT_EQ(edits_of(set), one_edit(set, kGuest));
}

TEST_P(EditsTest, ChangesThatStayPendingAreSeparateEdits) {
    save(kGuest, "cores: 2\n");
    mark();
    // As in the recording of qm set for a running guest, each request ends with one more save.
    for (const char* pending : {"bios: ovmf\n", "bios: ovmf\nnuma: 1\n"}) {
        for (int i = 0; i < 2; ++i) save(kGuest, std::string("cores: 2\n[PENDING]\n") + pending, 1);
    }
    EXPECT_EQ(since_mark().size(), 2U);
    EXPECT_TRUE(last_edit(kGuest).other_beginnings.empty());
}

TEST_P(EditsTest, ASlowWriterIsOneEditWithAnotherReading) {
    const Recording redirect("50-redirect-slow");
    EXPECT_EQ(edits_of(redirect), one_edit(redirect, "datacenter.cfg"));
    const Edit edit = last_edit("datacenter.cfg");
    ASSERT_EQ(edit.other_beginnings.size(), 1U);
    EXPECT_EQ(edit.other_beginnings[0].version.value(), edit.version.value() - 1);
}

TEST_P(EditsTest, AStateThatLastedOnlyAMomentIsAnotherReading) {
    for (const std::uint32_t seconds : {29U, 30U}) {
        save("f", "old");
        const Version whole = version();
        change(Delete{"f"}, 60);
        change(CreateFile{"f"}, seconds);
        change(WriteFile{"f", "new"});
        const auto others = last_edit("f").other_beginnings;
        EXPECT_EQ(others.empty() ? Version() : others[0].version, seconds < 30 ? whole : Version());
    }
}

TEST_P(EditsTest, AnAppendThatFollowsAtOnceHasAnotherReading) {
    for (const std::uint32_t seconds : {2U, 3U}) {
        save("f", "a");
        change(WriteFile{"f", "b", 1}, 60);
        change(WriteFile{"f", "c", 2}, seconds);
        EXPECT_EQ(last_edit("f").other_beginnings.size(), seconds == 2 ? 1U : 0U);
    }
}

TEST_P(EditsTest, SlowAppendsToATruncatedFileHaveAnotherReading) {
    for (const std::uint32_t seconds : {29U, 30U}) {
        save("f", "old");
        const Version whole = version();
        change(WriteFile{"f", "", 0, true}, 60);
        change(WriteFile{"f", "a"});
        change(WriteFile{"f", "b", 1}, 4);
        change(WriteFile{"f", "c", 2}, seconds);
        const auto others = last_edit("f").other_beginnings;
        EXPECT_EQ(others.empty() ? Version() : others[0].version, seconds < 30 ? whole : Version());
    }
}

TEST_P(EditsTest, TheOtherBeginningLacksOnlyAFileThatTheSavesCreated) {
    for (const bool is_new : {false, true}) {
        const std::string path = is_new ? "new" : "moved";
        change(CreateFile{"a"}, 600);
        change(WriteFile{"a", "text"});
        change(Rename{"a", path}, is_new ? 0 : 60);
        const Version arrived = version();
        change(WriteFile{path, "more", 4});
        const Sequence record = last_edit(path).sequence;
        const OtherBeginning other =
            test::take(find_whole_edit(source(), record, path)).other_beginnings.at(0);
        EXPECT_EQ(other.has_file, !is_new);
        EXPECT_EQ(other.version.value(), arrived.value() - (is_new ? 1 : 0));
    }
}

TEST_P(EditsTest, AFileThatWasJustReplacedIsNoTemporaryFile) {
    save("f", "old");
    change(Delete{"f"}, 60);
    change(CreateFile{"f"});
    change(WriteFile{"f", "new"});
    change(Rename{"f", "g"});
    EXPECT_EQ(before_last_edit("f"), "new");
}

TEST_P(EditsTest, AHandEditDuringABackupIsItsOwnEdit) {
    save(kGuest, "cores: 1\n");
    mark();
    save(kGuest, "cores: 1\nlock: backup\n");
    change(WriteFile{kGuest, "cores: 2\nlock: backup\n", 0, true}, 60);
    save(kGuest, "cores: 2\n");
    EXPECT_EQ(since_mark(), Shown{std::string("modify ") + kGuest +
                                  ": cores: 1\nlock: backup\n > cores: 2\nlock: backup\n"});
}

TEST_P(EditsTest, TheFilesUnderOneLockAreOneEdit) {
    change(MakeDirectory{"priv/lock"});
    const Recording removal("10-web-user-delete");
    ASSERT_EQ(edits_of(removal).size(), 1U);
    EXPECT_EQ(last_edit("").files.size(), removal.changes().size());
}

TEST_P(EditsTest, AGuestThatAStateTransferMovesHasMoved) {
    save(kGuest, "cores: 1\n");
    const test::StoreDirectory other;
    const auto leader = other.open();
    for (const char* path : {"nodes", "nodes/n2", "nodes/n2/qemu-server"})
        test::apply_alone(*leader, MakeDirectory{path});
    test::apply_alone(*leader, CreateFile{kMigratedGuest});
    test::apply_alone(*leader, MakeDirectory{"ha"});
    mark();
    take_over(*leader);
    EXPECT_EQ(since_mark({.guest = 100}),
              Shown{std::string("move ") + kMigratedGuest + ": cores: 1\n > "});
}

TEST_P(EditsTest, ASnapshotIsOneEditHoweverLongItTakes) {
    const Recording snapshot("18-qm-snapshot");
    EXPECT_EQ(edits_of(snapshot, {}, 200), one_edit(snapshot, kGuest));
    EXPECT_EQ(before_last_edit(kGuest), snapshot.before(kGuest));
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
    EXPECT_EQ(before_last_edit(guest), "cores: 1\n");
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
}

TEST_P(EditsTest, ADestroyedGuestComesBackWithoutItsLock) {
    const Recording destroy("24-qm-destroy");
    const std::string guest = "nodes/n1/qemu-server/101.conf";
    prepare(destroy);
    play(destroy);
    EXPECT_EQ(before_last_edit(guest), destroy.before(guest));
}

TEST_P(EditsTest, ADeletedDirectoryComesBackWithWhatWasDeletedWithIt) {
    change(MakeDirectory{"d"});
    change(MakeDirectory{"d/e"});
    for (const char* path : {"d/earlier", "d/a", "d/e/b"}) save(path, path);
    change(Delete{"d/earlier"}, 60);
    change(Delete{"d/a"}, 60);
    for (const char* path : {"d/e/b", "d/e", "d"}) change(Delete{path}, 1);
    std::set<std::string> paths;
    for (const FileEdit& file : last_edit("d").files) paths.insert(file.path);
    EXPECT_EQ(paths, (std::set<std::string>{"d", "d/a", "d/e", "d/e/b"}));
}

TEST_P(EditsTest, AnUndoOfRuntimeStateOrAnUnknownPathSaysWhy) {
    save("ha/manager_status", "beat");
    EXPECT_NE(find_last_edit(source(), {.path = "ha/manager_status"})
                  .error()
                  .detail.find("runtime state"),
              std::string::npos);
    EXPECT_EQ(find_last_edit(source(), {.path = "typo.cfg"}).error().code, Errno::NotFound);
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
    const Shown all = edits({}, 1000);
    ASSERT_GT(all.size(), 100U);
    for (const std::size_t most : {1U, 7U}) {
        Shown paged;
        EditSearch kept = test::take(EditSearch::open(source(), {}));
        for (EditQuery query;; query = kept.remaining()) {
            const FoundEdits found = test::take(find_edits(source(), query, most));
            EXPECT_EQ(lines_of(test::take(kept.next(most))), lines_of(found));
            for (std::string& line : lines_of(found)) paged.push_back(std::move(line));
            if (!found.more) break;
        }
        EXPECT_EQ(paged, all) << most;
    }
}

TEST_F(SavesTest, AJournalThatExceedsOneSliceIsListedWhole) {
    begin_anew(16U << 20U, UINT32_MAX, 256U << 20U);
    constexpr std::size_t kEdits = 60;
    for (std::size_t i = 0; i < kEdits; ++i)
        save("large", std::to_string(i) + std::string(200'000, 'x'), 0);
    EditSearch search = test::take(EditSearch::open(source(), {}));
    std::size_t left = kEdits;
    for (bool more = true; more;) {
        const FoundEdits found = test::take(search.next(7));
        EXPECT_EQ(found.gaps, Shown{});
        for (const Edit& edit : found.edits)
            EXPECT_TRUE(
                edit.files.at(0).after.value().text().starts_with(std::to_string(--left) + "x"));
        more = found.more;
    }
    EXPECT_EQ(left, 0U);
}

/// Together, the states before and after these writes have more than 256 MiB.
class ManyWritesTest : public SavesTest {
protected:
    Result<Plan> undo_writes_to_a_file_of(std::size_t bytes) {
        begin_anew(16U << 20U, UINT32_MAX, 256U << 20U);
        save("f", "old");
        change(WriteFile{"f", std::string(bytes, 'x'), 0, true}, 600);
        for (std::uint32_t offset = 1; offset <= 140; ++offset) change(WriteFile{"f", "y", offset});
        const Edit edit = test::take(find_last_edit(source(), {.path = "f"}));
        const auto view = test::take(store->read());
        return plan_undo(test::take(list_tree(*view)), edit, {}, {});
    }
};

TEST_F(ManyWritesTest, ThoseOfOneOpenFileNeedNoMemory) {
    const Plan plan = test::take(undo_writes_to_a_file_of(1U << 20U));
    EXPECT_EQ(std::get<WriteFile>(plan.steps.at(0).operation).data, "old");
}

TEST_F(ManyWritesTest, TheirSizeRefusesNoUndo) {
    // No output buffer ends at this size, so the writes are not known to be one save.
    const Plan plan = test::take(undo_writes_to_a_file_of((1U << 20U) - 1));
    EXPECT_EQ(std::get<WriteFile>(plan.steps.at(0).operation).data, "old");
    // The writer of a later save without a mark may have locked a guest before those writes.
    save("g", "new", 600);
    EXPECT_FALSE(test::take(find_whole_edit(source(), last(), "g")).is_partial);
}

TEST_F(SavesTest, AnEditWhoseBeginningWasNotReadIsPartialAndIsNotUndone) {
    begin_anew(16U << 20U, UINT32_MAX, 256U << 20U);
    save("f", "old");
    test::take(store->past().write_snapshot());
    {
        // More than a listing holds.
        const auto batch = test::take(store->begin());
        for (std::uint32_t i = 0; i < 8200; ++i)
            ASSERT_TRUE(batch->apply(SetMtime{"f", i}, {NodeId(1), directory.now}).ok);
        test::take(batch->commit());
    }
    save("g", "new", 1);
    const Edit edit = test::take(find_edits(source(), {}, 1)).edits.at(0);
    const auto view = test::take(store->read());
    const auto plan = plan_undo(test::take(list_tree(*view)), edit, {}, {});
    ASSERT_FALSE(plan);
    EXPECT_NE(plan.error().detail.find("too much was written"), std::string::npos);
    // The saves of another file do not count towards a search for this one.
    EXPECT_FALSE(test::take(find_edits(source(), {.path = "g"}, 1)).edits.at(0).is_partial);
}

}  // namespace
}  // namespace cfsgate::store
