// SPDX-License-Identifier: Apache-2.0
// A search replays little of the journal, and finds what a replay of all of it finds.
#include "store/history/saves/edit_search.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "store/history/saves/condense.h"
#include "store/model/path_rules.h"
#include "tests/support/bytes_read.h"
#include "tests/support/prng.h"
#include "tests/support/wait_for.h"
#include "tests/unit/store/history/saves_fixture.h"

namespace cfsgate::store {
namespace {

using Summaries = std::vector<std::string>;

/// Everything that an undo acts on.
std::string summary_of(const Edit& edit) {
    const auto side = [](const std::optional<SavedEntry>& entry) {
        return entry ? std::to_string(std::hash<std::string_view>()(entry->text())) : "-";
    };
    std::string text = "edit " + std::to_string(edit.version.value()) + " since " +
                       std::to_string(edit.first_time) + (edit.is_partial ? " partial" : "");
    for (const FileEdit& file : edit.files) {
        text += "; " + file.moved_from + ">" + file.path + " after #" +
                std::to_string(file.previous.value()) + " " + side(file.before) + ">" +
                side(file.after) + " " + file.guest_lock;
    }
    for (const OtherBeginning& other : edit.other_beginnings)
        text += "; or " + other.path + "@" + std::to_string(other.version.value());
    for (const std::string& other : edit.other_paths) text += "; also " + other;
    return text;
}

class EditSearchTest : public SavesTest, public testing::WithParamInterface<std::uint64_t> {
protected:
    EditSearchTest() { begin_anew(1U << 20U, UINT32_MAX, 256U << 20U); }

    /// Newest first. It uses no snapshot, no saves file and no slices.
    std::vector<Edit> derive_all() const {
        std::vector<DigestedSave> saves;
        SaveTracker tracker = test::take(SaveTracker::open(history().source(), Sequence(), {}));
        test::take(tracker.advance(last(), [&](std::vector<Save>& more) {
            std::ranges::move(digest_saves(more), std::back_inserter(saves));
            return Status();
        }));
        const std::vector<SaveGroup> groups = group_saves(saves);
        std::vector<Edit> all;
        for (const SaveGroup& group : groups | std::views::reverse)
            all.push_back(make_edit(saves, group));
        std::erase_if(all, [](const Edit& edit) { return edit.files.empty(); });
        return all;
    }

    Summaries search_all() const {
        Summaries found;
        EditSearch search = test::take(EditSearch::open(source(), {}));
        for (bool more = true; more;) {
            const FoundEdits page = test::take(search.thorough().next(7));
            EXPECT_EQ(page.gaps, Summaries{});
            for (const Edit& edit : page.edits) found.push_back(summary_of(edit));
            more = page.more;
        }
        return found;
    }

    /// Each page is a new search, as in the console.
    Summaries sorted_pages(EditQuery query) const {
        Summaries found;
        for (bool more = true; more;) {
            const FoundEdits page = test::take(find_edits(source(), query, 5));
            for (const Edit& edit : page.edits) {
                found.push_back(summary_of(edit));
                query.before = edit.sequence;
            }
            more = page.more;
        }
        std::ranges::sort(found);
        return found;
    }

    static inline const Summaries kLinkedPaths{"d/a",
                                               "d/b",
                                               "user.cfg",
                                               "priv/tfa.cfg",
                                               "authkey.pub",
                                               "priv/authkey.key",
                                               "firewall/100.fw",
                                               "nodes/n1/lxc/100.conf",
                                               "nodes/n1/lxc/101.conf",
                                               "nodes/n1/lxc/102.conf"};

