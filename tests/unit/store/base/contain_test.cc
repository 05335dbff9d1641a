// SPDX-License-Identifier: Apache-2.0
#include "store/base/contain.h"

#include <stdexcept>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate {
namespace {

class ContainTest : public testing::Test {
protected:
    ContainTest() {
        observe_exceptions([this](const std::string& text) { told.push_back(text); });
    }
    ~ContainTest() override { observe_exceptions({}); }

    std::vector<std::string> told;
    const std::uint64_t before = contained_exceptions();
};

TEST_F(ContainTest, ResultsPass) {
    EXPECT_EQ(contain("adding", [] { return 2 + 2; }), 4);
    EXPECT_EQ(contain("failing", []() -> Status { return fail(Errno::Busy); }).error().code,
              Errno::Busy);
    EXPECT_TRUE(contain("nothing", [] {}));
    EXPECT_TRUE(told.empty());
    EXPECT_EQ(contained_exceptions(), before);
}

TEST_F(ContainTest, AnExceptionBecomesAnErrorAndIsToldOf) {
    const auto result = contain("looking", []() -> int { return std::vector<int>().at(3); });
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Errno::InputOutput);
    ASSERT_EQ(told.size(), 1U);
    EXPECT_TRUE(told[0].starts_with("unexpected exception while looking: vector::")) << told[0];
    EXPECT_TRUE(result.error().detail.starts_with(told[0]));
    EXPECT_FALSE(contain("throwing a number", [] { throw 3; }));
    EXPECT_EQ(told.at(1), "unexpected exception while throwing a number: unknown exception type");
    EXPECT_EQ(contained_exceptions(), before + 2);
}

TEST_F(ContainTest, AFloodIsNotToldOf) {
    for (int i = 0; i < 500; ++i) contain("flooding", [] { throw std::runtime_error("again"); });
    EXPECT_LT(told.size(), 25U);
    EXPECT_EQ(contained_exceptions(), before + 500);
}

TEST_F(ContainTest, AThreadThatEndsIsNoError) {
    std::thread([] { contain("ending", [] { ::pthread_exit(nullptr); }); }).join();
    EXPECT_EQ(contained_exceptions(), before);
}

}  // namespace
}  // namespace cfsgate
