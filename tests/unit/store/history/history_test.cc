// SPDX-License-Identifier: Apache-2.0
#include "store/history/history.h"

#include "store/files/snapshot.h"
#include "store/model/index.h"
#include "tests/support/prng.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {
namespace {

using test::take;

class HistoryReadTest : public HistoryTest {
protected:
    std::vector<std::string> find(const HistoryQuery& query) const {
        std::vector<std::string> found;
        for (const HistoryRecord& record : take(history().find(query))) {
            found.push_back(std::string(to_string(record.kind)) + " " + record.path +
                            (record.target.empty() ? "" : " " + record.target));
        }
        return found;
    }
};

using Lines = std::vector<std::string>;

TEST_F(HistoryReadTest, RecordsSayWhoWhenAndWhat) {
    apply(MakeDirectory{"d"}, 100);
    apply(CreateFile{"d/f"}, 101);
    apply(WriteFile{"d/f", "content", 3, true}, 102);
    apply(SetMtime{"d/f", 77}, 103);
    apply(Rename{"d/f", "g"}, 104);
    apply(Delete{"g"}, 105);
    const auto records = take(history().find({}));
    ASSERT_EQ(records.size(), 6U);
    EXPECT_EQ(find({}), (Lines{"delete g", "rename d/f g", "mtime d/f", "write d/f", "create d/f",
                               "mkdir d"}));
    const HistoryRecord& write = records[3];
    EXPECT_EQ(write.version, Version(4));
    EXPECT_EQ(write.sequence, Sequence(3));
    EXPECT_EQ(write.stamp.node, NodeId(3));
    EXPECT_EQ(write.stamp.time, 102U);
    EXPECT_EQ(write.offset, 3U);
    EXPECT_EQ(write.bytes, 7U);
    EXPECT_TRUE(write.truncate);
    EXPECT_EQ(records[2].mtime, 77U);
}

TEST_F(HistoryReadTest, APathIsTheEntryWhatIsBelowAndBothSidesOfARename) {
    for (const char* path : {"a", "a/b", "ab"}) apply(MakeDirectory{path});
    apply(CreateFile{"a/b/f"});
    apply(Rename{"a/b/f", "x"});
    apply(Rename{"x", "a/y"});
    EXPECT_EQ(find({.path = "a"}),
              (Lines{"rename x a/y", "rename a/b/f x", "create a/b/f", "mkdir a/b", "mkdir a"}));
    EXPECT_EQ(find({.path = "/a/b/"}), (Lines{"rename a/b/f x", "create a/b/f", "mkdir a/b"}));
    EXPECT_EQ(find({.path = "x"}), (Lines{"rename x a/y", "rename a/b/f x"}));
    EXPECT_EQ(find({.path = "none"}), Lines{});
}

TEST_F(HistoryReadTest, EitherOrderLimitsTimesAndPages) {
    begin_anew(4096, 1 << 20, 1 << 20);
    for (std::uint32_t i = 0; i < 300; ++i) apply(CreateFile{std::to_string(i)}, 1000 + i);
    ASSERT_GT(directory.files("journal.").size(), 3U);
    EXPECT_EQ(find({.most = 2}), (Lines{"create 299", "create 298"}));
    EXPECT_EQ(find({.oldest_first = true, .most = 2}), (Lines{"create 0", "create 1"}));
    EXPECT_EQ(find({.since = 1298}), (Lines{"create 299", "create 298"}));
    EXPECT_EQ(find({.until = 1001}), (Lines{"create 1", "create 0"}));
    for (const bool oldest_first : {false, true}) {
        HistoryQuery query{.oldest_first = oldest_first, .most = 7};
        std::vector<std::uint64_t> sequences;
        for (auto page = take(history().find(query)); !page.empty();
             page = take(history().find(query))) {
            for (const auto& record : page) sequences.push_back(record.sequence.value());
            query.from = page.back().sequence;
        }
        ASSERT_EQ(sequences.size(), 300U);
        for (std::uint64_t i = 0; i < 300; ++i) {
            EXPECT_EQ(sequences[i], oldest_first ? i + 1 : 300 - i);
        }
    }
}

TEST_F(HistoryReadTest, PositionsAreVersionsRecordsSnapshotsAndTimes) {
    EXPECT_EQ(std::get<Version>(take(parse_position("17"))), Version(17));
    EXPECT_EQ(std::get<Sequence>(take(parse_position("#17"))), Sequence(17));
    EXPECT_EQ(std::get<std::string>(take(parse_position("lost.snapshot.5"))), "lost.snapshot.5");
    for (const char* wrong : {"", "#", "#x", "99999999999999999999"}) {
        EXPECT_EQ(parse_position(wrong).error().code, Errno::Invalid) << wrong;
    }
    put("f", "one", 1000);
    take(store->past().create_snapshot("first"));
    put("f", "two", 2000);
    put("f", "three", 3000);
    EXPECT_EQ(at(Version(1)), Listing{});
    EXPECT_EQ(at(Version(3)), (Listing{{"f", "file one 1000"}}));
    EXPECT_EQ(at(Sequence(3)), (Listing{{"f", "file two 2000"}}));
    EXPECT_EQ(at(std::string("first")), (Listing{{"f", "file one 1000"}}));
    EXPECT_EQ(at(At{1000}), (Listing{{"f", "file one 1000"}}));
    EXPECT_EQ(at(At{2999}), (Listing{{"f", "file two 2000"}}));
    EXPECT_EQ(at(At{3000}), (Listing{{"f", "file three 3000"}}));
    EXPECT_EQ(at(At{UINT32_MAX}), now());
    const auto past = history();
    EXPECT_EQ(past.locate(At{999}).error().code, Errno::NotFound) << "the store began later";
    EXPECT_EQ(past.locate(Version(99)).error().code, Errno::NotFound);
    EXPECT_EQ(past.locate(std::string("second")).error().code, Errno::NotFound);
    EXPECT_EQ(past.tree_at(Sequence(99)).error().code, Errno::NotFound);
}

TEST_F(HistoryReadTest, ATimeThatTwoStatesMatchIsAmbiguous) {
    put("a", "1", 1000);
    put("b", "2", 5000);
    put("c", "3", 2000);
    EXPECT_EQ(at(At{1500}), (Listing{{"a", "file 1 1000"}}));
    const auto ambiguous = history().locate(At{3000});
    ASSERT_FALSE(ambiguous);
    EXPECT_EQ(ambiguous.error().code, Errno::Invalid);
    EXPECT_NE(ambiguous.error().detail.find("#2, #6"), std::string::npos);
    EXPECT_EQ(at(At{5000}), now());
}

TEST_F(HistoryReadTest, EveryStateComesBackFromSnapshotsAndJournal) {
    begin_anew(4096, 6000, 40000);
    test::Prng prng(5);
    std::map<std::uint64_t, Listing> states;
    for (std::uint32_t i = 0; i < 400; ++i) {
        const std::string path = "f" + std::to_string(prng.below(20));
        if (!test::exists_in(*store, path)) {
            apply(CreateFile{path}, 1000 + i);
        } else if (prng.one_in(4)) {
            apply(Delete{path}, 1000 + i);
        } else {
            apply(WriteFile{path, std::string(prng.below(300), 'x'), 0, true}, 1000 + i);
        }
        states[last().value()] = now();
        if (prng.one_in(40)) take(store->past().write_snapshot());
        if (prng.one_in(50)) restart(prng.one_in(2));
    }
    // The oldest that is kept can be told from the files: a snapshot, and all records behind it.
    const auto snapshots = take(history().snapshots());
    ASSERT_GE(snapshots.size(), 2U);
    const std::uint64_t oldest = snapshots.front().journal.value();
    EXPECT_GT(oldest, 1U) << "something was pruned";
    std::uint64_t reached = 0;
    for (const auto& [sequence, listing] : states) {
        if (sequence < oldest) continue;
        EXPECT_EQ(at(Sequence(sequence)), listing) << sequence;
        ++reached;
    }
    EXPECT_GT(reached, 50U);
    EXPECT_EQ(history().tree_at(Sequence(oldest - 1)).error().code, Errno::NotFound);
    EXPECT_TRUE(directory.files("past.").empty());
}

TEST_F(HistoryReadTest, ADamagedSnapshotIsNoObstacleWhereAnOlderOneIsThere) {
    put("f", "one");
    take(store->past().write_snapshot());
    put("f", "two");
    take(store->past().write_snapshot());
    test::write_file(directory.file(directory.files("snapshot.").back()), "damaged");
    EXPECT_EQ(at(last()), now());
}

/// What could not be read may be what was there: a restore to the record before it would delete that.
TEST_F(HistoryReadTest, ATimeAtADamagedRecordIsNotKnown) {
    put("f", "one", 1700000000);
    put("f", "the damaged one", 1700000100);
    take(store->close());
    store.reset();
    const std::string segment = directory.file(directory.files("journal.").back());
    std::string bytes = test::read_file(segment);
    bytes[bytes.find("the damaged one")] ^= 1;
    test::write_file(segment, bytes);
    store = directory.open();
    EXPECT_EQ(history().locate(At{1700000100}).error().code, Errno::Corrupt);
    put("f", "three", 1700000200);
    EXPECT_EQ(history().locate(At{1700000100}).error().code, Errno::Corrupt);
    EXPECT_EQ(at(At{1700000200}), now());
}

TEST_F(HistoryReadTest, RecordsThatCannotBeReadAreNamed) {
    begin_anew(4096, 1 << 20, 1 << 20);
    constexpr std::uint64_t kRecords = 300;
    for (std::uint64_t i = 0; i < kRecords; ++i) apply(CreateFile{std::to_string(i)}, 100);
    const Lines segments = directory.files("journal.");
    ASSERT_GT(segments.size(), 3U);
    std::vector<HistoryGap> gaps;
    ASSERT_EQ(take(history().find({.most = 1000}, &gaps)).size(), kRecords);
    EXPECT_TRUE(gaps.empty());

    std::string bytes = test::read_file(directory.file(segments[1]));
    bytes[2000] ^= 1;
    test::write_file(directory.file(segments[1]), bytes);
    const auto found = take(history().find({.oldest_first = true, .most = 1000}, &gaps));
    ASSERT_EQ(gaps.size(), 1U);
    const HistoryGap damaged = gaps[0];
    EXPECT_EQ(found.size() + damaged.last.value() - damaged.first.value() + 1, kRecords);
    EXPECT_EQ(found.at(damaged.first.value() - 1).sequence.value(), damaged.last.value() + 1);
    // Of another time than was asked for.
    take(history().find({.since = 101, .most = 1000}, &gaps));
    EXPECT_TRUE(gaps.empty());
    take(history().find({.until = 99, .most = 1000}, &gaps));
    EXPECT_TRUE(gaps.empty());

    test::write_file(directory.file(segments[0]), "no segment");
    const auto rest = take(history().find({.oldest_first = true, .most = 1000}, &gaps));
    const Sequence before(rest.at(0).sequence.value() - 1);
    EXPECT_EQ(gaps, (std::vector<HistoryGap>{{Sequence(), before}, damaged}));
}

TEST_F(HistoryReadTest, AStoreThatNobodyUsesHasTheSamePast) {
    put("f", "one");
    put("f", "two");
    const Listing before = at(Version(3));
    take(store->close());
    store.reset();
    EXPECT_EQ(at(Version(3)), before);
    EXPECT_EQ(take(history().find({})).size(), 3U);
    EXPECT_EQ(directory.findings(), "");
}

TEST_F(HistoryReadTest, LeftoversOfAnEndInTheMiddleGoAtTheStart) {
    std::filesystem::create_directory(directory.file("past.abcdef"));
    test::write_file(directory.file("past.abcdef/tree.mdb"), "secret");
    for (const char* name :
         {"new.snapshot.1", "new.named.x.snapshot.1", "new.journal.000000000001"}) {
        test::write_file(directory.file(name), "secret");
    }
    restart();
    EXPECT_TRUE(holders("secret").empty());
    EXPECT_TRUE(directory.files("past.").empty());
    EXPECT_TRUE(directory.files("new.").empty());
}

TEST_F(HistoryReadTest, ATakeoverIsARecordAndTheLostTreeAPosition) {
    put("ours", "lost content");
    test::StoreDirectory other;
    other.options.boot_id = system_boot_id;
    const auto leader = other.open();
    for (int i = 0; i < 5; ++i) {
        test::apply_alone(*leader, CreateFile{"theirs" + std::to_string(i)}, {NodeId(2), 2000});
    }
    const TakeoverReport report = take_over(*leader);
    ASSERT_TRUE(report.snapshot);
    const auto records = take(history().find({.path = "anything", .most = 1}));
    ASSERT_EQ(records.size(), 1U);
    EXPECT_EQ(records[0].kind, HistoryRecord::Kind::Takeover);
    EXPECT_EQ(records[0].from, "node 2");
    EXPECT_EQ(records[0].put, 5U);
    EXPECT_EQ(at(*report.snapshot), (Listing{{"ours", "file lost content 1700000000"}}));
    EXPECT_EQ(at(report.sequence), now());
}

/// A host that joins a cluster begins anew with an empty tree, and then gets that of the others.
TEST_F(HistoryReadTest, AVersionFromBeforeAJoinIsNotWhatTheOthersMean) {
    for (int i = 1; i < 9; ++i) put("old", std::to_string(i));
    const Sequence record(4);
    const Version version(5);
    ASSERT_EQ(take(history().locate(version)), record);
    test::StoreDirectory other;
    other.options.boot_id = system_boot_id;
    const auto leader = other.open();
    take_over(*leader);
    for (int i = 0; i < 19; ++i) {
        test::apply_alone(*leader, CreateFile{std::to_string(i)}, {NodeId(2), 2000});
    }
    take_over(*leader);
    const Version joined = take(store->read())->head().version;
    put("new", "of the cluster");

    const auto located = history().locate(version);
    ASSERT_FALSE(located);
    EXPECT_EQ(located.error().code, Errno::NotFound);
    EXPECT_NE(located.error().detail.find("use #4"), std::string::npos) << located.error().detail;
    EXPECT_EQ(at(record), (Listing{{"old", "file 3 1700000000"}}));
    EXPECT_EQ(at(joined).size(), 19U);
}

}  // namespace
}  // namespace cfsgate::store
