// SPDX-License-Identifier: Apache-2.0
// The samples in tests/data/formats are never edited: a new format gets a new number and sample.
#include "replication/lineage/lineage_file.h"

#include <sys/resource.h>

#include <csignal>

#include <gtest/gtest.h>

#include "replication/lineage/ancestor.h"
#include "replication/lineage/checked_file.h"
#include "tests/support/vectors.h"
#include "tests/unit/replication/lineage/replica.h"

namespace cfsgate::replication {
namespace {

std::string format_sample(const std::string& name) { return test::data_path("formats/" + name); }

/// Each truncation, and each single flipped bit.
std::vector<std::string> corruptions_of(const std::string& bytes) {
    std::vector<std::string> variants;
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        variants.push_back(bytes.substr(0, at));
        for (unsigned bit = 0; bit < 8; ++bit) {
            char& byte = variants.emplace_back(bytes)[at];
            byte = static_cast<char>(static_cast<unsigned char>(byte) ^ (1U << bit));
        }
    }
    return variants;
}

LineageFile sample_of_format_2() {
    LineageFile expected{1, true, {}, LineageRecord{{}, Sequence(23), Version(24)}};
    Standing standing{{2, 3, true, Version(4)},
                      Rank{14, 15, Version(16), Version(17), {{NodeId(18), 1}}},
                      {19, 20}};
    standing.lineage.epochs = {{.id = 5,
                                .start = Version(6),
                                .end = Version(9),
                                .last_change = Version(8),
                                .author = NodeId(10),
                                .time = 11,
                                .basis = Basis::Forced,
                                .is_established = true,
                                .tail = {{Version(7), NodeId(12)}}},
                               {.id = 13, .is_mixed = true}};
    expected.record = {standing, Sequence(21), Version(22)};
    return expected;
}

/// The sample's node stayed out for node 25.
TEST(LineageFormat, Version2IsReadWithoutItsAwaitedNodes) {
    EXPECT_EQ(test::take(read_lineage_file(format_sample("lineage-2"))), sample_of_format_2());
}

TEST(LineageFormat, Version3IsReadAndWritten) {
    LineageFile expected = sample_of_format_2();
    Lineage& lineage = expected.record.lineage;
    lineage.version_offset = 26;
    lineage.digest = 27;
    lineage.epochs[0].digest = 28;
    EXPECT_EQ(test::take(read_lineage_file(format_sample("lineage-3"))), expected);

    const test::TempDirectory directory;
    test::take(write_lineage_file(directory.path(), expected));
    EXPECT_EQ(test::read_file(directory.file(kLineageFileName)),
              test::read_file(format_sample("lineage-3/lineage")));
}

/// e0897f6 wrote it at version 11, after epochs that began at the versions 3, 3, 6 and 9.
TEST(LineageFormat, Version1KeepsItsRankAndProtectsAllItsChanges) {
    const LineageFile file = test::take(read_lineage_file(format_sample("lineage-1")));
    const Voters voters{{NodeId(1), 1}, {NodeId(2), 1}, {NodeId(3), 1}};
    EXPECT_TRUE(file.is_closed);
    EXPECT_EQ(file.record.rank, (Rank{kLegacyFounding, 3, Version(9), Version(11), voters}));
    EXPECT_EQ(file.record.promise, (Promise{kLegacyFounding, 3}));
    EXPECT_EQ(file.record.lineage.unrecorded, Version(11));
    std::vector<std::uint64_t> changes;
    changes.reserve(file.record.lineage.epochs.size());
    for (const Epoch& epoch : file.record.lineage.epochs)
        changes.push_back(epoch.last_change.value());
    EXPECT_EQ(changes, (std::vector<std::uint64_t>{3, 0, 6, 9, 11}));
}

TEST(LineageFormat, EveryCorruptionIsDetected) {
    const test::TempDirectory directory;
    for (const char* const name : {"lineage-1/lineage", "lineage-2/lineage", "lineage-3/lineage"}) {
        for (const std::string& bytes : corruptions_of(test::read_file(format_sample(name)))) {
            test::write_file(directory.file(kLineageFileName), bytes);
            const auto file = read_lineage_file(directory.path());
            ASSERT_FALSE(file) << test::to_hex(bytes);
            ASSERT_EQ(file.error().code, Errno::Corrupt);
        }
    }
}

/// A valid checksum lets the variants reach the parser.
TEST(LineageFormat, AMalformedBodyIsNeverReadAsTheOriginal) {
    const test::TempDirectory directory;
    for (const std::string number : {"1", "2", "3"}) {
        const std::string title = "cfsgate lineage " + number + "\n";
        const std::string sample = format_sample("lineage-" + number);
        const std::string body = test::take(read_checked_file(sample + "/lineage", title));
        const LineageFile original = test::take(read_lineage_file(sample));
        for (const std::string& bytes : corruptions_of(body)) {
            test::take(write_checked_file(directory.file(kLineageFileName), title, bytes));
            const auto file = read_lineage_file(directory.path());
            // A flipped bit can be an unused flag.
            ASSERT_TRUE(file ? bytes.size() == body.size() || *file != original
                             : file.error().code == Errno::Corrupt)
                << test::to_hex(bytes);
        }
    }
}

TEST(LineageFormat, AFailedWriteKeepsThePreviousFile) {
    const test::TempDirectory directory;
    const LineageFile previous = test::take(read_lineage_file(format_sample("lineage-2")));
    test::take(write_lineage_file(directory.path(), previous));
    const auto write_without_space = [&] {
        const rlimit limit{20, 20};
        return std::signal(SIGXFSZ, SIG_IGN) != SIG_ERR && ::setrlimit(RLIMIT_FSIZE, &limit) == 0 &&
               !write_lineage_file(directory.path(), {});
    };
    EXPECT_EXIT(::_exit(write_without_space() ? 0 : 1), testing::ExitedWithCode(0), "");
    EXPECT_EQ(test::take(read_lineage_file(directory.path())), previous);
}

TEST(AncestorFormat, Version1IsReadAndWritten) {
    EXPECT_EQ(find_ancestor(format_sample("ancestor-1"), {}, Version(4), {}),
              (Fingerprints{{"sdn", store::kDirectoryFingerprint},
                            {"sdn/zones.cfg", Sha256::of("zone")}}));

    const test::StoreDirectory directory;
    const auto store = directory.open();
    test::apply_alone(*store, MakeDirectory{"sdn"});
    test::apply_alone(*store, CreateFile{"sdn/zones.cfg"});
    test::apply_alone(*store, WriteFile{"sdn/zones.cfg", "zone", 0, true});
    test::take(keep_ancestor(directory.path(), *test::take(store->read()), Version(4), Flush::Yes));
    EXPECT_EQ(test::read_file(directory.file(kAncestorFileName)),
              test::read_file(format_sample("ancestor-1/ancestor")));
}

TEST(AncestorFormat, EveryCorruptionIsDetected) {
    const test::TempDirectory directory;
    const std::string sample = test::read_file(format_sample("ancestor-1/ancestor"));
    for (const std::string& bytes : corruptions_of(sample)) {
        test::write_file(directory.file(kAncestorFileName), bytes);
        ASSERT_FALSE(find_ancestor(directory.path(), {}, Version(4), {})) << test::to_hex(bytes);
    }
}

TEST(AncestorFormat, AMalformedBodyIsNeverReadAsTheOriginal) {
    const test::TempDirectory directory;
    const std::string title = "cfsgate ancestor 1\n";
    const Lineage lineage = lineage_of_unknown_state(1, Version(UINT64_MAX));
    const auto original = find_ancestor(format_sample("ancestor-1"), lineage, Version(4), {});
    const auto body = read_checked_file(format_sample("ancestor-1/ancestor"), title);
    ASSERT_TRUE(original);
    for (const std::string& bytes : corruptions_of(test::take(body))) {
        test::take(write_checked_file(directory.file(kAncestorFileName), title, bytes));
        ASSERT_NE(find_ancestor(directory.path(), lineage, Version(4), {}), original)
            << test::to_hex(bytes);
    }
}

using LineageKeeperTest = ReplicaTest;

TEST_F(LineageKeeperTest, TheJournalRestoresTheStandingAfterACrash) {
    const Version protected_change = n1.version();
    save("authkey.pub", "rotated");
    const Standing before = n1.claim();
    ASSERT_LT(test::take(read_lineage_file(n1.directory.path())).record.version, protected_change);
    n1.start();
    EXPECT_EQ(Standing(n1.claim()), before);
    EXPECT_EQ(before.rank.value().protected_change, protected_change);
}

TEST_F(LineageKeeperTest, ACrashDoesNotTurnAnUnchangedSaveIntoAChange) {
    sync({&n1, &n2});
    save("a", "old");
    n1.start();
    EXPECT_FALSE(has_own_saves(n1.claim().lineage, n3.claim().lineage));
    EXPECT_TRUE(may_replace(n3.claim(), n1.claim()));
}

TEST_F(LineageKeeperTest, ACrashAfterATakeoverKeepsTheWinnersLineage) {
    sync({&n3}, Basis::Forced);
    save("a", "repaired");
    n1.lose_lineage();
    ASSERT_EQ(sync({&n1, &n3}, Basis::Forced), &n3);
    ASSERT_TRUE(test::take(read_lineage_file(n1.directory.path())).after_takeover);
    const Standing before = n1.claim();
    n1.start();
    EXPECT_EQ(Standing(n1.claim()), before);
    EXPECT_TRUE(contains(before.lineage, n3.claim().lineage, n3.version()));
}

TEST_F(LineageKeeperTest, TheFileIsNotAheadOfARelaxedJournal) {
    n1.keeper.reset();
    n1.store.reset();
    n1.directory.options.durability = store::Durability::Relaxed;
    n1.store = n1.directory.open();
    n1.start();
    sync({&n1, &n2, &n3});
    save("a", "new");
    sync({&n1, &n2});
    const LineageFile file = test::take(read_lineage_file(n1.directory.path()));
    EXPECT_EQ(file.record.sequence, n1.store->journal_status().appended);
    EXPECT_EQ(file.record.sequence, n1.store->journal_status().synced);
}

TEST_F(LineageKeeperTest, AChangeByAnotherProgramVoidsTheLineage) {
    test::take(n1.keeper.value().close());
    n1.start();
    EXPECT_TRUE(n1.claim().rank);
    test::apply_alone(*n1.store, Delete{"a"});
    n1.start();
    EXPECT_FALSE(n1.claim().rank);
    EXPECT_EQ(n1.claim().promise, Promise());
    EXPECT_FALSE(share_an_epoch(n1.claim().lineage, n2.claim().lineage));
}

TEST_F(LineageKeeperTest, TheLineageOfAnotherStoreIsRejected) {
    std::filesystem::rename(n2.directory.file(kLineageFileName),
                            n1.directory.file(kLineageFileName));
    EXPECT_EQ(load_lineage(n1.directory.path(), *n1.store).error().code, Errno::Corrupt);
}

TEST_F(LineageKeeperTest, LocalModeKeepsTheRankButProtectsNothing) {
    const Standing before = n1.claim();
    n1.downgrade();
    note_local_changes(*n1.store, n1.directory.path(), null_logger());
    test::apply_alone(*n1.store, Delete{"a"});
    n1.start();
    const Claim claim = n1.claim();
    EXPECT_EQ(claim.rank, before.rank);
    EXPECT_EQ(claim.lineage.last_change(), n1.version());
    EXPECT_EQ(claim.lineage.epochs.back().basis, Basis::Local);
}

TEST_F(LineageKeeperTest, ANodeReportsNoFlushUntilItHasRecordedTheEpoch) {
    const std::string file = n1.directory.file(kLineageFileName);
    std::filesystem::remove(file);
    std::filesystem::create_directory(file);
    LineageKeeper& keeper = n1.keeper.value();
    BeginEpoch begin;
    begin.start.id = 5;
    begin.start.next = Rank{.founding = 7, .number = 9};
    const std::vector<Event> begun = n1.perform(begin);
    ASSERT_EQ(begun.size(), 1U);
    EXPECT_EQ(std::get<EpochBegun>(std::get<EpochEvent>(begun[0])).id, 5U);
    EXPECT_TRUE(n1.perform(Seal{5, {}}).empty());

    std::filesystem::remove(file);
    ++n1.directory.now;
    const LineageWrite retry = test::take(keeper.record_if_due()).value();
    EXPECT_TRUE(test::take(keeper.write(retry)));
    EXPECT_EQ(retry.report.value().confirmed, n1.version());
    n1.start();
    EXPECT_EQ(n1.claim().rank.value().number, 9U);
}

TEST_F(LineageKeeperTest, ADeferredSealCountsOnceWrittenAndNeverReplacesANewerFile) {
    const auto on_disk = [&] { return test::take(read_lineage_file(n1.directory.path())).record; };
    LineageKeeper& keeper = n1.keeper.value();
    const Seal seal{n1.claim().lineage.epochs.back().id, n1.version()};
    const LineageWrite first = test::take(keeper.seal(seal)).value();
    EXPECT_LT(on_disk().rank.value().sealed, seal.version);
    EXPECT_TRUE(test::take(keeper.write(first)));
    EXPECT_EQ(on_disk().rank.value().sealed, seal.version);

    const LineageWrite late = test::take(keeper.seal(seal)).value();
    sync({&n1, &n2});
    const LineageRecord next_epoch = on_disk();
    test::take(keeper.write(late));
    EXPECT_EQ(on_disk(), next_epoch);
}

TEST_F(LineageKeeperTest, ADeferredSealThatFailsIsWrittenAgain) {
    const std::string file = n1.directory.file(kLineageFileName);
    LineageKeeper& keeper = n1.keeper.value();
    const Seal seal{n1.claim().lineage.epochs.back().id, n1.version()};
    std::filesystem::remove(file);
    std::filesystem::create_directory(file);
    EXPECT_FALSE(test::take(keeper.write(test::take(keeper.seal(seal)).value())));

    std::filesystem::remove(file);
    ++n1.directory.now;
    EXPECT_EQ(test::take(keeper.record_if_due()).value().report.value().confirmed, seal.version);
}

TEST_F(LineageKeeperTest, OnlyAMajoritysSavesMayOvertakeTheLineageButAllLocksMay) {
    using enum LineageWrite::Wait;
    BeginEpoch majority;
    majority.start.next = Rank{.founding = 7, .number = 9};
    majority.start.wants_reports = true;
    const auto wait_for = [&](const BeginEpoch& begin) {
        return test::take(n1.keeper.value().begin(begin)).value().wait;
    };
    const LineageWrite due = test::take(n1.keeper.value().begin(majority)).value();
    EXPECT_EQ(due.wait, Briefly);
    EXPECT_FALSE(n1.keeper.value().report_of(n1.version()));
    test::take(n1.keeper.value().write(due));
    EXPECT_TRUE(n1.keeper.value().report_of(n1.version()));

    LineageKeeper& keeper = n1.keeper.value();
    majority.basis = Basis::Majority;
    EXPECT_EQ(wait_for(majority), Briefly);
    EXPECT_FALSE(test::take(keeper.before_changes(Basis::Majority, true)));

    for (const BeginEpoch& begin : {BeginEpoch{{}, Basis::Quorum}, majority}) {
        EXPECT_EQ(wait_for(begin), Briefly) << "a minority, and a majority after it";
        EXPECT_FALSE(test::take(keeper.before_changes(begin.basis, false)));
        const LineageWrite before_save =
            test::take(keeper.before_changes(begin.basis, true)).value();
        EXPECT_EQ(before_save.wait, Fully);
        test::take(keeper.write(before_save));
        EXPECT_FALSE(test::take(keeper.before_changes(begin.basis, true)));
    }

    EXPECT_FALSE(test::take(keeper.before_changes(Basis::Quorum, false))) << "only saves lower it";
    for (const Basis weaker : {Basis::Quorum, Basis::Forced}) {
        const LineageWrite lowered = test::take(keeper.before_changes(weaker, true)).value();
        EXPECT_EQ(lowered.wait, Fully);
        EXPECT_EQ(lowered.file.record.lineage.epochs.back().basis, weaker);
        test::take(keeper.write(lowered));
        EXPECT_FALSE(test::take(keeper.before_changes(Basis::Majority, true))) << "it never rises";
    }

    test::take(keeper.write(test::take(keeper.begin(BeginEpoch())).value()));
    EXPECT_EQ(test::take(keeper.before_changes(Basis::Forced, false)).value().wait, Briefly);
    EXPECT_EQ(test::take(keeper.before_changes(Basis::Forced, true)).value().wait, Fully);
    test::take(keeper.end_epoch());
    EXPECT_EQ(wait_for(majority), Fully) << "it may have missed a change of its own";
    n1.start();
    EXPECT_EQ(wait_for(majority), Fully) << "the file may be marked as closed";
}

}  // namespace
}  // namespace cfsgate::replication
