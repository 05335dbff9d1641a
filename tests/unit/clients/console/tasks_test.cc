// SPDX-License-Identifier: Apache-2.0
#include "clients/console/tasks.h"

#include <atomic>
#include <stdexcept>

#include <gtest/gtest.h>

namespace cfsgate::console {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;

constexpr std::chrono::hours kLong{1};

TEST(TasksTest, NewsComeAsTheyAreSaidAndTheAnswerLast) {
    std::atomic<bool> go_on = false;
    Tasks tasks(kLong);
    const std::uint64_t number = tasks.start(
        [&](const Tasks::Say& say) -> json {
            say("one ");
            while (!go_on) std::this_thread::yield();
            say("two");
            return {{"ok", true}};
        },
        Tasks::AtEnd::Wait);
    EXPECT_EQ(tasks.look(number, 0), (json{{"task", number}, {"said", "one "}}));
    EXPECT_TRUE(tasks.is_changing());
    go_on = true;
    json news;
    while (!news.contains("answer")) news = tasks.look(number, 4);
    EXPECT_EQ(news, (json{{"task", number}, {"said", "two"}, {"answer", {{"ok", true}}}}));
    EXPECT_EQ(tasks.look(number, 4), news) << "a lost answer can be had again";
    EXPECT_FALSE(tasks.is_changing());
    EXPECT_TRUE(tasks.look(number + 1, 0).is_null());
}

TEST(TasksTest, AQuestionWaitsNoLongerThanItsPatience) {
    std::atomic<bool> go_on = false;
    Tasks tasks(milliseconds(1));
    const auto wait = [&](const Tasks::Say&) {
        while (!go_on) std::this_thread::yield();
        return json();
    };
    const std::uint64_t number = tasks.start(wait, Tasks::AtEnd::GiveUp);
    EXPECT_EQ(tasks.look(number, 0), (json{{"task", number}, {"said", ""}}));
    EXPECT_FALSE(tasks.is_changing());
    go_on = true;
}

TEST(TasksTest, TooManyAreRefusedUntilOneHasEnded) {
    std::atomic<int> may_end = 0;
    Tasks tasks(kLong);
    const auto wait = [&](const Tasks::Say&) {
        while (may_end == 0) std::this_thread::sleep_for(milliseconds(1));
        return json(1);
    };
    std::uint64_t last = 0;
    while (const std::uint64_t number = tasks.start(wait, Tasks::AtEnd::GiveUp)) last = number;
    EXPECT_GE(last, 16U);
    may_end = 1;
    EXPECT_EQ(tasks.look(last, 0)["answer"], 1);
    EXPECT_NE(tasks.start(wait, Tasks::AtEnd::GiveUp), 0U);
}

TEST(TasksTest, AnExceptionBecomesTheAnswer) {
    Tasks tasks(kLong);
    const auto fail = [](const Tasks::Say&) -> json { throw std::runtime_error("on purpose"); };
    const json news = tasks.look(tasks.start(fail, Tasks::AtEnd::Wait), 0);
    EXPECT_EQ(news["answer"]["ok"], false);
}

}  // namespace
}  // namespace cfsgate::console
