// SPDX-License-Identifier: Apache-2.0
#include "replication/cluster_status.h"

#include <algorithm>
#include <functional>

namespace cfsgate::replication {

ConfiguredVotes configured_votes(const ClusterStatus& status) {
    ConfiguredVotes votes;
    for (const NodeStatus& node : status.nodes) {
        votes.all += node.votes;
        if (node.id == status.self.value()) votes.own = node.votes;
    }
    if (votes.all > 0 && status.expected_votes > 0) votes.all = status.expected_votes;
    return votes;
}

std::uint32_t nodes_that_may_fail(const ClusterStatus& status) {
    if (!status.quorate || !status.votes) return 0;
    std::vector<std::uint32_t> online;
    for (const NodeStatus& node : status.nodes) {
        if (node.online) online.push_back(node.votes);
    }
    std::sort(online.begin(), online.end(), std::greater<>());
    std::uint32_t left = status.votes->total;
    std::uint32_t count = 0;
    // The last node cannot fail and still serve.
    while (count + 1 < online.size() && left >= online[count] + status.votes->needed) {
        left -= online[count++];
    }
    return count;
}

}  // namespace cfsgate::replication
