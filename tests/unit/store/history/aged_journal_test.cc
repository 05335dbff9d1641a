// SPDX-License-Identifier: Apache-2.0
// What readers of a long journal read, and that skipping changes no result.
#include <gtest/gtest.h>

#include "store/history/change_feed.h"
#include "store/history/time_lookup.h"
#include "tests/support/bytes_read.h"
#include "tests/support/prng.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {
namespace {

class AgedJournalTest : public HistoryTest {
protected:
    static constexpr std::uint64_t kSegment = 1U << 20U;
    static constexpr std::uint64_t kFewRecords = 3 * kIndexBlockBytes;
    static constexpr std::uint32_t kStart = 1700000000;

    void begin(std::uint64_t segment_bytes) {
        begin_anew(segment_bytes, UINT32_MAX, UINT32_MAX);
        apply(MakeDirectory{"ha"});
        put("secret", "the first record");
        apply(Delete{"secret"});
    }
    /// A hundred heartbeats, one a second, nearly fill a segment.
    void age(std::uint32_t segments) {
        begin(kSegment);
        for (std::uint32_t beat = 0; beat < 100 * segments; ++beat)
            put("ha/manager_status", std::string(10000, 'h'), kStart + beat);
    }
    History indexed() const {
        return test::take(History::open(directory.path(), store->journal_index()));
    }
    static std::vector<Sequence> numbers(const History& past, const HistoryQuery& query,
                                         std::vector<HistoryGap>* gaps = nullptr) {
        std::vector<Sequence> found;
        for (const HistoryRecord& record : test::take(past.find(query, gaps)))
            found.push_back(record.sequence);
        return found;
    }
    std::uint64_t cost_of_last_record() const {
        return test::bytes_read_by(
            [&] { EXPECT_EQ(numbers(indexed(), {.most = 1}), std::vector{last()}); });
    }
};

TEST_F(AgedJournalTest, TheWriterAndAStartIndexTheLastSegment) {
    age(1);
    EXPECT_LT(cost_of_last_record(), kFewRecords);
    restart();
    EXPECT_LT(cost_of_last_record(), kFewRecords);
}

TEST_F(AgedJournalTest, FollowersBeginNearTheirPosition) {
    age(1);
    const auto page = [&] {
        EXPECT_EQ(numbers(indexed(), {.oldest_first = true, .from = Sequence(50), .most = 1}),
                  std::vector{Sequence(51)});
    };
    const auto watch = [&] {
        test::take(ChangeFeed::behind(directory.path(), last(), store->journal_index()));
    };
    EXPECT_LT(test::bytes_read_by(page), kFewRecords);
    EXPECT_LT(test::bytes_read_by(watch), kFewRecords);
}

TEST_F(AgedJournalTest, APurgedSegmentIsIndexedAgain) {
    age(1);
    const auto all = numbers(indexed(), {.most = 1000});
    ASSERT_EQ(all.size(), last().value());
    test::take(store->purge_history("secret"));
    EXPECT_EQ(numbers(indexed(), {.most = 1000}), all);
    EXPECT_LT(cost_of_last_record(), kFewRecords);
}

TEST_F(AgedJournalTest, ASearchThatMeetsDamageReportsItAsWithoutAnIndex) {
    age(2);
    const std::string path = segment_path(directory.path(), 1);
    std::string bytes = test::read_file(path);
    bytes[kSegment / 2] ^= 1;
    test::write_file(path, bytes);
    for (const bool oldest_first : {false, true}) {
        const HistoryQuery query{.oldest_first = oldest_first, .most = 1000};
        std::vector<HistoryGap> gaps;
        std::vector<HistoryGap> expected;
        EXPECT_EQ(numbers(indexed(), query, &gaps), numbers(history(), query, &expected));
        EXPECT_EQ(gaps, expected);
        EXPECT_EQ(gaps.size(), 1U);
    }
}

TEST_F(AgedJournalTest, LaterLookupsReadOnlyTheMatchingSegmentAndTheLast) {
    age(6);
    const Sequence first = test::take(indexed().locate(At{kStart + 150}));
    const auto by_time = [&] {
        EXPECT_EQ(test::take(indexed().locate(At{kStart + 250})).value(), first.value() + 100);
    };
    const auto by_version = [&] {
        EXPECT_EQ(test::take(indexed().locate(Version(8))), Sequence(7));
    };
    EXPECT_LT(test::bytes_read_by(by_time), 2 * kSegment);
    EXPECT_LT(test::bytes_read_by(by_version), 2 * kSegment);
}

TEST_F(AgedJournalTest, ALookupByTimeEqualsOneThatSeesEveryRecord) {
    constexpr std::uint32_t kPresent = kStart + 70;
    const auto text = [](const Result<Sequence>& found) {
        return found ? std::to_string(found->value()) : found.error().detail;
    };
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        test::Prng random(seed);
        begin(4096);
        for (std::uint32_t second = 0; second < 60; ++second) {
            std::uint32_t time = kStart + second;
            if (random.one_in(8)) time = kStart + static_cast<std::uint32_t>(random.below(60));
            if (random.one_in(20)) time = random.one_in(2) ? 1000 : kPresent + 1000;
            put(random.one_in(4) ? "user.cfg" : "ha/manager_status", std::string(600, 'x'), time);
        }
        const History past = indexed();
        const auto records = test::take(past.find({.oldest_first = true}));
        for (std::uint32_t time = kStart - 2; time <= kPresent; time += 2) {
            TimeLookup plain(time, kPresent, Sequence(), false);
            for (const HistoryRecord& record : records) {
                plain.add(record.sequence, record.stamp.time,
                          record.path == "ha/manager_status" ? TimeLookup::Record::Runtime
                                                             : TimeLookup::Record::Change);
            }
            ASSERT_EQ(text(past.locate(At{time, kPresent})), text(plain.finish()))
                << "seed " << seed << ", time " << time;
        }
    }
}

}  // namespace
}  // namespace cfsgate::store
