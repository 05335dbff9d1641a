// SPDX-License-Identifier: Apache-2.0
// A search replays little of the journal, and finds what a replay of all of it finds.
#include "store/history/saves/edit_search.h"

#include <algorithm>
#include <ranges>

#include "store/history/saves/condense.h"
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
    std::string text = "#" + std::to_string(edit.sequence.value()) + " since " +
                       std::to_string(edit.first_time) + (edit.is_partial ? " partial" : "");
    for (const FileEdit& file : edit.files) {
        text += "; " + file.moved_from + ">" + file.path + " after #" +
                std::to_string(file.previous.value()) + " " + side(file.before) + ">" +
                side(file.after) + " " + file.guest_lock;
    }
    for (const OtherBeginning& other : edit.other_beginnings)
        text += "; or " + other.path + "@" + std::to_string(other.version.value());
    return text;
}

class EditSearchTest : public SavesTest, public testing::WithParamInterface<std::uint64_t> {
protected:
    EditSearchTest() { begin_anew(1U << 20U, UINT32_MAX, 256U << 20U); }

    /// Newest first. It uses no snapshot, no saves file and no slices.
    std::vector<Edit> derive_all() const {
        std::vector<Save> saves;
        SaveTracker tracker = test::take(SaveTracker::open(history().source(), Sequence(), {}));
        test::take(tracker.advance(last(), [&](std::vector<Save>& more) {
            saves.insert(saves.end(), more.begin(), more.end());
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
        SharedReplay replay;
        const std::string& path = all.front().files.back().path;
        EXPECT_EQ(summary_of(test::take(find_last_edit(source(), {.path = path}, &replay))),
                  summary_of(test::take(find_last_edit(source(), {.path = path}))));
        ASSERT_TRUE(replay.start);
        if (random.one_in(3)) test::take(store->past().write_snapshot());
        for (const Edit& edit : {all.front(), random.pick(all)}) {
            ASSERT_EQ(summary_of(test::take(find_whole_edit(source(), edit.sequence, "", &replay))),
                      summary_of(edit));
        }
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
    for (int half = 0; half < 2; ++half) add_small_records();
    put("b", megabyte);
    test::wait_for([&] { return condensed() == last(); });
    EXPECT_EQ(directory.files("snapshot.").size(), 2U);
}

TEST_F(EarlySnapshotTest, TheTreeAndTheSavesFileCountAlsoAfterARestart) {
    test::Prng random(1);
    std::string noise(1'000'000, '\0');
    for (char& byte : noise) byte = static_cast<char>(random.next());
    put("b", noise);
    put("b", std::string(500'000, 'x'));
    test::take(store->past().write_snapshot());
    restart();
    for (int half = 0; half < 2; ++half) add_small_records();
    put("b", noise);
    test::wait_for([&] { return condensed() == last(); });
    EXPECT_EQ(directory.files("snapshot.").size(), 2U);
}

}  // namespace
}  // namespace cfsgate::store
