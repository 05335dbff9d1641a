// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/failed_starts.h"

#include <gtest/gtest.h>

#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

TEST(FailedStartsTest, ASeriesLastsUntilAStartSucceeds) {
    const test::TempDirectory directory;
    const std::string run = directory.file("run");
    EXPECT_EQ(record_start(run, 1000).count(), 0);
    EXPECT_EQ(record_start(run, 1008).count(), 8);
    EXPECT_EQ(record_start(run, 1100).count(), 100);
    EXPECT_EQ(record_start(run, 5000).count(), 0) << "a manual start, much later";
    EXPECT_EQ(record_start(run, 5010).count(), 10);
    EXPECT_EQ(record_start(run, 10).count(), 0) << "the record is from another boot";
    forget_failed_starts(run);
    EXPECT_EQ(record_start(run, 20).count(), 0);
    EXPECT_EQ(record_start("/proc/none", 5000).count(), 0) << "the start reports this error later";
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