    /// A step that a rule can join with the saves of other files. It may fail.
    void act_across_files(test::Prng& random) {
        static const Summaries locks{"", "", "lock: clone\n", "lock: destroyed\n"};
        static const std::vector<std::uint32_t> pauses{0, 0, 0, 1, 1, 20, 200};
        directory.now += random.pick(pauses);
        const std::uint32_t period = directory.now / 300;
        const std::size_t pid = std::size_t{period} * 3 + random.below(3);
        Origin origin{.door = Door::Mount};
        if (pid % 3 == 0)
            origin.mark = {OperationMark::Extent::Save, pid, pid + random.below(3), period * 300};
        const auto batch = test::take(store->begin());
        const auto perform = [&](const Operation& operation) {
            batch->apply(operation, {NodeId(3), directory.now},
                         [&](const auto&...) { return encode_change_note({origin}); });
        };
        const auto replace = [&](const std::string& path) {
            const std::string temporary = path + ".tmp." + std::to_string(pid);
            perform(CreateFile{temporary});
            perform(WriteFile{temporary, random.pick(locks) + std::to_string(directory.now)});
            perform(Rename{temporary, path});
        };
        const std::string& path = random.pick(kLinkedPaths);
        switch (random.below(10)) {
            case 0: perform(Delete{path}); break;
            case 1: perform(Rename{path, random.pick(kLinkedPaths)}); break;
            case 2: perform(CreateFile{path}); break;
            case 3:
                perform(Delete{"d/a"});
                if (random.one_in(2)) replace(path);
                perform(Delete{"d/b"});
                perform(Delete{"d"});
                perform(MakeDirectory{"d"});
                break;
            case 4:
                perform(MakeDirectory{"priv/lock/" + lock_of("user.cfg").cluster});
                random.one_in(2) ? replace(path) : perform(WriteFile{"priv/tfa.cfg", "x"});
                replace("user.cfg");
                perform(Delete{"priv/lock/" + lock_of("user.cfg").cluster});
                break;
            default: replace(path);
        }
        test::take(batch->commit());
    }

