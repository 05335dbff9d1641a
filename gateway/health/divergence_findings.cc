// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>

#include "gateway/health/areas.h"
#include "gateway/health/cluster_text.h"
#include "store/base/display.h"

namespace cfsgate::health {
namespace {

constexpr Kind kStaysOut = problem("stays-out", "divergence");
constexpr Kind kGuestsUnowned = problem("guests-unowned", "guests");
constexpr Kind kUnmergedChanges = problem("unmerged-changes", "divergence");

std::string name_of(const responses::Status& status, std::uint32_t id) {
    const responses::Node* const node = status.cluster->find_node(id);
    return node != nullptr ? node->name : status.node;
}

Finding judge_fork(const responses::Cluster& cluster, const responses::Fork& fork,
                   const std::string& node) {
    return make_finding(
        kUnmergedChanges,
        node + " has unmerged changes to " + counted(fork.paths, "path") + ", which the state of " +
            member_text(cluster, fork.winner) + " displaced at " + time_text(fork.at),
        "They were saved during a split-brain, or were never acknowledged because " + node +
            " failed or was cut off. On " + node + ", review them with: `cfsgate merge --dry-run " +
            fork.id + "`; to apply them: `cfsgate merge " + fork.id + "`");
}

/// A daemon of a release without forks reports only this.
Finding judge_lost_tree(const responses::Cluster& cluster, const responses::LostTree& lost) {
    const std::string& snapshot = lost.snapshot;
    return make_finding(
        kUnmergedChanges,
        "Split-brain: this node diverged from the cluster. At " + time_text(lost.at) +
            " the state of " + member_text(cluster, lost.winner) + " replaced " +
            std::to_string(lost.entries) + " entries on this node",
        snapshot.empty() ? "They could not be saved; check the daemon's log"
                         : "They were saved. To review them: `cfsgate diff @" + snapshot +
                               "`; to restore one: `cfsgate restore PATH@" + snapshot +
                               "`; when finished: `cfsgate snapshot delete " + snapshot + "`");
}

std::string fencing_text(const responses::StrayGuest& guest, const std::string& node) {
    if (guest.resets_node) return ". Otherwise the watchdog resets " + node + " within a minute";
    if (!guest.withholds_ha_locks) return "";
    return ". Until then, " + node + " cannot renew HA locks, so do not start or arm HA there";
}

Finding judge_stray_guest(const responses::StrayGuest& guest, const std::string& node,
                          const std::string& first_advice) {
    const std::string vmid = std::to_string(guest.vmid);
    // qm and pct refuse a guest that is not configured on their node.
    const std::string stop =
        guest.pid ? "kill " + std::to_string(*guest.pid) : "lxc-stop --kill -n " + vmid;
    return make_finding(
        problem("guest-running-twice", "divergence"),
        "Guest " + vmid + " may be running twice: it runs on " + node + ", but its configuration " +
            (guest.owner ? "is on " + *guest.owner : "is gone"),
        first_advice + "Two instances corrupt shared disks. To stop this one, run on " + node +
            ": `" + stop +
            "`. If it is the only one, you can instead put its configuration back on " + node +
            fencing_text(guest, node));
}

/// Once this node's state wins, HA starts the guests where that state has them.
Finding judge_exclusion(const responses::Cluster& cluster) {
    return make_finding(
        kStaysOut,
        "This node stays out of the cluster, because " +
            std::string(cluster.is_foreign ? "its state has another cluster ID"
                                           : "it has changes that the running nodes lack"),
        "To adopt the cluster's state and merge this node's changes later: `cfsgate merge "
        "--rejoin`. "
        "To impose this node's state on all nodes: power off the other nodes, whose guests could "
        "otherwise run twice; then run `cfsgate backup FILE`, stop the daemon, run `cfsgate "
        "recover "
        "--replace --authoritative FILE`, and start the daemon");
}

void check_replicas(const responses::Status& status, Report& report) {
    const responses::Cluster& cluster = *status.cluster;
    for (const responses::StrayGuest& guest : cluster.stray_guests) {
        const std::string node = name_of(status, guest.node);
        std::string advice;
        if (!guest.owner &&
            std::ranges::count(cluster.forks, guest.node, &responses::Fork::node) > 0) {
            advice =
                "If it was created during the split-brain, it runs only once, and "
                "`cfsgate merge` on " +
                node + " brings its configuration back. ";
        } else if (!guest.owner) {
            advice =
                "If its configuration was deleted by mistake, run on a node that was online then: "
                "`cfsgate undo --guest " +
                std::to_string(guest.vmid) + "`. ";
        }
        report.add(judge_stray_guest(guest, node, advice), node);
    }
    for (const responses::Fork& fork : cluster.forks) {
        const std::string node = name_of(status, fork.node);
        report.add(judge_fork(cluster, fork, node), node);
    }
    if (cluster.lost_tree && cluster.forks.empty())
        report.add(judge_lost_tree(cluster, *cluster.lost_tree));
    if (cluster.stays_out()) report.add(judge_exclusion(cluster));
    report.conclude({"unmerged-changes"});
    // Until it is in sync, this node has the placement of guests that it had on its own.
    if (!cluster.is_in_sync()) return;
    report.conclude({"stays-out", "guest-running-twice"});
    // The others announce these themselves.
    for (const responses::Node& node : cluster.nodes) {
        if (node.online)
            report.conclude({"stays-out", "guest-running-twice", "unmerged-changes"}, node.name);
    }
}

void check_excluded_nodes(const responses::Cluster& cluster, Report& report) {
    for (const responses::Node& node : cluster.nodes) {
        if (!node.stays_out || node.id == cluster.node_id) continue;
        report.add(kStaysOut, node.name + " stays out of the cluster and is read-only",
                   "Run `cfsgate status` on " + node.name + " for the cause and the remedy",
                   node.name);
    }
}

void check_unowned_guests(const responses::Status& status, const responses::UnownedGuests& guests,
                          Report& report) {
    const std::string summary = counted(guests.count, "guest") +
                                (guests.count == 1 ? " is" : " are") + " stored under nodes/" +
                                guests.node;
    if (status.cluster) {
        return report.add(kGuestsUnowned.as_warning(),
                          summary + ", which is not a member of the cluster",
                          "If no running host has that name: `cfsgate guests recover " +
                              guests.node + " --allow unfenced-node`",
                          guests.node);
    }
    const std::string rename =
        "`cfsgate cluster rename-node " + guests.node + " " + status.node + "`";
    // A host that has guests of its own more likely kept these from a cluster that it has left.
    report.add(kGuestsUnowned.as_warning(status.own_guests > 0),
               summary + ", but this host is named " + status.node,
               "If they belong to another host of a cluster that this one has left, "
               "delete that directory. Only if this host was named " +
                   guests.node + " before: " + rename);
}

}  // namespace

void check_divergence(const responses::Status& status, Report& report) {
    if (status.mode == responses::DaemonMode::Local && status.has_corosync_conf) {
        report.add(warning("local-mode", "mode"), "This cluster member runs in local mode",
                   "If the other nodes have quorum meanwhile, changes made here must "
                   "be merged later. Restart the daemon without --local when you "
                   "are done");
    }
    if (status.cluster) {
        check_replicas(status, report);
        check_excluded_nodes(*status.cluster, report);
    }
    // The remedies are cluster commands, which pmxcfs hosts cannot use.
    if (status.shadow) return;
    // Without quorum, this node's node list may be mistyped or outdated.
    if (status.cluster && !status.cluster->quorate) return;
    report.conclude({"guests-unowned"});
    for (const responses::UnownedGuests& guests : status.unowned_guests)
        check_unowned_guests(status, guests, report);
}

}  // namespace cfsgate::health
