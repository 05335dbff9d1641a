// SPDX-License-Identifier: Apache-2.0
// That real answers are valid and complete is tested with promtool (test_metrics.py).
#include "gateway/control/metrics_text.h"

#include <gtest/gtest.h>

#include "store/base/histogram.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

responses::Status status_with(const json& more) {
    json status = {{"version", "1"}, {"node", "n1"}, {"mode", "cluster"}};
    status.merge_patch(more);
    return responses::decode_status(status);
}

/// The value behind the name and labels; empty if there is none.
std::string sample_in(const std::string& text, const std::string& name) {
    const std::size_t at = text.find("\n" + name + " ");
    if (at == std::string::npos) return "";
    const std::size_t begin = at + name.size() + 2;
    return text.substr(begin, text.find('\n', begin) - begin);
}

TEST(MetricsText, ValuesAreNumbersInBaseUnits) {
    const std::string text = metrics_text(
        status_with({{"quorate", true},
                     {"started", 1700000000},
                     {"tree", {{"version", 123456789012}}},
                     {"store", {{"failure", "no space"}}},
                     {"cluster",
                      {{"apply_lag_ms", 1500},
                       {"configuration", {{"mode", "synced"}}},
                       {"votes", {{"device_state", "registered, alive, not voting"}}}}}}));
    EXPECT_EQ(sample_in(text, "cfsgate_quorate"), "1");
    EXPECT_EQ(sample_in(text, "cfsgate_start_time_seconds"), "1700000000");
    EXPECT_EQ(sample_in(text, "cfsgate_tree_version"), "123456789012");
    EXPECT_EQ(sample_in(text, "cfsgate_store_failed"), "1");
    EXPECT_EQ(sample_in(text, "cfsgate_apply_lag_seconds"), "1.5");
    EXPECT_EQ(sample_in(text, "cfsgate_group_synced"), "1");
    EXPECT_EQ(sample_in(text, "cfsgate_quorum_device_alive"), "0");
}

TEST(MetricsText, WhatIsNotKnownIsLeftOut) {
    const std::string text = metrics_text(status_with(
        {{"cluster", {{"votes", nullptr}, {"links", nullptr}, {"nodes", json::array()}}}}));
    EXPECT_EQ(text.find("cfsgate_votes"), std::string::npos);
    EXPECT_EQ(text.find("cfsgate_link_up"), std::string::npos);
    EXPECT_EQ(text.find("cfsgate_quorum_device_alive"), std::string::npos);
}

TEST(MetricsText, NodesAndLinksHaveNames) {
    const std::string text =
        metrics_text(status_with({{"cluster",
                                   {{"nodes", {{{"id", 1}, {"name", "a\"b"}, {"online", true}}}},
                                    {"links",
                                     {{{"node", 1}, {"link", 0}, {"connected", false}},
                                      {{"node", 7}, {"link", 1}, {"connected", true}}}}}}}));
    EXPECT_EQ(sample_in(text, R"(cfsgate_node_online{node="a\"b"})"), "1");
    EXPECT_EQ(sample_in(text, R"(cfsgate_link_up{node="a\"b",link="0"})"), "0");
    EXPECT_EQ(sample_in(text, R"(cfsgate_link_up{node="7",link="1"})"), "1");
}

TEST(MetricsText, AHistogramCountsUpwards) {
    Durations durations = Histogram().read();
    durations.counts.front() = 3;
    durations.counts.back() = 2;
    durations.seconds = 90.5;
    const std::string text = metrics_text(status_with(
        {{"operations",
          {{{"name", "write"},
            {"failed", 4},
            {"done", {{"counts", durations.counts}, {"seconds", durations.seconds}}}}}}}));
    const std::string name = "cfsgate_change_duration_seconds";
    EXPECT_EQ(sample_in(text, name + R"(_bucket{operation="write",le="0.0001"})"), "3");
    EXPECT_EQ(sample_in(text, name + R"(_bucket{operation="write",le="30"})"), "3");
    EXPECT_EQ(sample_in(text, name + R"(_bucket{operation="write",le="+Inf"})"), "5");
    EXPECT_EQ(sample_in(text, name + R"(_count{operation="write"})"), "5");
    EXPECT_EQ(sample_in(text, name + R"(_sum{operation="write"})"), "90.5");
    EXPECT_EQ(sample_in(text, R"(cfsgate_changes_failed_total{operation="write"})"), "4");
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
