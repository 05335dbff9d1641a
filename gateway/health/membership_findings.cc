// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <set>

#include "gateway/health/areas.h"
#include "gateway/health/cluster_text.h"
#include "store/base/display.h"

namespace cfsgate::health {
namespace {

constexpr Kind kNodeOffline = problem("node-offline", "members");
constexpr std::uint64_t kApplyLagMsMax = 5000;

/// "n2 (1 vote, since 2026-01-31 13:45:00)" for each missing node, and the QDevice if it does not vote.
std::vector<std::string> missing_votes(const responses::Cluster& cluster) {
    std::vector<std::string> missing;
    for (const responses::Node& node : cluster.nodes) {
        if (node.online || node.id == cluster.node_id) continue;
        missing.push_back(node.name + " (" + counted(node.votes, "vote") + ", since " +
                          (node.offline_since ? time_text(*node.offline_since) : "-") + ")");
    }
    if (cluster.votes && cluster.has_qdevice() && !cluster.has_qdevice_vote()) {
        const auto device = cluster.qdevice();
        missing.push_back("the QDevice (" + (device ? qdevice_text(*device) : "not running") + ")");
    }
    return missing;
}

Finding judge_missing_quorum(const responses::Cluster& cluster) {
    std::string summary = "This node has no quorum: " + cluster.why_not_quorate.value_or("");
    std::string remedy =
        "/etc/pve is read-only on this node. Run `cfsgate doctor` to find the cause";
    if (cluster.is_other_corosync) {
        remedy =
            "Check that /etc/corosync has this cluster's corosync.conf and authkey, then run: "
            "`systemctl restart corosync`";
    } else if (cluster.awaits_sync) {
        remedy = "Quorum appears when this node has the cluster's current state";
    } else if (cluster.configuration.state == responses::GroupState::Disconnected) {
        // Removing a node stops its corosync before it can learn the new node list.
        remedy += "; if this node was removed from the cluster: `cfsgate cluster clean`";
    } else if (const auto missing = missing_votes(cluster); !missing.empty()) {
        summary += "; missing: " + joined(missing);
        remedy =
            "Start the missing nodes or repair the network; until then /etc/pve is read-only on "
            "this node. If the missing nodes are powered off and will stay off: `cfsgate cluster "
            "force-quorum`";
    }
    return make_finding(problem("no-quorum", "quorum"), summary, remedy);
}

/// Only a node that ran `force-quorum` knows until when. corosync does not say who lowered the votes.
void check_forced_quorum(const responses::Cluster& cluster, Report& report) {
    if (cluster.quorate && cluster.votes) report.conclude({"quorum-forced"});
    std::string summary;
    if (is_forced_here(cluster)) {
        summary = "Quorum is forced until " + time_text(cluster.forced_quorum->until) +
                  ": missing nodes are not counted";
    } else if (cluster.quorate && cluster.has_lowered_expected_votes()) {
        summary = "Quorum is forced: corosync expects " + std::to_string(cluster.votes->expected) +
                  " of " + std::to_string(cluster.votes->configured.value_or(0)) +
                  " votes, so missing nodes are not counted";
    } else {
        return;
    }
    report.add(problem("quorum-forced", "quorum"), summary,
               "Keep them powered off until they can reach this node. To end it "
               "now: `cfsgate cluster force-quorum --end`");
}

/// For a node that is offline.
bool runs_only_corosync(const responses::Cluster& cluster, const std::string& name) {
    if (!cluster.votes || !cluster.links) return false;
    std::uint32_t explained = cluster.has_qdevice_vote() ? cluster.votes->device_votes : 0;
    for (const responses::Node& node : cluster.nodes) explained += node.online ? node.votes : 0;
    return cluster.votes->total > explained &&
           std::ranges::any_of(*cluster.links, [&](const responses::Link& link) {
               const responses::Node* const node = cluster.find_node(link.node);
               return link.connected && node != nullptr && node->name == name;
           });
}

/// Not without quorum, whose finding names the missing votes; and not while this node is outside the
/// group that tells which nodes are online.
void check_offline_nodes(const responses::Cluster& cluster, Report& report) {
    const responses::Node* const self = cluster.find_node(cluster.node_id);
    if (self == nullptr || !self->online || !cluster.quorate) return;
    // Nodes that start apart from a forced quorum can form a second one.
    const bool is_forced = is_forced_here(cluster) || cluster.has_lowered_expected_votes();
    const std::string start =
        is_forced ? "Quorum is forced, so keep it powered off until it can reach this node"
                  : "Start it, or run `cfsgate doctor` there if it is running";
    std::vector<std::string> offline;
    for (const responses::Node& node : cluster.nodes) {
        report.conclude({"node-offline"}, node.name);
        if (!node.online && !node.may_be_off) offline.push_back(node.name);
    }
    for (const std::string& name : offline) {
        if (runs_only_corosync(cluster, name)) {
            report.add(kNodeOffline, name + " is offline",
                       "Its corosync is connected and votes, but its daemon has not joined. Run "
                       "`cfsgate doctor` there",
                       name);
            continue;
        }
        // A removal ends forced quorum, so the remaining nodes must have real quorum.
        const std::string removal =
            is_forced && offline.size() > 1
                ? "; if all offline nodes are permanently lost, remove them: `cfsgate cluster "
                  "remove " +
                      joined(offline, " ") + "`"
                : "; if it is permanently lost, remove it: `cfsgate cluster remove " + name + "`";
        // A node that is not in sync may itself be the one that is cut off.
        report.add(kNodeOffline, name + " is offline",
                   start + (cluster.is_in_sync() ? removal : ""), name);
    }
}

std::string how_to_rejoin(const responses::Group& group) {
    if (group.newer_protocol) return "It rejoins after the upgrade";
    if (!group.waits_for)
        return "It rejoins automatically; if this persists, check the daemon's log";
    return "All nodes are waiting for " + *group.waits_for +
           "; if this persists, restart the daemon or corosync on that node";
}

/// Only the member with the lowest node ID can start a verification.
std::string verifying_node(const responses::Cluster& cluster) {
    const responses::Node* lowest = nullptr;
    for (const responses::Node& node : cluster.nodes) {
        if (node.online && (lowest == nullptr || node.id < lowest->id)) lowest = &node;
    }
    return lowest != nullptr ? lowest->name : "the member with the lowest node ID";
}

void check_sync(const responses::Cluster& cluster, Report& report) {
    const responses::Group& group = cluster.configuration;
    if (cluster.is_in_sync()) report.conclude({"not-in-sync", "newer-protocol"});
    // A restart forgets the last verification.
    if (cluster.last_verification) report.conclude({"replica-differed"});
    if (group.newer_protocol || cluster.values.newer_protocol) {
        report.add(problem("newer-protocol", "protocol"), "A member uses a newer protocol",
                   "Upgrade cfsgate on this node and restart the daemon");
    }
    if (!cluster.is_in_sync() && !cluster.stays_out()) {
        report.add(
            problem("not-in-sync", "synchronisation"),
            "This node is not in sync with the cluster: " + group_state_text(group.state) +
                (group.last_leave ? "; it left the group because: " + *group.last_leave : ""),
            how_to_rejoin(group));
    }
    if (cluster.apply_lag_ms > kApplyLagMsMax) {
        report.add(
            warning("apply-lag", "synchronisation"),
            "This node is " + std::to_string(cluster.apply_lag_ms / 1000) + " s behind the cluster",
            "Check whether its disk is slow or overloaded");
    }
    if (const auto& last = cluster.last_verification; last && !last->equal) {
        report.add(problem("replica-differed", "verification"),
                   "This node's replica differed from the cluster's at " + time_text(last->at),
                   "The node resyncs and saves its previous state; see `cfsgate snapshot "
                   "list`. To compare again, run on " +
                       verifying_node(cluster) + ": `cfsgate verify`");
    }
}

void check_acknowledgement(const responses::Cluster& cluster, Report& report) {
    using replication::AckLimit;
    const bool is_limited =
        cluster.ack_limit != AckLimit::None && cluster.ack_limit != AckLimit::MinorityOfNodes;
    if (cluster.requires_majority && !is_current(cluster)) return;
    report.conclude({"no-majority"});
    if (!cluster.requires_majority || !is_limited) return;
    report.add(problem("no-majority", "divergence"),
               "Configuration changes are refused: " + ack_limit_text(cluster.ack_limit),
               "Fix the cause, or set ack = auto and restart the daemon");
}

}  // namespace

void check_membership(const responses::Cluster& cluster, Report& report) {
    if (is_current(cluster) && !cluster.nodes.empty()) {
        std::set<std::string> names;
        for (const responses::Node& node : cluster.nodes) names.insert(node.name);
        report.set_members(std::move(names));
    }
    if (cluster.quorate) report.conclude({"no-quorum"});
    if (!cluster.quorate && !cluster.stays_out()) report.add(judge_missing_quorum(cluster));
    check_forced_quorum(cluster, report);
    check_offline_nodes(cluster, report);
    check_sync(cluster, report);
    check_acknowledgement(cluster, report);
}

}  // namespace cfsgate::health
