// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/change_workers.h"

#include <atomic>
#include <latch>

#include <gtest/gtest.h>

#include "tests/unit/gateway/file_system/file_system_fixture.h"

namespace cfsgate::gateway {
namespace {

using ChangeWorkersTest = FileSystemTest;

TEST_F(ChangeWorkersTest, RunsEachChangeOfABatchOnceIfGatheringFails) {
    fake.is_out_of_memory = true;
    start_with_fake();
    std::atomic<int> started = 0;
    std::latch released(1);
    std::atomic<int> runs = 0;
    ChangeWorkers workers(*files, "changes");

    // While both threads are busy, the next changes collect as one batch.
    for (int thread = 0; thread < 2; ++thread) {
        workers.post([&] {
            ++started;
            started.notify_all();
            released.wait();
        });
        started.wait(thread);
    }
    for (int change = 0; change < 3; ++change) workers.post([&] { ++runs; });
    released.count_down();
    workers.stop();

    EXPECT_EQ(runs, 3);
}

}  // namespace
}  // namespace cfsgate::gateway
