// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/top.h"

#include <array>
#include <cstdio>

#include "clients/terminal/cluster.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

/// `seconds` is 0 if the two counts are not comparable.
std::string rate(std::uint64_t before, std::uint64_t now, double seconds) {
    if (now < before || seconds <= 0) return "-";
    std::array<char, 32> text{};
    std::snprintf(text.data(), text.size(), "%.1f/s", static_cast<double>(now - before) / seconds);
    return text.data();
}

std::string members_text(const responses::Cluster& cluster) {
    std::size_t online = 0;
    std::string offline;
    for (const responses::Node& node : cluster.nodes) {
        if (node.online) {
            ++online;
        } else {
            offline += (offline.empty() ? "; offline: " : ", ") + node.name;
        }
    }
    return std::to_string(online) + " of " + std::to_string(cluster.nodes.size()) + " online" +
           offline;
}

void add_cluster(const responses::Cluster& cluster, std::vector<TableRow>& rows) {
    rows.push_back({"in flight / held",
                    std::to_string(cluster.in_flight) + " / " + std::to_string(cluster.held)});
    rows.push_back({"apply lag", std::to_string(cluster.apply_lag_ms) + " ms"});
    rows.push_back({"quorate", quorum_text(cluster)});
    rows.push_back({"members", members_text(cluster)});
    rows.push_back({"group", health::group_state_text(cluster.configuration.state)});
}

}  // namespace

std::vector<std::string> top_lines(const responses::Status& before, const responses::Status& now,
                                   double seconds) {
    const double interval = before.pid == now.pid ? seconds : 0;
    const bool serves_nfs = before.nfs.on && now.nfs.on;
    std::vector<TableRow> rows{
        {"node", now.node + ", " + std::string(identifier(now.mode)) + ", state version " +
                     std::to_string(now.tree.version)},
        {"operations", rate(before.sequencer.completed, now.sequencer.completed, interval)},
        {"batches", rate(before.sequencer.batches, now.sequencer.batches, interval)},
        {"flushes", rate(before.sequencer.flushes, now.sequencer.flushes, interval)},
        {"mount requests", rate(before.mount.requests, now.mount.requests, interval)},
        {"NFS requests", rate(before.nfs.requests, now.nfs.requests, serves_nfs ? interval : 0)},
        {"oldest waiting", std::to_string(now.sequencer.oldest_waiting_ms) + " ms"},
    };
    if (now.cluster) add_cluster(*now.cluster, rows);
    return table_lines(rows);
}

}  // namespace cfsgate::clients
