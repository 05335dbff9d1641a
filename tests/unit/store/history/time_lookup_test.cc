// SPDX-License-Identifier: Apache-2.0
#include "store/history/time_lookup.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::store {
namespace {

constexpr std::int64_t kNoon = 1800000000;
constexpr std::int64_t kYear = 365LL * 24 * 3600;

struct Stamped {
    std::int64_t after_noon;
    TimeLookup::Record record = TimeLookup::Record::Change;
};
Stamped beat(std::int64_t after_noon) { return {after_noon, TimeLookup::Record::Runtime}; }

/// The record that is the state at noon, or the error. The present is one day later.
std::string at_noon(const std::vector<Stamped>& records) {
    TimeLookup lookup(kNoon, kNoon + 86400, Sequence(), false);
    std::uint64_t sequence = 0;
    for (const Stamped& one : records) {
        lookup.add(Sequence(++sequence), static_cast<std::uint32_t>(kNoon + one.after_noon),
                   one.record);
    }
    const auto found = lookup.finish();
    return found ? std::to_string(found->value()) : found.error().detail;
}

TEST(TimeLookup, FindsTheLastRecordUpToTheTime) {
    EXPECT_EQ(at_noon({{-9}, {0}, beat(0), beat(1), {5}}), "3");
    EXPECT_EQ(at_noon({{-9}, {-8}}), "2");
    EXPECT_EQ(at_noon({{1}}), "that time is before the start of this node's history");
}

TEST(TimeLookup, IgnoresTimestampsThatCannotBeRight) {
    EXPECT_EQ(at_noon({{-900}, {kYear}, {-60}, {60}}), "3");
    EXPECT_EQ(at_noon({{kYear}, {-60}, {60}}), "2");
    EXPECT_EQ(at_noon({{-60}, {60}, {-50 * kYear}, {900}}), "1");
}

TEST(TimeLookup, IgnoresTheHeartbeatsOfANodeWithAWrongClock) {
    EXPECT_EQ(at_noon({{-900}, beat(3000), {-60}, {60}, beat(-3000), {900}}), "3");
}

TEST(TimeLookup, AHeartbeatPlacesAChangeOfUnknownTime) {
    EXPECT_EQ(at_noon({{-900}, {kYear}, beat(-5), {60}}), "3");
    EXPECT_EQ(at_noon({{-900}, beat(5), {kYear}, {60}}), "1");
}

TEST(TimeLookup, NamesTheCandidatesOfAnAmbiguousTime) {
    EXPECT_NE(at_noon({{-60}, {600}, {-30}, {60}}).find("state at #1, #3;"), std::string::npos);
    EXPECT_NE(at_noon({{-60}, {kYear}, {60}}).find("state at #1, #2;"), std::string::npos);
}

TEST(TimeLookup, RefusesATimeThatAStateTransferHasSkipped) {
    const Stamped transfer{60, TimeLookup::Record::Transfer};
    EXPECT_TRUE(at_noon({{-9}, beat(-5), transfer}).ends_with("with the position #2"));
    EXPECT_EQ(at_noon({{-9}, beat(5), transfer}), "1");
    EXPECT_EQ(at_noon({{-9}, {0, TimeLookup::Record::Transfer}, {5}}), "2");
}

TEST(TimeLookup, RefusesATimeInAGap) {
    for (const std::int64_t after_gap : {-5, 5}) {
        TimeLookup lookup(kNoon, kNoon + 86400, Sequence(), true);
        lookup.add_gap(Sequence(1));
        lookup.add(Sequence(9), static_cast<std::uint32_t>(kNoon + after_gap),
                   TimeLookup::Record::Change);
        EXPECT_EQ(lookup.finish().has_value(), after_gap < 0);
    }
}

}  // namespace
}  // namespace cfsgate::store
