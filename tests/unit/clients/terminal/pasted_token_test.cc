// SPDX-License-Identifier: Apache-2.0
#include <array>

#include <gtest/gtest.h>

#include "clients/terminal/question.h"
#include "tests/support/prng.h"

namespace cfsgate::clients {
namespace {

constexpr std::string_view kPastedToken = "cfsgate-invitation:eyJub2RlIjoibjIifQ==";

bool is_pasted_token(std::string_view text) { return text == kPastedToken; }

TEST(PastedTokenTest, WhitespaceAnywhereIsIgnored) {
    constexpr std::array kGaps{" ", "\t", "\n", "\r\n", " \n    "};
    test::Prng random(1);
    for (int i = 0; i < 500; ++i) {
        std::string pasted = random.pick(kGaps);
        for (const char byte : kPastedToken) {
            pasted += byte;
            if (random.one_in(8)) pasted += random.pick(kGaps);
        }
        ASSERT_EQ(clean_token(pasted, is_pasted_token), kPastedToken) << pasted;
    }
}

TEST(PastedTokenTest, OtherTextIsTrimmedButNotJoined) {
    EXPECT_EQ(clean_token("\n  n1 \r\nn2\n", is_pasted_token), "n1");
    EXPECT_EQ(clean_token("n1 n2", is_pasted_token), "n1 n2");
    EXPECT_EQ(clean_token(" \n", is_pasted_token), "");
}

}  // namespace
}  // namespace cfsgate::clients
