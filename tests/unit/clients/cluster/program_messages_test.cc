// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "clients/cluster/node/host_operations.h"

namespace cfsgate::clients {
namespace {

TEST(ProgramMessages, AFailureIsQuotedOnOneLine) {
    const ProgramOutput done{
        1, "", "problem: n3 is offline\r\n    start it first.\n\nNothing was changed.\n"};
    const std::string detail = checked_output("cfsgate", done).error().detail;
    EXPECT_TRUE(detail.ends_with("n3 is offline; start it first")) << detail;
    EXPECT_EQ(detail.find_first_of("\r\n\\"), std::string::npos) << detail;
}

}  // namespace
}  // namespace cfsgate::clients
