// SPDX-License-Identifier: Apache-2.0
#include "store/base/histogram.h"

#include <numeric>

#include <gtest/gtest.h>

namespace cfsgate {
namespace {

using namespace std::chrono_literals;

TEST(HistogramTest, ADurationCountsAtTheFirstBoundThatIsNotShorter) {
    Histogram histogram;
    histogram.add(0s);
    histogram.add(100us);  // the first bound itself
    histogram.add(101us);
    histogram.add(30s);  // the last bound
    histogram.add(31s);
    const Durations read = histogram.read();
    EXPECT_EQ(read.counts[0], 2U);
    EXPECT_EQ(read.counts[1], 1U);
    EXPECT_EQ(read.counts[kDurationBounds.size() - 1], 1U);
    EXPECT_EQ(read.counts[kDurationBounds.size()], 1U);
    EXPECT_EQ(std::reduce(read.counts.begin(), read.counts.end()), 5U);
    EXPECT_NEAR(read.seconds, 61.000201, 1e-9);
}

}  // namespace
}  // namespace cfsgate
