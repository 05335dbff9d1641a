// SPDX-License-Identifier: Apache-2.0
#include "store/history/change_feed.h"

#include "tests/support/prng.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {
namespace {

using test::take;
using Lines = std::vector<std::string>;

class ChangeFeedTest : public HistoryTest {
protected:
    ChangeFeed from(const Cursor& cursor) const {
        return take(ChangeFeed::from(directory.path(), cursor));
    }
    ChangeFeed from_beginning() const {
        return take(ChangeFeed::behind(directory.path(), Sequence(0)));
    }
    Lines next(ChangeFeed& feed, std::size_t most = 1000) const {
        Lines lines;
        for (const HistoryRecord& record : take(feed.next(last(), most))) {
            lines.push_back(std::string(to_string(record.kind)) + " " + record.path);
        }
        return lines;
    }
};

TEST(Cursor, IsAText) {
    const Cursor cursor{Version(17), Sequence(230), 1700000000};
    EXPECT_EQ(to_string(cursor), "17.230.1700000000");
    EXPECT_EQ(take(parse_cursor("17.230.1700000000")), cursor);
    for (const char* text : {"", "17", "17.230", "17.230.", "a.b.c", "1.2.3.4", "1.2.4294967296"}) {
        EXPECT_EQ(parse_cursor(text).error().code, Errno::Invalid) << text;
    }
}

TEST_F(ChangeFeedTest, TellsWhatCameSinceTheLastTime) {
    apply(CreateFile{"a"});
    ChangeFeed feed = from_beginning();
    EXPECT_EQ(next(feed), Lines{"create a"});
    EXPECT_EQ(next(feed), Lines{});
    apply(CreateFile{"b"}, 1700000005);
    apply(Delete{"a"}, 1700000007);
    EXPECT_EQ(next(feed, 1), Lines{"create b"});
    EXPECT_EQ(feed.cursor(), (Cursor{Version(3), Sequence(2), 1700000005}));
    ChangeFeed other = from(feed.cursor());
    EXPECT_EQ(next(other), Lines{"delete a"});
    EXPECT_EQ(next(feed), Lines{"delete a"});
}

/// Every change once, over many segments, restarts and power cuts, by one feed and by one that begins anew each
/// time.
TEST_F(ChangeFeedTest, LeavesNothingOutAndTellsNothingTwice) {
    begin_anew(4096, 16384, 1UL << 20);
    test::Prng prng(7);
    ChangeFeed kept = from_beginning();
    Cursor cursor = kept.cursor();
    Lines written;
    Lines told;
    Lines told_anew;
    for (int round = 0; round < 150; ++round) {
        for (std::size_t i = prng.below(5); i > 0; --i) {
            const std::string path = "f" + std::to_string(written.size());
            apply(CreateFile{path});
            written.push_back("create " + path);
        }
        if (round % 40 == 39) restart(round % 80 == 79);
        for (std::string& line : next(kept)) told.push_back(std::move(line));
        ChangeFeed anew = from(cursor);
        for (std::string& line : next(anew, 3)) told_anew.push_back(std::move(line));
        cursor = anew.cursor();
    }
    ChangeFeed rest = from(cursor);
    for (std::string& line : next(rest)) told_anew.push_back(std::move(line));
    EXPECT_GT(take(JournalReader::open(directory.path(),
                                       take(read_state_file(directory.path())).ids.store))
                  .segments()
                  .size(),
              3U);
    EXPECT_EQ(told, written);
    EXPECT_EQ(told_anew, written);
}

TEST_F(ChangeFeedTest, APurgeThatWritesTheSegmentAnewLosesNothing) {
    put("secret", std::string(300, 's'));
    put("other", "x");
    ChangeFeed feed = from_beginning();
    EXPECT_EQ(next(feed).size(), 4U);
    take(store->purge_history("secret"));
    apply(CreateFile{"later"});
    EXPECT_EQ(next(feed), Lines{"create later"});
}

/// A repair leaves a place in the order without a record; a damaged record does the same.
TEST_F(ChangeFeedTest, LostRecordsAreOneReplacement) {
    for (int i = 0; i < 3; ++i) apply(CreateFile{"f" + std::to_string(i)});
    ChangeFeed feed = from_beginning();
    EXPECT_EQ(next(feed, 1), Lines{"create f0"});
    take(store->past().write_snapshot());
    apply(CreateFile{"later"});
    const std::string segment = segment_path(directory.path(), 1);
    std::string bytes = test::read_file(segment);
    bytes[bytes.find("f1")] = 'x';
    test::write_file(segment, bytes);
    EXPECT_EQ(next(feed), Lines{"takeover "});
    EXPECT_EQ(feed.cursor().record, Sequence(3));
    EXPECT_EQ(from(feed.cursor()).cursor(), feed.cursor());
}

TEST_F(ChangeFeedTest, AnotherHistoryIsNotTakenForThisOne) {
    apply(CreateFile{"a"}, 100);
    apply(CreateFile{"b"}, 101);
    apply(CreateFile{"c"}, 300);  // after a power cut, in the place of one that was lost
    const auto refused = ChangeFeed::from(directory.path(), {Version(4), Sequence(3), 102});
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Errno::NotFound);
    EXPECT_NE(refused.error().detail.find("the newest common version is 3"), std::string::npos)
        << refused.error().detail;
    EXPECT_FALSE(ChangeFeed::from(directory.path(), {Version(9), Sequence(8), 400}));
    EXPECT_FALSE(ChangeFeed::from(directory.path(), {Version(0), Sequence(0), 1}));
}

TEST_F(ChangeFeedTest, WhatIsNotKeptAnyMoreIsAnError) {
    begin_anew(4096, 8192, 4096);
    ChangeFeed feed = from_beginning();
    const std::uint64_t id = take(read_state_file(directory.path())).ids.store;
    // The store prunes when it comes to it, also at the very moment of a look.
    const auto has_all = [&] {
        const auto journal = JournalReader::open(directory.path(), id);
        return !journal || journal->begins_with_first_record();
    };
    for (int i = 0; has_all(); ++i) {
        apply(CreateFile{"f" + std::to_string(i)});
    }
    const auto changes = feed.next(last(), 10);
    ASSERT_FALSE(changes);
    EXPECT_EQ(changes.error().code, Errno::NotFound);
}

}  // namespace
}  // namespace cfsgate::store
