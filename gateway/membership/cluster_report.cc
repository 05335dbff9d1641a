// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/cluster_report.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace cfsgate::gateway::daemon {
namespace {

std::optional<std::string> unless_empty(const std::string& text) {
    if (text.empty()) return {};
    return text;
}

std::vector<std::uint32_t> node_ids(const std::vector<NodeId>& nodes) {
    std::vector<std::uint32_t> ids;
    ids.reserve(nodes.size());
    for (const NodeId node : nodes) ids.push_back(node.value());
    return ids;
}

responses::Node node_part(const replication::NodeStatus& node) {
    return {.id = node.id.value(),
            .name = node.name,
            .votes = node.votes,
            .addresses = node.addresses,
            .online = node.online,
            .offline_since = node.offline_since,
            .ip = unless_empty(node.ip)};
}

responses::Group group_part(const replication::GroupStatus& group) {
    return {.state = group.state,
            .members = node_ids(group.members),
            .leaves = group.leaves,
            .last_leave = unless_empty(group.last_leave),
            .newer_protocol = group.newer_protocol,
            .unsent = group.unsent,
            .queued = group.queued,
            .waits_for = unless_empty(group.waits_for),
            .plain_members = node_ids(group.plain_members)};
}

responses::Votes votes_part(const replication::Votes& votes, std::uint32_t configured) {
    responses::Votes part{.expected = votes.expected,
                          .configured = configured,
                          .total = votes.total,
                          .needed = votes.needed,
                          .device = unless_empty(votes.device),
                          .device_flags = {},
                          .last_man_standing = votes.shrinks};
    if (votes.device_flags) part.device_flags = responses::DeviceFlags{*votes.device_flags};
    return part;
}

std::optional<std::vector<responses::Link>> links_part(const LinkWatch& watch) {
    const auto links = watch.links();
    if (!links) return {};
    std::vector<responses::Link> part;
    for (const replication::LinkState& link : *links) {
        part.push_back({.node = link.node.value(),
                        .link = link.link,
                        .connected = link.connected,
                        .failed = link.failed});
    }
    return part;
}

std::optional<responses::ForcedQuorum> forced_quorum_part(const ForcedQuorum& forced_quorum) {
    const auto period = forced_quorum.last();
    if (!period) return {};
    responses::ForcedQuorum part{
        .since = period->since, .until = period->until, .ended = {}, .snapshot = period->snapshot};
    if (period->ended != 0) part.ended = period->ended;
    return part;
}

}  // namespace

Result<responses::Cluster> describe_cluster(const replication::ClusterStatus& cluster,
                                            const LinkWatch& links,
                                            const ForcedQuorum& forced_quorum,
                                            const ForkNotices& forks) {
    responses::Cluster part;
    static_cast<replication::ClusterFacts&>(part) = cluster;
    part.node_id = cluster.self.value();
    for (const auto& node : cluster.nodes) part.nodes.push_back(node_part(node));
    part.why_not_quorate = unless_empty(cluster.why_not_quorate);
    if (cluster.votes) {
        part.votes = votes_part(*cluster.votes, replication::configured_votes(cluster).all);
    }
    part.nodes_that_may_fail = replication::nodes_that_may_fail(cluster);
    part.links = links_part(links);
    part.corosync_wait_ms = static_cast<std::uint64_t>(links.unanswered_for().count());
    part.configuration = group_part(cluster.configuration);
    part.values = group_part(cluster.values);
    if (cluster.last_leader) part.last_leader = cluster.last_leader->value();
    if (const auto& last = cluster.last_verification)
        part.last_verification = responses::Verification{*last};
    for (responses::Node& node : part.nodes) {
        node.stays_out = node.id == part.node_id ? cluster.is_foreign
                                                 : node.online && forks.stays_out(node.name);
    }
    part.forks = CFSGATE_TRY(forks.list(part));
    for (const responses::Fork& fork : part.forks) {
        if (fork.node == part.node_id)
            part.lost_tree = {fork.at, fork.winner, fork.paths, "fork-" + fork.id};
    }
    part.forced_quorum = forced_quorum_part(forced_quorum);
    return part;
}

}  // namespace cfsgate::gateway::daemon
