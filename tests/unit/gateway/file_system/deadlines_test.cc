// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/deadlines.h"

#include <future>

#include <gtest/gtest.h>

namespace cfsgate::gateway {
namespace {

using std::chrono::milliseconds;

TEST(DeadlinesTest, AnAnswerInTimeIsHandedOnOnce) {
    Deadlines deadlines(std::chrono::minutes(10));
    int answers = 0;
    const auto guarded = deadlines.guard<int>([&](Result<int> result) {
        ++answers;
        EXPECT_EQ(*result, 7);
    });
    guarded(7);
    guarded(8);
    EXPECT_EQ(answers, 1);
    EXPECT_EQ(deadlines.expired(), 0U);
}

TEST(DeadlinesTest, NoAnswerIsTimedOutAndALateOneIsDropped) {
    Deadlines deadlines(milliseconds(20));
    for (int round = 0; round < 3; ++round) {  // the thread sleeps in between
        std::promise<Errno> answer;
        const auto start = std::chrono::steady_clock::now();
        const auto guarded = deadlines.guard<void>([&](Status status) {
            answer.set_value(status ? Errno::TryAgain : status.error().code);
        });
        EXPECT_EQ(answer.get_future().get(), Errno::TimedOut);
        EXPECT_GE(std::chrono::steady_clock::now() - start, milliseconds(20));
        guarded({});
    }
    EXPECT_EQ(deadlines.expired(), 3U);
}

TEST(DeadlinesTest, AnsweredOnesDoNotHoldUpOthers) {
    Deadlines deadlines(milliseconds(30));
    std::vector<std::function<void(Result<int>)>> guarded;
    std::atomic<int> answered{0};
    std::promise<void> late;
    for (int i = 0; i < 1000; ++i) {
        guarded.push_back(deadlines.guard<int>([&](Result<int> result) {
            if (result)
                ++answered;
            else
                late.set_value();
        }));
        if (i != 500) guarded.back()(i);
    }
    late.get_future().wait();
    EXPECT_EQ(answered, 999);
    EXPECT_EQ(deadlines.expired(), 1U);
}

TEST(DeadlinesTest, TheEndAnswersWhoIsLeft) {
    std::function<void(Result<int>)> guarded;
    Errno code = Errno::TryAgain;
    {
        Deadlines deadlines(std::chrono::minutes(10));
        guarded = deadlines.guard<int>([&](Result<int> result) { code = result.error().code; });
    }
    EXPECT_EQ(code, Errno::TimedOut);
    guarded(1);
}

TEST(DeadlinesTest, ACallerWhoseAnswerWasGivenUpHearsOfIt) {
    Deadlines deadlines(std::chrono::minutes(10));
    std::vector<Errno> answers;
    auto guarded = deadlines.guard<int>(
        [&](const Result<int>& result) { answers.push_back(result.error().code); });
    auto copy = guarded;
    guarded = nullptr;
    EXPECT_TRUE(answers.empty()) << "somebody may answer yet";
    copy = nullptr;
    EXPECT_EQ(answers, std::vector{Errno::InputOutput});
}

// Another thread would run the callback under the mutex, where it could not start a request.
TEST(DeadlinesTest, TheThreadThatAbandonsARequestAnswersIt) {
    Deadlines deadlines(std::chrono::minutes(10));
    std::atomic<int> answered_by_owner{0};
    constexpr int kRequests = 50000;
    const auto abandon_requests = [&] {
        for (int i = 0; i < kRequests; ++i) {
            deadlines.guard<int>([&, owner = std::this_thread::get_id()](const Result<int>&) {
                if (std::this_thread::get_id() == owner) ++answered_by_owner;
            });
        }
    };
    std::thread other(abandon_requests);
    abandon_requests();
    other.join();
    EXPECT_EQ(answered_by_owner, 2 * kRequests);
}

}  // namespace
}  // namespace cfsgate::gateway
