// SPDX-License-Identifier: Apache-2.0
#include <string>

#include <gtest/gtest.h>

#include "clients/terminal/status.h"

namespace cfsgate::clients {
namespace {

TEST(StatusNoticesTest, OnlyTheNoticeOfAJoinIsAWarning) {
    for (const std::string kind : {"reset-for-join", "reset-for-resync", "state-replaced"}) {
        responses::Status status;
        status.notices.push_back({"id", kind, 1, "@snapshot", "Data was replaced"});
        int found = 0;
        for (const health::Finding& trouble : health::find_problems(status)) {
            if (!trouble.summary.starts_with("Data was replaced")) continue;
            ++found;
            EXPECT_EQ(!trouble.is_problem(), kind == "reset-for-join") << kind;
        }
        EXPECT_EQ(found, 1) << kind;
    }
}

}  // namespace
}  // namespace cfsgate::clients
