// SPDX-License-Identifier: Apache-2.0
#include "clients/text/divergence.h"

#include <algorithm>

#include "clients/text/cluster.h"
#include "clients/text/listing.h"

namespace cfsgate::clients {
namespace {

using replication::AckLimit;

const char* ack_limit_text(AckLimit limit) {
    switch (limit) {
        case AckLimit::Configured: return "as set by the ack option";
        case AckLimit::OlderMembers: return "a member runs pmxcfs or an older cfsgate";
        case AckLimit::TooFewDaemons: return "too few daemons are running";
        case AckLimit::NewStores:
            return "stores are new or restored, and not all nodes have been online since";
        case AckLimit::RelaxedMember: return "a member has durability = relaxed";
        case AckLimit::StalledMembers: return "the other nodes are not flushing their disks";
        case AckLimit::MinorityOfNodes: return "the nodes in contact are not a majority";
        case AckLimit::None:
        case AckLimit::Unknown: break;
    }
    return "";
}

Trouble fork_trouble(const responses::Cluster& cluster, const responses::Fork& fork) {
    const responses::Node* const node = cluster.find_node(fork.node);
    const std::string name = node != nullptr ? node->name : "this node";
    return {"Split-brain: " + name + " has unmerged changes to " + std::to_string(fork.paths) +
                (fork.paths == 1 ? " path" : " paths") + ", which the state of " +
                member_text(cluster, fork.winner) + " displaced at " + time_text(fork.at),
            "On " + name + ", review them with: cfsgate merge --dry-run " + fork.id};
}

Trouble stray_guest_trouble(const responses::Cluster& cluster, const responses::StrayGuest& guest) {
    const responses::Node* const node = cluster.find_node(guest.node);
    const std::string name = node != nullptr ? node->name : "this node";
    const std::string vmid = std::to_string(guest.vmid);
    // qm and pct refuse a guest that is not configured on their node.
    const std::string stop =
        guest.pid ? "kill " + std::to_string(*guest.pid) : "lxc-stop --kill -n " + vmid;
    return {"Guest " + vmid + " may be running twice: it runs on " + name +
                ", but its configuration " + (guest.owner ? "is on " + *guest.owner : "is gone"),
            "Two instances corrupt shared disks. To stop this one, run on " + name + ": " + stop +
                ". If it is the only one, you can instead put its configuration back on " + name};
}

/// Once this node's state wins, HA starts the guests where that state has them.
std::string how_to_impose(const std::string& winners) {
    return "To impose this node's state on all nodes: power off " + winners +
           ", whose guests could otherwise run twice; then run cfsgate backup FILE, stop the "
           "daemon, run cfsgate recover --replace --authoritative FILE, and start the daemon";
}

Trouble exclusion_trouble(const responses::Cluster& cluster) {
    const std::string adopt =
        "To adopt the cluster's state and merge this node's changes later: cfsgate merge "
        "--rejoin. ";
    if (cluster.is_foreign) {
        return {"This node stays out of the cluster, because its state has another cluster ID",
                adopt + how_to_impose("the other nodes")};
    }
    std::string winners;
    for (const std::uint32_t node : cluster.excluded_by)
        winners += (winners.empty() ? "" : ", ") + member_text(cluster, node);
    const std::string problem =
        "This node stays out of the cluster and is read-only, because it has changes that the "
        "running state of " +
        winners + " lacks";
    const bool can_rejoin = std::ranges::any_of(
        cluster.nodes, [](const responses::Node& node) { return node.online && !node.stays_out; });
    if (can_rejoin) return {problem, adopt + how_to_impose(winners)};
    return {
        problem + ". That state is unreachable, and its guests may still be running",
        "Bring back " + winners + ", then run cfsgate merge --rejoin. " + how_to_impose(winners)};
}

}  // namespace

std::vector<Trouble> local_mode_troubles(const responses::Status& status) {
    if (status.mode != responses::DaemonMode::Local || !status.has_corosync_conf) return {};
    return {{"This cluster member runs in local mode",
             "If the other nodes have quorum meanwhile, changes made here must be merged "
             "later. Restart the daemon without --local when you are done",
             true}};
}

std::vector<Trouble> divergence_troubles(const responses::Status& status) {
    std::vector<Trouble> found;
    if (!status.cluster) return found;
    const responses::Cluster& cluster = *status.cluster;
    for (const responses::StrayGuest& guest : cluster.stray_guests)
        found.push_back(stray_guest_trouble(cluster, guest));
    for (const responses::Fork& fork : cluster.forks) found.push_back(fork_trouble(cluster, fork));
    if (cluster.stays_out()) found.push_back(exclusion_trouble(cluster));
    for (const responses::Node& node : cluster.nodes) {
        if (!node.stays_out || node.id == cluster.node_id) continue;
        found.push_back({node.name + " stays out of the cluster and is read-only",
                         "Run cfsgate status on " + node.name + " for the cause and the remedy"});
    }
    const bool is_limited =
        cluster.ack_limit != AckLimit::None && cluster.ack_limit != AckLimit::MinorityOfNodes;
    if (cluster.requires_majority && is_limited && cluster.quorate && cluster.is_in_sync()) {
        found.push_back(
            {std::string("Configuration changes are refused: ") + ack_limit_text(cluster.ack_limit),
             "Fix the cause, or set ack = auto and restart the daemon"});
    }
    return found;
}

std::string acknowledgement_fact(const responses::Cluster& cluster) {
    if (cluster.ack_limit == AckLimit::Unknown || !cluster.quorate) return "";
    if (cluster.ack_limit == AckLimit::None) return "durable on a majority";
    return std::string("not confirmed by a majority: ") + ack_limit_text(cluster.ack_limit);
}

}  // namespace cfsgate::clients
