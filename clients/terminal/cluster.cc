// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/cluster.h"

#include "clients/terminal/output.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

std::string votes_text(const responses::Cluster& cluster) {
    if (!cluster.votes) return "-";
    const responses::Votes& votes = *cluster.votes;
    std::string text = std::to_string(votes.total) + " of " + std::to_string(votes.expected) +
                       ", " + std::to_string(votes.needed) + " needed";
    if (!votes.device) return text;
    return text + "; quorum device " + *votes.device + ": " +
           (votes.device_flags ? health::qdevice_text(*votes.device_flags) : "-");
}

std::string ids_text(const std::vector<std::uint32_t>& ids) {
    std::string text;
    for (const std::uint32_t id : ids) text += (text.empty() ? "" : " ") + std::to_string(id);
    return text.empty() ? "none" : text;
}

std::string ring_group_text(const responses::Group& group) {
    std::string text = health::group_state_text(group.state);
    // Without a connection they are those of before.
    if (group.state != responses::GroupState::Disconnected) {
        text += "; members " + ids_text(group.members);
    }
    text += "; unsent " + std::to_string(group.unsent) + ", queued " + std::to_string(group.queued);
    if (group.waits_for) text += "; WAITS FOR " + *group.waits_for;
    if (!group.plain_members.empty()) {
        text += "; uncompressed for members " + ids_text(group.plain_members);
    }
    if (group.leaves == 0) return text;
    return text + "; left " +
           (group.leaves == 1 ? "once" : std::to_string(group.leaves) + " times") +
           (group.last_leave ? ", last reason: " + *group.last_leave : "");
}

std::string leader_text(const responses::Cluster& cluster) {
    return cluster.last_leader ? health::member_text(cluster, *cluster.last_leader) : "none yet";
}

std::string verification_text(const responses::Cluster& cluster) {
    const auto& last = cluster.last_verification;
    if (!last) return "none yet";
    return std::string(last->equal ? "equal" : "DIFFERENT") + ", " + time_text(last->at) +
           ", number " + std::to_string(last->number);
}

std::string changes_text(const responses::Cluster& cluster,
                         const replication::SequencerStatus& sequencer) {
    return std::to_string(cluster.in_flight) + " in flight, " + std::to_string(cluster.held) +
           " held, oldest " + std::to_string(sequencer.oldest_waiting_ms) + " ms";
}

std::string apply_text(const responses::Cluster& cluster) {
    return std::to_string(cluster.apply_waiting) + " waiting, lag " +
           std::to_string(cluster.apply_lag_ms) + " ms";
}

std::string versions_text(const responses::Cluster& cluster, const responses::Tree& tree) {
    return "/etc/pve " + std::to_string(tree.version) + ", corosync.conf " +
           std::to_string(cluster.config_version);
}

/// The address that the node names itself; else that of its first link.
std::string address_of(const responses::Node& node) {
    return node.ip.value_or(node.addresses.empty() ? "-" : node.addresses.front());
}

std::vector<TableRow> member_rows(const responses::Cluster& cluster) {
    std::vector<TableRow> rows{{"ID", "NAME", "ADDRESS", "ONLINE", "VOTES"}};
    for (const responses::Node& node : cluster.nodes) {
        rows.push_back(
            {std::to_string(node.id), or_dash(node.name), address_of(node),
             node.online ? "yes" : "no",
             std::to_string(node.votes) + (node.id == cluster.node_id ? "  (this node)" : "")});
    }
    return rows;
}

}  // namespace

std::string quorum_text(const responses::Cluster& cluster) {
    const std::string since = ", since " + time_text(cluster.quorate_since);
    if (cluster.quorate) return "yes" + since;
    return "NO" + since + ": " + cluster.why_not_quorate.value_or("-");
}

std::vector<std::string> cluster_lines(const responses::Status& status) {
    if (!status.cluster) return {};
    const responses::Cluster& cluster = *status.cluster;
    std::vector<std::string> lines{cluster.name.empty() ? "Cluster (not known yet)"
                                                        : "Cluster " + cluster.name};
    const std::vector<TableRow> facts{
        {"  quorate", quorum_text(cluster)},
        {"  votes", votes_text(cluster)},
        {"  configuration group", ring_group_text(cluster.configuration)},
        {"  values group", ring_group_text(cluster.values)},
        {"  leader of the last sync", leader_text(cluster)},
        {"  versions", versions_text(cluster, status.tree)},
        {"  local changes", changes_text(cluster, status.sequencer)},
        {"  apply queue", apply_text(cluster)},
        {"  last verification", verification_text(cluster)},
    };
    for (std::string& line : table_lines(facts)) lines.push_back(std::move(line));
    lines.emplace_back();
    for (const std::string& line : table_lines(member_rows(cluster))) lines.push_back("  " + line);
    return lines;
}

}  // namespace cfsgate::clients
