// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "gateway/api/requests.h"

namespace cfsgate::requests {
namespace {

TEST(RequestCodecTest, OmitsWhatAnOlderDaemonNeedNotKnow) {
    EXPECT_EQ(encode(Merge{.discard = true}),
              nlohmann::json({{"command", "merge"}, {"discard", true}}));
}

TEST(RequestCodecTest, KeepsEmptyValuesThatWereGiven) {
    const auto restore =
        decode<Restore>(encode(Restore{.path = "", .time = 0, .dry_run = true, .guests = {""}}),
                        UnknownKeys::Refused);
    ASSERT_TRUE(restore);
    EXPECT_EQ(restore->path, "");
    EXPECT_EQ(restore->time, 0U);
    EXPECT_TRUE(restore->dry_run);
    EXPECT_EQ(restore->guests.size(), 1U);
    EXPECT_FALSE(restore->at);
    EXPECT_TRUE(decode<Put>(encode(Put{}), UnknownKeys::Refused));
}

}  // namespace
}  // namespace cfsgate::requests