    /// One step of any writer. Even seeds write enough for several slices.
    void act(test::Prng& random) {
        static const Summaries paths{"a", "b", "firewall/100.fw", "nodes/n1/qemu-server/100.conf",
                                     "nodes/n1/qemu-server/101.conf"};
        static const Summaries endings{"", "", "lock: backup\n", "[PENDING]\ncores: 2\n"};
        static const std::vector<std::uint32_t> pauses{0, 0, 0, 1, 1, 2, 20, 200, 3000, 20000};
        const bool is_large = GetParam() % 2 == 0 && random.one_in(5);
        const std::string& path = random.pick(paths);
        const std::string text = "name: " + std::to_string(random.below(1000)) +
                                 std::string(is_large ? 200'000 : 0, 'x') + "\n";
        directory.now += random.pick(pauses);
        const auto perform = [&](const Operation& operation) {
            test::apply_alone(*store, operation, {NodeId(3), directory.now});
        };
        // A search knows of no process that saves for longer than a day.
        const std::size_t pid = directory.now / 30000 * 3 + random.below(3);
        const std::string temporary = path + ".tmp." + std::to_string(pid);
        switch (random.below(8)) {
            case 0: return perform(Delete{path});
            case 1: return put(path, random.one_in(2) ? "" : text, directory.now);
            case 2: return perform(WriteFile{path, text, 8, false});
            case 3: return perform(SetMtime{"ha", random.one_in(2) ? 1000 : UINT32_MAX - 1});
            default:
                put(temporary, text + random.pick(endings), directory.now);
                return perform(Rename{temporary, path});
        }
    }
};

TEST_P(EditSearchTest, SnapshotsChangeNoEdit) {
    for (const char* path : {"ha", "firewall", "nodes", "nodes/n1", "nodes/n1/qemu-server"})
        change(MakeDirectory{path});
    test::Prng random(GetParam());
    for (int round = 0; round < 12; ++round) {
        for (int step = 0; step < 20; ++step) act(random);
        test::take(store->past().write_snapshot());
        for (std::size_t step = random.below(5); step > 0; --step) act(random);

        const std::vector<Edit> all = derive_all();
        Summaries expected;
        for (const Edit& edit : all) expected.push_back(summary_of(edit));
        ASSERT_EQ(search_all(), expected) << "round " << round;

        // As an undo does it.
        if (random.one_in(3)) test::take(store->past().write_snapshot());
        for (const Edit& edit : {all.front(), random.pick(all)}) {
            ASSERT_EQ(summary_of(test::take(find_whole_edit(source(), edit.sequence, ""))),
                      summary_of(edit));
        }
    }
}

TEST_P(EditSearchTest, ASearchForOneFileFindsWhatGroupingAllSavesFinds) {
    for (const char* path :
         {"d", "priv", "priv/lock", "firewall", "nodes", "nodes/n1", "nodes/n1/lxc"})
        change(MakeDirectory{path});
    test::Prng random(GetParam());
    for (int step = 0; step < 120; ++step) {
        act_across_files(random);
        if (step % 50 == 49) test::take(store->past().write_snapshot());
    }
    const std::vector<Edit> all = derive_all();
    ASSERT_GT(std::ranges::count_if(all, [](const Edit& one) { return one.files.size() > 1; }), 10);
    for (const Edit& edit : all) {
        // Earlier releases listed the edit under the number of this file's last save.
        const Sequence record = random.pick(edit.files).sequence;
        ASSERT_EQ(summary_of(test::take(find_whole_edit(source(), record, ""))), summary_of(edit));
    }
    std::vector<EditQuery> queries{{.guest = 100}, {.path = "d"}};
    for (const std::string& path : kLinkedPaths) queries.push_back({.path = path});
    for (const EditQuery& query : queries) {
        Summaries expected;
        for (Edit edit : all) {
            select_files(edit, [&](const std::string& path) { return query.selects(path); });
            if (!edit.files.empty()) expected.push_back(summary_of(edit));
        }
        std::ranges::sort(expected);
        EXPECT_EQ(sorted_pages(query), expected) << query.path;
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, EditSearchTest, testing::Range<std::uint64_t>(1, 5));

TEST_F(SavesTest, AnOldMtimeBeforeASnapshotDoesNotEndAnEdit) {
    save("storage.cfg", "old");
    change(WriteFile{"storage.cfg", "", 0, true}, 60);
    change(SetMtime{"ha", 1000});
    test::take(store->past().write_snapshot());
    change(WriteFile{"storage.cfg", "new", 0, false});
    EXPECT_EQ(edits({}, 1), Summaries{"modify storage.cfg: old > new"});
    directory.now += 2 * 24 * 3600;
    test::take(store->past().write_snapshot());
    EXPECT_EQ(edits({}, 1), Summaries{"modify storage.cfg: old > new"});
}

TEST_F(SavesTest, TheOtherBeginningPrecedesALongRunOfAppends) {
    constexpr std::uint32_t kBytes = 100'000;
    begin_anew(16U << 20U, UINT32_MAX, 256U << 20U);
    save("f", std::string(kBytes, 'x'));
    const Version whole = version();
    directory.now += 600;
    // Each is an edit, as the nodes alternate. They take five minutes, and fill several slices.
    for (std::uint32_t i = 0; i < 150; ++i) {
        test::apply_alone(*store, WriteFile{"f", "y", kBytes + i, false},
                          {NodeId(1 + i % 2), directory.now += 2});
    }
    const Edit edit = test::take(find_whole_edit(source(), last(), "f"));
    EXPECT_FALSE(edit.is_partial);
    EXPECT_EQ(edit.other_beginnings.at(0).version, whole);
}

TEST_F(SavesTest, AnInferredTaskIsOneEditWhateverOthersWriteMeanwhile) {
    begin_anew(16U << 20U, UINT32_MAX, 256U << 20U);
    for (const char* path : {"nodes", "nodes/n1", "nodes/n1/qemu-server"})
        change(MakeDirectory{path});
    const std::string guest = "nodes/n1/qemu-server/100.conf";
    save(guest, "lock: clone\n");
    // More than the first slice of a search.
    for (char fill = 'a'; fill < 'h'; ++fill)
        put("large", std::string(1'000'000, fill), directory.now += 60);
    save("storage.cfg", "new", 600);
    for (const char* path : {"storage.cfg", ""}) {
        const Edit edit = test::take(find_whole_edit(source(), last(), path));
        EXPECT_FALSE(edit.is_partial);
        EXPECT_EQ(edit.files.front().path, guest);
    }
}

TEST_F(SavesTest, NoRuleJoinsSavesThatASearchNeedNotRead) {
    const std::string guest = "nodes/n1/qemu-server/100.conf";
    save(guest, "lock: clone\n");
    save("a", "1", 20 * 3600);
    save("b", "2", 20 * 3600);
    EXPECT_EQ(edits({}, 2),
              (Summaries{"create b: - > 2",
                         "create " + guest + ": - > lock: clone\n + create a: - > 1"}));
    change(CreateFile{"c"}, 60);
    change(WriteFile{"c", "3", 0, true}, 2 * 3600);
    change(Rename{"c", "d"});
    EXPECT_EQ(edits({}, 1), Summaries{"move d: 3 > 3"});
}

TEST_F(SavesTest, ASearchForOneFileReadsTheJournalOnceAndNoCondensedContentOfOthers) {
    constexpr std::size_t kBytes = 300'000;
    begin_anew(16U << 20U, UINT32_MAX, 256U << 20U);
    put("small", "old", directory.now);
    test::Prng random(1);
    std::string noise(kBytes, '\0');
    for (int i = 0; i < 8; ++i) {
        for (char& byte : noise) byte = static_cast<char>(random.next());
        save("large", noise, 0);
    }
    save("large", "x", 0);
    test::take(store->past().write_snapshot());
    save("large", noise + noise, 0);
    put("small", "new", directory.now += 60);
    SaveSource indexed = source();
    indexed.files.index = store->journal_index();
    const std::uint64_t bytes = test::bytes_read_by([&] {
        const Edit edit = test::take(find_last_edit(indexed, {.path = "small"}));
        EXPECT_EQ(edit.files.at(0).before.value().text(), "old");
    });
    const std::uint64_t one_replay =
        test::bytes_read_by([&] { test::take(test::take(SaveCursor::open(indexed)).older({})); });
    EXPECT_LT(bytes, one_replay + kBytes);
}

class EarlySnapshotTest : public SavesTest {
protected:
    static constexpr std::uint32_t kHalfInterval = 16384 / 2;

    EarlySnapshotTest() {
        begin_anew(4U << 20U, UINT32_MAX, 256U << 20U);
        put("a", "");
    }
    void add_small_records() {
        const auto batch = test::take(store->begin());
        for (std::uint32_t i = 0; i < kHalfInterval; ++i)
            ASSERT_TRUE(batch->apply(SetMtime{"a", i}, {NodeId(1), directory.now}).ok);
        test::take(batch->commit());
    }
    Sequence condensed() const {
        const SaveLog log = test::take(SaveLog::open(history().source()));
        return log.parts().empty() ? Sequence() : log.parts().back().header.end.sequence;
    }
    void expect_snapshot_only_after_putting(const std::string& content) {
        const Sequence earlier = condensed();
        for (int half = 0; half < 2; ++half) add_small_records();
        const Sequence before_put = last();
        test::take(store->sync(before_put));
        EXPECT_EQ(condensed(), earlier);
        EXPECT_EQ(directory.files("snapshot.").size(), 1U);
        put("b", content);
        // The maintenance thread can see the bytes in the journal before the tree has the change.
        test::wait_for([&] { return condensed() >= before_put; });
        EXPECT_EQ(directory.files("snapshot.").size(), 2U);
    }
};

TEST_F(EarlySnapshotTest, ManySmallRecordsAreCondensedAlsoAcrossARestart) {
    add_small_records();
    restart();
    EXPECT_EQ(condensed(), Sequence());
    add_small_records();
    test::wait_for([&] { return condensed() == last(); });
}

TEST_F(EarlySnapshotTest, ALargeTreeWaitsForAsMuchJournal) {
    const std::string megabyte(1'000'000, 'x');
    put("b", megabyte);
    put("c", megabyte.substr(500'000));
    test::take(store->past().write_snapshot());
    expect_snapshot_only_after_putting(megabyte);
}

TEST_F(EarlySnapshotTest, TheTreeAndTheSavesFileCountAlsoAfterARestart) {
    test::Prng random(1);
    std::string noise(1'000'000, '\0');
    for (char& byte : noise) byte = static_cast<char>(random.next());
    put("b", noise);
    put("b", std::string(500'000, 'x'));
    test::take(store->past().write_snapshot());
    restart();
    expect_snapshot_only_after_putting(noise);
}

}  // namespace
}  // namespace cfsgate::store
