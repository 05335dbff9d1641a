// SPDX-License-Identifier: Apache-2.0
#include "store/base/worker.h"

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <stdexcept>

#include <gtest/gtest.h>

#include "tests/support/temp_directory.h"

namespace cfsgate {
namespace {

using namespace std::chrono_literals;

TEST(WorkerTest, CallsBeforeATurnShareItAndNoneIsForgotten) {
    Worker worker;
    std::atomic<int> turns{0};
    std::promise<void> began;
    std::promise<void> go_on;
    worker.wake();
    worker.start("test", "testing", [&] {
        if (++turns != 1) return;
        began.set_value();
        go_on.get_future().wait();
    });
    began.get_future().wait();
    for (int i = 0; i < 5; ++i) worker.wake();  // for the next turn
    go_on.set_value();
    while (turns < 2) std::this_thread::yield();
    worker.stop();
    EXPECT_EQ(turns, 2);
}

TEST(WorkerTest, AnExceptionEndsTheTurnAlone) {
    Worker worker;
    std::atomic<int> turns{0};
    worker.start("test", "testing", [&] {
        if (++turns == 1) throw std::runtime_error("of the first turn");
    });
    worker.wake();
    while (turns < 1) std::this_thread::yield();
    worker.wake();
    while (turns < 2) std::this_thread::yield();
}

TEST(WorkerTest, RepeatsAfterThePauseThatTheLastTurnReturned) {
    Worker worker;
    std::atomic<int> turns{0};
    worker.repeat("test", "testing", [&]() -> Worker::Pause {
        // The third turn comes after the pause of the first one.
        if (++turns == 2) throw std::runtime_error("of the second turn");
        return turns < 3 ? Worker::Pause(1ms) : Worker::Pause(24h);
    });
    while (turns < 3) std::this_thread::yield();
    worker.stop();
    EXPECT_EQ(turns, 3);
}

TEST(WorkerTest, StopEndsAPause) {
    Worker worker;
    std::promise<void> began;
    std::atomic<bool> may_go_on{true};
    worker.start("test", "testing", [&] {
        began.set_value();
        may_go_on = worker.pause(24h);
    });
    worker.wake();
    began.get_future().wait();
    worker.stop();
    EXPECT_FALSE(may_go_on);
    EXPECT_FALSE(worker.pause(24h));
}

class DirectoryWorkerTest : public testing::Test {
protected:
    /// Starts work that reads the size of "watched", and then sleeps for a day.
    void watch(const std::string& path) {
        worker.repeat("test", "testing", path, {path + "/watched"}, [this, path] {
            std::error_code missing;
            const auto bytes = std::filesystem::file_size(path + "/watched", missing);
            size = missing ? 0 : bytes;
            ++turns;
            return DirectoryWorker::Next{1ms, 24h};
        });
        while (turns == 0) std::this_thread::yield();
    }
    bool sees(std::uintmax_t bytes) const {
        const auto end = std::chrono::steady_clock::now() + 30s;
        while (size != bytes && std::chrono::steady_clock::now() < end)
            std::this_thread::sleep_for(1ms);
        return size == bytes;
    }

    const test::TempDirectory directory;
    std::atomic<std::uintmax_t> size{0};
    std::atomic<int> turns{0};
    DirectoryWorker worker;
};

TEST_F(DirectoryWorkerTest, EachChangeOfAWatchedFileBringsATurn) {
    watch(directory.path());
    for (std::uintmax_t bytes = 1; bytes <= 20; ++bytes) {
        std::ofstream(directory.file("watched"), std::ios::app) << 'x';
        ASSERT_TRUE(sees(bytes));
    }
    std::filesystem::remove(directory.file("watched"));
    EXPECT_TRUE(sees(0));
}

TEST_F(DirectoryWorkerTest, AWriteToAnotherFileBringsNone) {
    std::ofstream other(directory.file("other"));
    watch(directory.path());
    other << 'x' << std::flush;
    std::this_thread::sleep_for(50ms);  // that nothing happens is the subject
    EXPECT_EQ(turns, 1);
}

TEST_F(DirectoryWorkerTest, ItPollsWhileItCannotWatch) {
    watch(directory.file("later"));
    std::filesystem::create_directory(directory.file("later"));
    std::ofstream(directory.file("later/watched")) << 'x';
    EXPECT_TRUE(sees(1));
}

}  // namespace
}  // namespace cfsgate
