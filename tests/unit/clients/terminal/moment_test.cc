// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/moment.h"

#include <array>
#include <cstdlib>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/instance/tree_path.h"
#include "tests/support/prng.h"

namespace cfsgate::clients {
namespace {

// NOLINTBEGIN(concurrency-mt-unsafe): these tests start no thread
class MomentTest : public testing::Test {
protected:
    MomentTest() {
        ::setenv("TZ", "UTC-2", 1);  // two hours east
        ::tzset();
    }
    ~MomentTest() override {
        ::unsetenv("TZ");
        ::tzset();
    }
    static constexpr std::time_t kNow = 1700000000;  // 2023-11-14 22:13:20 UTC
};

TEST_F(MomentTest, AllForms) {
    EXPECT_EQ(parse_moment("2023-11-15 00:13:20", kNow), 1700000000U);
    EXPECT_EQ(parse_moment("2023-11-15T00:13:20", kNow), 1700000000U);
    EXPECT_EQ(parse_moment("2023-11-14T22:13:20Z", kNow), 1700000000U);
    EXPECT_EQ(parse_moment("2023-11-15 00:13", kNow), 1699999980U);
    EXPECT_EQ(parse_moment("2023-11-15", kNow), 1699999200U);
    EXPECT_EQ(parse_moment("2023-11-15Z", kNow), 1700006400U);
    EXPECT_EQ(parse_moment("00:13:20", kNow), 1700000000U);
    EXPECT_EQ(parse_moment("00:13", kNow), 1699999980U);
    EXPECT_EQ(parse_moment("@1234", kNow), 1234U);
    EXPECT_EQ(parse_moment("90s", kNow), 1699999910U);
    EXPECT_EQ(parse_moment("2m ago", kNow), 1699999880U);
    EXPECT_EQ(parse_moment("1h", kNow), 1699996400U);
    EXPECT_EQ(parse_moment("1d ago", kNow), 1699913600U);
}

TEST_F(MomentTest, WhatIsNone) {
    for (const char* text : {"",
                             "@",
                             "@-1",
                             "@99999999999",
                             "soon",
                             "2023-02-31",
                             "25:00",
                             "12",
                             "m",
                             "-5",
                             "+5m ago",
                             "5 parsecs",
                             "2023-11-15 00:13:20 x",
                             "99999999999999999999d",
                             "00:13+25",
                             "00:13+1:0",
                             "Mon 2023-11-15",
                             "2023-11-15 25:00",
                             "15.11.2023",
                             "1600-01-01"}) {
        EXPECT_FALSE(parse_moment(text, kNow)) << text;
    }
    EXPECT_FALSE(parse_moment("30000d", kNow)) << "before 1970";
}

TEST_F(MomentTest, Rfc3339AndJournalctlTimestamps) {
    for (const char* text :
         {"now", " now\n", "2023-11-14T23:13:20+01:00", "2023-11-14t22:13:20.999z",
          "2023-11-14 16:43:20,5-0530", "2023-11-14 23:13:20 +01", "Tue 2023-11-14 22:13:20 UTC",
          "Wednesday 23-11-15 00:13:20", "22:13:20 UTC", "today 00:13:20", "Nov 15 00:13:20",
          "2023-11-15 07:13:20 Asia/Tokyo", "@1700000000.5"}) {
        EXPECT_EQ(parse_moment(text, kNow).value_or(0), kNow) << text;
    }
    EXPECT_EQ(parse_moment("today", kNow), 1699999200U);
    EXPECT_EQ(parse_moment("Yesterday", kNow), 1699999200U - 86400);
    EXPECT_EQ(parse_moment("yesterday", kNow), 1699999200U - 86400);
    EXPECT_EQ(parse_moment("tomorrow UTC", kNow), 1700006400U);
}

TEST_F(MomentTest, TimeSpans) {
    for (const char* text : {"90min", "-90m", "1.5 hours ago", "1h30min", "1 hr 30 minutes ago"}) {
        EXPECT_EQ(parse_moment(text, kNow).value_or(0), kNow - 5400) << text;
    }
    for (const char* text : {"+1w", "7 days left"}) {
        EXPECT_EQ(parse_moment(text, kNow).value_or(0), kNow + 604800) << text;
    }
}

TEST_F(MomentTest, DaylightSavingChanges) {
    ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    EXPECT_FALSE(parse_moment("2023-03-26 02:30", kNow));
    EXPECT_THAT(parse_moment("2023-10-29 02:30", kNow).error().detail,
                testing::HasSubstr("+0200 for the first occurrence or +0100 for the second"));
    EXPECT_EQ(parse_moment("2023-10-29 02:30 CEST", kNow), 1698539400U);
    EXPECT_EQ(parse_moment("2023-10-29 02:30 CET", kNow), 1698543000U);
    EXPECT_EQ(parse_moment("yesterday", 1698660000), 1698530400U) << "a day of 25 hours";
}

TEST_F(MomentTest, FormattedTimesAreReadBack) {
    test::Prng random(1);
    for (const char* zone : {"CET-1CEST,M3.5.0,M10.5.0/3", "NST3:30NDT,M3.2.0,M11.1.0"}) {
        ::setenv("TZ", zone, 1);
        ::tzset();
        for (int i = 0; i < 1000; ++i) {
            const auto time = static_cast<std::time_t>(random.below(INT32_MAX));
            std::tm fields{};
            std::array<char, 64> text{};
            ::localtime_r(&time, &fields);
            std::strftime(text.data(), text.size(), i % 2 == 0 ? "%FT%T%z" : "%a %F %T %Z",
                          &fields);
            ASSERT_EQ(parse_moment(text.data(), kNow).value_or(0), time) << text.data();
        }
    }
}

TEST(PositionTest, TheLastAtSignCounts) {
    const auto expect = [](const char* operand, const char* path, const char* position) {
        const PathAt found = split_position(operand);
        EXPECT_EQ(found.path, path) << operand;
        EXPECT_EQ(found.position, position) << operand;
    };
    expect("a/b@17", "a/b", "17");
    expect("a/b@#17", "a/b", "#17");
    expect("a@b@lost.snapshot.5", "a@b", "lost.snapshot.5");
    expect("a@b/c", "a@b/c", "");
    expect("a", "a", "");
    expect("@17", "", "17");
}

// NOLINTEND(concurrency-mt-unsafe)

}  // namespace
}  // namespace cfsgate::clients
