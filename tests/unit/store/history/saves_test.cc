// SPDX-License-Identifier: Apache-2.0
// The condensed history: it has every state that the journal had, within its limits.
#include <filesystem>

#include "store/files/layout.h"
#include "store/history/saves/condense.h"
#include "store/history/saves/saves_file.h"
#include "tests/support/failing_disk.h"
#include "tests/support/prng.h"
#include "tests/unit/store/history/saves_fixture.h"

namespace cfsgate::store {
namespace {

using test::take;
using EditLines = std::vector<std::string>;

Operation any_operation(test::Prng& random) {
    static const std::vector<std::string> paths{"a",        "b",           "d",
                                                "d/a",      "d/e",         "d/e/f",
                                                "/d//a/",   "a.tmp.5",     "ha/manager_status",
                                                "priv/key", "priv/lock",   "priv/lock/x",
                                                "d.tmp.9",  "d.tmp.9/kept"};
    const std::string& path = random.pick(paths);
    const std::string data(random.below(40), static_cast<char>('a' + random.below(26)));
    switch (random.below(9)) {
        case 0:
        case 1: return CreateFile{path};
        case 2: return MakeDirectory{path};
        case 3: return Delete{path};
        case 4: return Rename{path, random.pick(paths)};
        case 5: return SetMtime{path, static_cast<std::uint32_t>(random.below(1000))};
        case 6: return WriteFile{path, data, 0, true};
        default:
            return WriteFile{path, data, static_cast<std::uint32_t>(random.below(50)),
                             random.one_in(2)};
    }
}

/// A directory that is itself runtime state is only implied by its contents.
Listing without_implied(Listing listing) {
    listing.erase("d.tmp.9");
    return listing;
}

class SavesPropertyTest : public SavesTest, public testing::WithParamInterface<std::uint64_t> {};

TEST_P(SavesPropertyTest, EveryStateOutlivesTheJournal) {
    test::Prng random(GetParam());
    std::map<Sequence, std::pair<Version, Listing>> states;
    for (int step = 0; step < 400; ++step) {
        if (random.one_in(100)) {
            test::StoreDirectory other;
            const auto leader = other.open();
            for (int i = 0; i < 60; ++i) test::apply_alone(*leader, any_operation(random));
            test::apply_alone(*leader, Delete{"ha"});
            test::apply_alone(*leader, MakeDirectory{"ha"});
            take_over(*leader);
        } else if (random.one_in(60)) {
            directory.now += static_cast<std::uint32_t>(random.below(200000));
            take(store->past().write_snapshot());
        } else {
            test::apply_alone(*store, any_operation(random), {NodeId(2), ++directory.now});
        }
        states[last()] = {version(), without_implied(without_runtime(now()))};
    }
    for (const SnapshotFile& snapshot : take(history().snapshots())) {
        if (snapshot.kind == SnapshotKind::Lost) take(store->past().delete_snapshot(snapshot.name));
    }
    test::apply_alone(*store, Delete{"ha/manager_status"});
    expire_journal();

    const History past = history();
    for (const auto& [sequence, expected] : states) {
        const PastState state = take(past.state_at(sequence));
        const auto& view = state.tree;
        ASSERT_TRUE(state.omitted) << "record " << sequence.value() << " is still in the journal";
        ASSERT_EQ(without_implied(listing_of(*view)), expected.second) << sequence.value();
        ASSERT_EQ(view->head().version, expected.first) << sequence.value();
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, SavesPropertyTest, testing::Range<std::uint64_t>(1, 5));

TEST_F(SavesTest, VersionsAndTimesAreFoundInBothForms) {
    std::vector<std::tuple<Version, std::uint32_t, Listing>> states;
    for (int i = 0; i < 6; ++i) {
        save("storage.cfg", "state " + std::to_string(i));
        save("ha/manager_status", "beat", 5);
        states.emplace_back(version(), directory.now, without_runtime(now()));
        if (i == 1 || i == 3) expire_journal();
    }
    for (const auto& [wanted, time, listing] : states) {
        EXPECT_EQ(saved_at(wanted), listing);
        EXPECT_EQ(saved_at(At{time}), listing);
    }
    EXPECT_EQ(history().locate(At{1699999999}).error().code, Errno::NotFound);
}

TEST_F(SavesTest, IgnoredPathsAreNotKeptAndStayUnknownAfterThePatternIsRemoved) {
    directory.options.ignored = {{"noisy*"}};
    restart();
    save("noisy.state", "the noise");
    save("storage.cfg", "kept");
    const Sequence then = last();
    expire_journal();
    directory.options.ignored = {};
    restart();
    save("noisy.state", "later noise");
    expire_journal();

    const PastState state = take(history().state_at(then));
    EXPECT_TRUE(state.omitted->contains("noisy.state"));
    EXPECT_FALSE(state.tree->resolve("noisy.state"));
    EXPECT_EQ(edits({.path = "noisy.state"}),
              EditLines{"modify noisy.state: the noise > later noise"});
}

TEST_F(SavesTest, SavesExpireByAgeAndStatusSaysHowFarTheyReach) {
    const std::uint32_t begin = directory.now;
    std::vector<Version> daily;
    for (int day = 0; day < 40; ++day) {
        save("storage.cfg", std::to_string(day), 24 * 3600);
        daily.push_back(version());
        take(store->past().write_snapshot());
        if (day == 10) {
            EXPECT_TRUE(store->past().reach().is_complete);
            EXPECT_EQ(store->past().reach().oldest, begin);
        }
    }
    expire_journal();
    EXPECT_TRUE(saved_at(daily[9]).at("storage.cfg").starts_with("file 9 "));
    EXPECT_EQ(history().locate(daily[5]).error().code, Errno::NotFound);
    const HistoryReach reach = store->past().reach();
    EXPECT_FALSE(reach.is_complete);
    EXPECT_LE(*reach.oldest, directory.now - 30 * 24 * 3600);
    EXPECT_GE(*reach.oldest, directory.now - 33 * 24 * 3600);
}

TEST_F(SavesTest, SavesTakeAtMostHalfOfTheSizeLimit) {
    test::Prng random(1);
    for (int i = 0; i < 60; ++i) {
        std::string noise(4000, '\0');
        for (char& byte : noise) byte = static_cast<char>(random.next());
        save("large", noise);
        take(store->past().write_snapshot());
    }
    const HistoryReach reach = store->past().reach();
    EXPECT_LE(reach.condensed_bytes, kKeepBytes / 2);
    EXPECT_GT(reach.condensed_bytes, kKeepBytes / 4);
    EXPECT_FALSE(reach.is_complete);
}

TEST_F(HistoryTest, OnlyLongCondensingIsCancelledAndItContinuesLater) {
    const std::atomic<bool> cancelled{true};
    const auto condense = [this](const std::atomic<bool>* flag) {
        take(store->flush(last()));
        return condense_history(history().source(), last(), {.cancelled = flag});
    };
    put("large", std::string(1000000, 'x'));
    EXPECT_TRUE(condense(&cancelled));
    for (int i = 0; i < 50; ++i) apply(WriteFile{"large", std::to_string(i), 1, false});
    const Status interrupted = condense(&cancelled);
    ASSERT_FALSE(interrupted);
    EXPECT_EQ(interrupted.error().code, Errno::Interrupted);
    EXPECT_TRUE(condense(nullptr));
    EXPECT_EQ(take(SaveLog::open(history().source())).parts().back().header.end.sequence, last());
}

TEST(SavesExpiry, AClockThatWasWrongDoesNotExpireRecentSaves) {
    const auto part = [](const char* name, std::int64_t written, std::uint32_t last_change) {
        return SavesPart{name, {0, {}, {{}, {}, last_change}, 0, written}, 10};
    };
    const auto expired = [](const std::vector<SavesPart>& parts) {
        return plan_saves_expiry(parts, 1000, 5000, 9000);
    };
    EXPECT_EQ(expired({part("old", 100, 100), part("b", 6000, 6000), part("c", 100, 100)}),
              EditLines{"old"});
    EXPECT_EQ(expired({part("behind", 100, 6000), part("b", 7000, 7000)}), EditLines{});
    EXPECT_EQ(expired({part("ahead", 99999, 99999), part("b", 100, 100), part("c", 7000, 7000)}),
              (EditLines{"ahead", "b"}));
    EXPECT_EQ(expired({part("ahead", 99999, 99999), part("b", 7000, 7000)}), EditLines{});
}

std::string all_saved_content(const test::StoreDirectory& directory) {
    std::string content;
    for (const std::string& name : directory.files(kSavesPrefix)) {
        for (const Save& save : take(take(SavesFile::open(directory.file(name))).read())) {
            for (const auto& side : {save.before, save.after}) content += side ? side->text() : "";
        }
    }
    return content;
}

TEST_F(SavesTest, PurgeFollowsRenamesThroughBothForms) {
    save("draft", "SECRET-before-it-was-moved-in");
    change(Rename{"draft", "priv/key"}, 60);
    save("priv/other", "SECRET-moved-out");
    const Version both = version();
    change(Rename{"priv/other", "notes"}, 60);
    save("storage.cfg", "unrelated");
    expire_journal();
    change(Delete{"priv/key"}, 60);
    change(Delete{"notes"}, 60);
    ASSERT_NE(all_saved_content(directory).find("SECRET"), std::string::npos);

    const PurgeReport report = take(store->purge_history("priv"));
    EXPECT_FALSE(report.saves.empty());
    expire_journal();  // condenses the purged part of the journal too
    EXPECT_EQ(all_saved_content(directory).find("SECRET"), std::string::npos);
    EXPECT_NE(all_saved_content(directory).find("unrelated"), std::string::npos);
    EXPECT_EQ(holders("SECRET"), EditLines{});
    const PastState state = take(history().state_at(take(history().locate(both))));
    EXPECT_TRUE(state.purged.has(take(state.tree->resolve("priv/key")), state.tree->journal()));
    EXPECT_EQ(edits({.path = "notes"}, 1), EditLines{"delete notes: purged > -"});
}

TEST_F(SavesTest, ACorruptFileIsReportedAndCostsOnlyOlderStates) {
    save("storage.cfg", "oldest");
    const Version oldest = version();
    expire_journal();
    save("storage.cfg", "newer", 2 * 24 * 3600);
    const Version newer = version();
    expire_journal();
    const std::string name = directory.files(kSavesPrefix).front();
    const std::string intact = test::read_file(directory.file(name));

    for (std::size_t at = 0; at < intact.size(); at += 7) {
        std::string bytes = intact;
        bytes[at] = static_cast<char>(bytes[at] ^ 0x21);
        test::write_file(directory.file(name), bytes);
        CheckReport report;
        take(check_saves(history().source(), report));
        const auto record = history().locate(oldest);
        const bool state = record && history().state_at(*record);
        // A few bits of a compressed frame carry no information.
        ASSERT_TRUE(state || !report.findings.empty()) << at;
        if (!state) continue;
        ASSERT_TRUE(saved_at(oldest).at("storage.cfg").starts_with("file oldest")) << at;
    }
    test::write_file(directory.file(name), intact.substr(0, intact.size() - 1));
    EXPECT_TRUE(saved_at(newer).at("storage.cfg").starts_with("file newer"));
    EXPECT_EQ(take(find_edits(source(), {}, 100)).gaps.size(), 1U);
    EXPECT_EQ(take(find_last_edit(source(), {.path = "storage.cfg"})).files.at(0).before->text(),
              "oldest");
    EXPECT_EQ(take(store->purge_history("priv")).unreadable, EditLines{name});
    take(store->close());
    store.reset();
    EXPECT_NE(directory.findings().find(name), std::string::npos);
}

TEST_F(SavesTest, AnUndoDoesNotReachAcrossMissingSaves) {
    for (const char* content : {"a", "b", "lost"}) {
        save("storage.cfg", content, 2 * 24 * 3600);
        expire_journal();
    }
    save("other.cfg", "later", 2 * 24 * 3600);
    expire_journal();
    std::filesystem::remove(directory.file(directory.files(kSavesPrefix).at(2)));
    EXPECT_EQ(find_last_edit(source(), {.path = "storage.cfg"}).error().code, Errno::Corrupt);
    EXPECT_TRUE(find_last_edit(source(), {.path = "other.cfg"}));
}

TEST_F(SavesTest, SavesThatAreAheadOfTheJournalAreSetAside) {
    save("storage.cfg", "archived");
    take(store->close());
    store.reset();
    const test::TempDirectory archive;
    std::filesystem::copy(directory.path(), archive.path());
    store = directory.open();
    save("storage.cfg", "abandoned");
    expire_journal();
    store.reset();
    for (const std::string& name : directory.files("")) {
        if (!is_saves_file_name(name)) std::filesystem::remove(directory.file(name));
    }
    std::filesystem::copy(archive.path(), directory.path());

    store = directory.open();
    EXPECT_EQ(directory.files(kSavesPrefix), EditLines{});
    EXPECT_FALSE(directory.files("damaged.saves.").empty());
    EXPECT_EQ(edits({.path = "storage.cfg"}), EditLines{"create storage.cfg: - > archived"});
}

TEST_F(SavesTest, AFailureKeepsTheJournalOnceAndIsReported) {
    save("storage.cfg", "kept");
    const Version kept = version();
    for (int round = 0; round < 2; ++round) {
        for (int i = 0; i < 30; ++i) save("ha/manager_status", std::string(12000, 'h'), 1);
        take(store->past().write_snapshot());
    }
    save("storage.cfg", "at risk");
    const std::string blocked = directory.file("new." + directory.files(kSavesPrefix).back());
    std::filesystem::create_directory(blocked);
    const auto segments = directory.files("journal.");
    take(store->past().write_snapshot());
    EXPECT_TRUE(store->past().reach().failure);
    EXPECT_EQ(directory.files("journal.").front(), segments.front());

    std::filesystem::remove(blocked);
    expire_journal();
    EXPECT_FALSE(store->past().reach().failure);
    EXPECT_TRUE(saved_at(kept).at("storage.cfg").starts_with("file kept"));
    EXPECT_EQ(edits({.path = "storage.cfg"}, 1), EditLines{"modify storage.cfg: kept > at risk"});
}

/// The directory is copied at each flush of a run that condenses and expires. A kill leaves that
/// copy; a power failure also leaves garbage in each file that was not flushed and renamed yet.
TEST_F(SavesTest, AnInterruptionAtAnyFlushLosesNoState) {
    std::vector<std::pair<Version, Listing>> states;
    std::vector<std::unique_ptr<test::StoreDirectory>> images;
    std::function<void()> copy = [&] {
        for (const bool power_fails : {false, true}) {
            const auto& image = *images.emplace_back(std::make_unique<test::StoreDirectory>());
            for (const std::string& name : directory.files("")) {
                std::error_code vanished;  // the spare segment belongs to another thread
                std::filesystem::copy(directory.file(name), image.file(name), vanished);
            }
            if (!power_fails) continue;
            for (const std::string& name : image.files("new."))
                test::write_file(image.file(name), "garbage");
            image.pretend_power_cut();
        }
        test::during_next_flush = copy;
    };
    for (int round = 0; round < 4; ++round) {
        for (int i = 0; i < 10; ++i) {
            save("storage.cfg",
                 std::string(600, static_cast<char>('a' + i)) + std::to_string(round));
            states.emplace_back(version(), without_runtime(now()));
            save("ha/manager_status", std::string(12000, 'h'), 1);
        }
        if (round == 3) test::during_next_flush = copy;
        take(store->past().write_snapshot());
    }
    test::during_next_flush = {};
    ASSERT_GE(images.size(), 6U);
    ASSERT_FALSE(history().tree_at(take(history().locate(states.front().first))));

    for (const auto& image : images) {
        image->options.journal_keep_bytes = kKeepBytes;
        image->now = directory.now.load();
        take(image->open()->past().write_snapshot());
        const History past = take(History::open(image->path()));
        for (const auto& [wanted, listing] : states) {
            const PastState state = take(past.state_at(take(past.locate(wanted))));
            ASSERT_EQ(without_runtime(listing_of(*state.tree)), listing);
        }
    }
}

TEST(SavesFormat, TheFixtureOfFormat1IsReadable) {
    const SavesFile file = take(SavesFile::open(test::data_path("formats/saves-1")));
    EXPECT_EQ(take(file.ignored()).patterns, EditLines{"noisy/*"});
    EditLines lines;
    for (const Save& save : take(file.read())) {
        if (save.path != "storage.cfg") continue;
        lines.push_back(std::string(save.before ? save.before->text() : "-") + ">" +
                        std::string(save.after ? save.after->text() : "-") + " " +
                        save.origin.program);
    }
    EXPECT_EQ(lines, (EditLines{"->one python3", "one>two python3", "two>- python3"}));
}

TEST(SavesFormat, TheFixtureWithMarksAndHintsIsReadable) {
    const auto saves = take(take(SavesFile::open(test::data_path("formats/saves-1-marks"))).read());
    const auto save = std::ranges::find(saves, "storage.cfg", &Save::path);
    ASSERT_NE(save, saves.end());
    EXPECT_TRUE(save->origin.mark.is_known());
    EXPECT_EQ(save->hints.writer_pid, 4711U);
    EXPECT_NE(save->hints.locked_at, Version());
}

}  // namespace
}  // namespace cfsgate::store
