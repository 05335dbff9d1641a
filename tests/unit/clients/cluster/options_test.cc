// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/options.h"

#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::clients {
namespace {

Arguments parse_restart_options(std::vector<std::string> words) {
    const Command command{.name = "change", .summary = "", .options = restart_options()};
    words.insert(words.end(), {"--config", "/dev/null"});
    return std::get<Arguments>(parse_arguments(command, words));
}

TEST(ClusterOptions, StopHaHasAnAlias) {
    EXPECT_FALSE(parse_restart_options({}).has(kRestHa));
    EXPECT_TRUE(parse_restart_options({"--stop-ha"}).has(kRestHa));
    EXPECT_TRUE(parse_restart_options({"--rest-ha"}).has(kRestHa));
}

TEST(ClusterOptions, AllowAcceptsBothNamesOfACheck) {
    for (const auto& [problem, name] : {std::pair{"apart", "split-brain-risk"},
                                        {"power", "unfenced-node"},
                                        {"gone", "unreachable-cluster"},
                                        {"clock", "clock"}}) {
        EXPECT_EQ(allow_name(problem), name);
        EXPECT_EQ(allowed_problems(parse_restart_options({"--allow", name, "--allow", problem})),
                  (std::vector<std::string>{problem, problem}));
    }
}

}  // namespace
}  // namespace cfsgate::clients
