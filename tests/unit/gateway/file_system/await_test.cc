// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/await.h"

#include <gtest/gtest.h>

namespace cfsgate::gateway::daemon {
namespace {

using Completion = std::function<void(Result<int>)>;

TEST(Await, ReturnsTheAnswer) {
    const auto answer =
        await<int>([](const Completion& done) { done(7); }, std::chrono::seconds(10), {});
    EXPECT_EQ(answer.value_or(0), 7);
}

TEST(Await, FailsBeforeTheDeadlineIfTheCompletionIsDestroyed) {
    const auto answer = await<int>([](const Completion&) {}, std::chrono::seconds(10), {});
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errno::InputOutput);
}

TEST(Await, TimesOutWhileTheCompletionExists) {
    Completion kept;
    const auto answer =
        await<int>([&](const Completion& done) { kept = done; }, std::chrono::milliseconds(1), {});
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errno::TimedOut);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
