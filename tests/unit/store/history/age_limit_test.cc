// SPDX-License-Identifier: Apache-2.0
#include "store/history/age_limit.h"

#include <gtest/gtest.h>

#include "tests/unit/store/history/saves_fixture.h"

namespace cfsgate::store {
namespace {

constexpr std::int64_t kOneHour = 3600;
constexpr std::int64_t kOneDay = 24 * kOneHour;

TEST(AgeLimit, ALongPauseGainsOnlyADay) {
    AgeLimit limit;
    EXPECT_EQ(limit.advance(100 * kOneDay, 110 * kOneDay, 0), 100 * kOneDay);
    EXPECT_EQ(limit.advance(900 * kOneDay, 110 * kOneDay, 20 * kOneDay), 121 * kOneDay);
}

TEST(AgeLimit, AClockThatWasBehindDoesNotStopExpiry) {
    AgeLimit limit;
    EXPECT_EQ(limit.advance(0, 100 * kOneDay, 0), 0);
    EXPECT_EQ(limit.advance(101 * kOneDay, 100 * kOneDay, 0), 99 * kOneDay);
    EXPECT_EQ(limit.advance(102 * kOneDay, 100 * kOneDay, kOneDay), 101 * kOneDay);
}

/// A store with an edit on each of 33 days, whose wall clock has just jumped 60 days ahead.
class WrongClockTest : public SavesTest {
protected:
    WrongClockTest() {
        pass(33, kOneDay);
        oldest_before = store->past().reach().oldest.value();
        directory.now += 60 * kOneDay;
        directory.clock_set_by += 60 * kOneDay;
    }
    void pass(int steps, std::uint32_t seconds) {
        for (int step = 0; step < steps; ++step) {
            save("storage.cfg", std::to_string(directory.now), seconds);
            test::take(store->past().write_snapshot());
        }
    }
    std::int64_t days_expired() const {
        return (store->past().reach().oldest.value() - oldest_before) / kOneDay;
    }

    std::int64_t oldest_before = 0;
};

TEST_F(WrongClockTest, ThreeHoursExpireAtMostTheOldestFile) {
    pass(3, kOneHour);
    EXPECT_LE(days_expired(), 1);
}

TEST_F(WrongClockTest, RestartsExpireNothing) {
    for (int round = 0; round < 4; ++round) {
        restart();
        pass(1, kOneHour);
    }
    EXPECT_EQ(days_expired(), 0);
}

TEST_F(WrongClockTest, AJumpThatLastsIsFollowedAtTwiceThePace) {
    pass(5, kOneDay);
    EXPECT_EQ(days_expired(), 10);
}

}  // namespace
}  // namespace cfsgate::store
