// SPDX-License-Identifier: Apache-2.0
#include "clients/text/status.h"

#include <algorithm>

#include "clients/text/cluster.h"
#include "clients/text/divergence.h"
#include "clients/text/history_status.h"
#include "clients/text/listing.h"
#include "clients/text/output.h"
#include "clients/text/shadow_status.h"
#include "clients/text/table.h"
#include "store/history/undo_command.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint64_t kNearlyFullPercent = 90;
constexpr std::uint64_t kKiB = 1024;

std::string bytes_text(std::uint64_t bytes) {
    if (bytes < kKiB) return std::to_string(bytes) + " bytes";
    if (bytes < kKiB * kKiB) return std::to_string(bytes / kKiB) + " KiB";
    return std::to_string(bytes / kKiB / kKiB) + " MiB";
}

/// The share of the nearer limit, entries or bytes.
std::uint64_t percent_full(const responses::Tree& tree) {
    const auto part = [](std::uint64_t used, std::uint64_t limit) {
        return limit == 0 ? 0 : used * 100 / limit;
    };
    return std::max(part(tree.entries, tree.entries_max), part(tree.bytes, tree.bytes_max));
}

void add_store_trouble(const responses::Status& status, std::vector<Trouble>& found) {
    if (status.store.failure) {
        found.push_back({"The store is rejecting writes: " + *status.store.failure,
                         "Fix the cause; writes resume automatically unless a restart is "
                         "requested (see "
                         "/usr/share/doc/cfsgate/reference/faults.md)"});
    } else if (status.store.trouble) {
        found.push_back(
            {"The last change could not be stored: " + *status.store.trouble,
             "Free up space or repair the disk; the next successful write clears this problem"});
    }
    if (status.config_db && status.config_db->failure) {
        found.push_back({"config.db is out of date: " + *status.config_db->failure,
                         "Fix the cause; the update is retried automatically"});
    }
    if (const std::uint64_t percent = percent_full(status.tree); percent >= kNearlyFullPercent) {
        found.push_back({"The file system is " + std::to_string(percent) + "% full",
                         "Delete unneeded files, or raise --entries-max and --tree-bytes-max on "
                         "all nodes"});
    }
}

void add_startup_trouble(const responses::Status& status, std::vector<Trouble>& found) {
    for (const responses::Notice& notice : status.notices) {
        std::string what = notice.message + " (" + time_text(notice.time) + ")";
        if (!notice.location.empty()) {
            what += notice.location.starts_with('@')
                        ? ". That data is in the snapshot " + notice.location.substr(1)
                        : ". That data is in " + notice.location;
            what += ", which contains secrets";
        }
        const bool is_requested = notice.kind == "reset-for-join" || notice.kind == "edits-adopted";
        found.push_back(
            {what, "When you have reviewed this: cfsgate acknowledge " + notice.id, is_requested});
    }
    if (status.config_db && status.config_db->edited) {
        found.push_back({"config.db was edited", "Restart the service to apply the edits"});
    }
    if (status.config_db && status.config_db->unmerged) {
        found.push_back({"Edits of config.db are not applied yet: " + *status.config_db->unmerged,
                         "They are applied as soon as this node can write"});
    }
}

void add_internal_trouble(const responses::Status& status, std::vector<Trouble>& found) {
    const std::uint64_t errors = status.internal_errors;
    if (errors == 0) return;
    found.push_back({"The daemon continued after " + std::to_string(errors) +
                         (errors == 1 ? " internal error" : " internal errors"),
                     "This is a bug; please report it with the exception from the daemon's log"});
}

/// An unreadable field could hide any other problem.
void add_malformed_fields(const responses::Status& status, std::vector<Trouble>& found) {
    if (status.malformed_fields.empty()) return;
    found.push_back(
        {"Cannot read these fields of the daemon's status: " + joined(status.malformed_fields),
         "Check that cfsgate and cfsgated are the same version; cfsgate status --json "
         "shows the values"});
}

/// Not without quorum, since the reason for that names the missing votes already; and not while this node
/// is no member of the group that tells who is there.
void add_offline_nodes(const responses::Cluster& cluster, std::vector<Trouble>& found) {
    const responses::Node* const self = cluster.find_node(cluster.node_id);
    if (self == nullptr || !self->online || !cluster.quorate) return;
    for (const responses::Node& node : cluster.nodes) {
        if (node.online) continue;
        found.push_back({node.name + " is offline",
                         "Start it; if it is permanently lost, remove it: cfsgate cluster remove " +
                             node.name});
    }
}

/// "n2 (1 vote, since 2026-01-31 13:45:00)" for each missing node, and the quorum device if it does not vote.
std::vector<std::string> missing_votes(const responses::Cluster& cluster) {
    std::vector<std::string> missing;
    for (const responses::Node& node : cluster.nodes) {
        if (node.online || node.id == cluster.node_id) continue;
        missing.push_back(node.name + " (" + std::to_string(node.votes) +
                          (node.votes == 1 ? " vote" : " votes") + ", since " +
                          (node.offline_since ? time_text(*node.offline_since) : "-") + ")");
    }
    if (cluster.votes && cluster.has_qdevice() && !cluster.has_qdevice_vote()) {
        const auto device = cluster.qdevice();
        missing.push_back("the QDevice (" + (device ? qdevice_text(*device) : "not running") + ")");
    }
    return missing;
}

void add_missing_quorum(const responses::Cluster& cluster, std::vector<Trouble>& found) {
    if (cluster.quorate) return;
    const std::string what = "This node has no quorum: " + cluster.why_not_quorate.value_or("");
    if (cluster.is_other_corosync) {
        found.push_back({what,
                         "Check that /etc/corosync has this cluster's corosync.conf and authkey, "
                         "then run: systemctl restart corosync"});
        return;
    }
    // corosync has quorum, so the problem is the state sync. That is reported separately.
    if (cluster.awaits_sync) {
        found.push_back({what, "Quorum appears when this node has the cluster's current state"});
        return;
    }
    // Removing a node stops its corosync before it can learn the new node list.
    if (cluster.configuration.state == responses::GroupState::Disconnected) {
        found.push_back(
            {what,
             "/etc/pve is read-only on this node. Run cfsgate doctor to find the cause; "
             "if this node was removed from the cluster: cfsgate cluster clean"});
        return;
    }
    const std::vector<std::string> missing = missing_votes(cluster);
    if (missing.empty()) {
        found.push_back(
            {what, "/etc/pve is read-only on this node. Run cfsgate doctor to find the cause"});
        return;
    }
    found.push_back(
        {what + "; missing: " + joined(missing),
         "Start the missing nodes or repair the network; until then /etc/pve is read-only on this "
         "node. If the missing nodes are powered off and will stay off: cfsgate cluster "
         "force-quorum"});
}

/// Only a node that ran `force-quorum` knows until when. corosync does not say who lowered the votes.
void add_forced_quorum(const responses::Cluster& cluster, std::vector<Trouble>& found) {
    const char* const advice =
        "Keep them powered off. To end it now: cfsgate cluster force-quorum --end";
    if (cluster.forced_quorum && !cluster.forced_quorum->ended) {
        found.push_back({"Quorum is forced until " + time_text(cluster.forced_quorum->until) +
                             ": missing nodes are not counted",
                         advice});
    } else if (cluster.quorate && cluster.has_lowered_expected_votes()) {
        found.push_back({"Quorum is forced: corosync expects " + forced_votes_text(cluster) +
                             ", so missing nodes are not counted",
                         advice});
    }
}

/// Nothing is lost, and somebody has to choose.
void add_lost_tree(const responses::Cluster& cluster, std::vector<Trouble>& found) {
    if (!cluster.lost_tree || !cluster.forks.empty()) return;
    const responses::LostTree& lost = *cluster.lost_tree;
    const std::string& snapshot = lost.snapshot;
    found.push_back({"Split-brain: this node diverged from the cluster. At " + time_text(lost.at) +
                         " the state of " + member_text(cluster, lost.winner) + " replaced " +
                         std::to_string(lost.entries) + " entries on this node",
                     snapshot.empty()
                         ? "They could not be saved; check the daemon's log"
                         : "They were saved. To review them: cfsgate diff @" + snapshot +
                               "; to restore one: cfsgate restore PATH@" + snapshot +
                               "; when finished: cfsgate snapshot delete " + snapshot});
}

void add_cluster_trouble(const responses::Cluster& cluster, std::vector<Trouble>& found) {
    if (!cluster.stays_out()) add_missing_quorum(cluster, found);
    add_forced_quorum(cluster, found);
    add_lost_tree(cluster, found);
    add_offline_nodes(cluster, found);
    if (!cluster.is_in_sync() && !cluster.stays_out()) {
        const responses::Group& group = cluster.configuration;
        found.push_back(
            {"This node is not in sync with the cluster: " + group_state_text(group.state) +
                 (group.last_leave ? "; it left the group because: " + *group.last_leave : ""),
             "It rejoins automatically; if this persists, run cfsgate doctor"});
    }
    if (const auto& last = cluster.last_verification; last && !last->equal) {
        found.push_back(
            {"This node's replica differed from the cluster's at " + time_text(last->at),
             "The node resyncs and saves its previous state; see cfsgate snapshot list"});
    }
}

void add_door_trouble(const responses::Status& status, std::vector<Trouble>& found) {
    if (status.nfs.has_failed()) {
        found.push_back({"The NFS export is unavailable: " + status.nfs.error,
                         "The export starts automatically once the port is free; alternatively, "
                         "change nfs-port and restart the daemon"});
    }
    if (status.p9.has_failed()) {
        found.push_back({"The 9P export is unavailable: " + status.p9.error,
                         "Fix the cause and restart the daemon, or set 9p = off"});
    }
    if (status.probe && !status.probe->ok) {
        found.push_back({"The mount is not responding",
                         "systemd will restart the daemon; without systemd, run cfsgate abort"});
    }
}

std::string cluster_fact(const responses::Cluster& cluster) {
    std::string text = "quorate: " + quorum_text(cluster);
    if (!cluster.votes || cluster.votes->total == 0 || !cluster.quorate) return text;
    const std::uint32_t total = cluster.votes->total;
    const std::uint32_t needed = cluster.votes->needed;
    text += "; " + std::to_string(total) + " of " + std::to_string(cluster.votes->expected) +
            " votes, " + std::to_string(needed) + " needed";
    return text + (total <= needed ? "; NO FURTHER NODE MAY FAIL"
                                   : "; " + std::to_string(total - needed) + " more may be lost");
}

std::string doors_fact(const responses::Status& status) {
    std::string text = status.mount.point;
    for (const std::string& address : status.nfs.addresses) text += ", NFS " + address;
    if (!status.p9.socket.empty()) text += ", 9P " + status.p9.socket;
    return status.ipc ? text + ", IPC " + status.ipc->service : text;
}

std::vector<TableRow> cluster_rows(const responses::Cluster& cluster) {
    std::vector<TableRow> rows;
    rows.push_back({"Cluster " + (cluster.name.empty() ? "(not known yet)" : cluster.name),
                    cluster_fact(cluster)});
    for (const responses::Node& node : cluster.nodes) {
        rows.push_back({"  " + node.name + (node.id == cluster.node_id ? " (this node)" : ""),
                        node.online ? "online" : "OFFLINE"});
    }
    if (const std::string fact = acknowledgement_fact(cluster); !fact.empty())
        rows.push_back({"Saves", fact});
    return rows;
}

/// With the command that the daemon's log has as well.
std::string mass_removal_text(const responses::MassRemoval& removal) {
    const std::string text = "Last mass deletion: " + std::to_string(removal.removed) +
                             " entries below /" + removal.path + " at " + time_text(removal.time);
    if (!removal.snapshot) return text + "; the daemon's log shows whether a snapshot was saved";
    return text + "; to undo it: " + store::undo_command(removal.path, *removal.snapshot);
}

/// After an upgrade whose program could not serve, or has not been started.
std::string successor_fact(const responses::Status& status) {
    return status.is_installed
               ? ""
               : "; a different binary is installed and will be tried at the next restart";
}

}  // namespace

std::vector<Trouble> find_trouble(const responses::Status& status) {
    std::vector<Trouble> found;
    add_store_trouble(status, found);
    add_startup_trouble(status, found);
    for (Trouble& trouble : history_troubles(status)) found.push_back(std::move(trouble));
    for (Trouble& trouble : shadow_troubles(status)) found.push_back(std::move(trouble));
    add_internal_trouble(status, found);
    add_malformed_fields(status, found);
    // A removed node has no quorum and misses the others, but must not be told to force quorum.
    const std::vector<Trouble> removed = membership_troubles(status);
    if (status.cluster && removed.empty()) add_cluster_trouble(*status.cluster, found);
    for (const auto& more :
         {removed, local_mode_troubles(status), divergence_troubles(status), conf_troubles(status),
          reload_troubles(status), qdevice_troubles(status), link_troubles(status)}) {
        found.insert(found.end(), more.begin(), more.end());
    }
    add_door_trouble(status, found);
    for (Trouble& trouble : guest_troubles(status)) found.push_back(std::move(trouble));
    return found;
}

std::vector<std::string> status_lines(const responses::Status& status,
                                      const std::vector<Trouble>& troubles) {
    const auto problems = std::ranges::count(troubles, false, &Trouble::is_warning);
    std::vector<std::string> lines{status.node + ": healthy"};
    if (problems > 0) {
        lines[0] = status.node + ": " + std::to_string(problems) +
                   (problems == 1 ? " problem" : " problems");
    }
    for (const Trouble& trouble : troubles) {
        lines.push_back((trouble.is_warning ? "  Warning: " : "  ") + trouble.what + ". " +
                        trouble.advice + ".");
    }
    lines.emplace_back();
    std::vector<TableRow> rows;
    if (status.cluster) rows = cluster_rows(*status.cluster);
    const responses::Tree& tree = status.tree;
    rows.push_back({"Files", "version " + std::to_string(tree.version) + ", " +
                                 std::to_string(tree.entries) + " entries, " +
                                 bytes_text(tree.bytes) + "; " +
                                 std::to_string(percent_full(tree)) + "% full"});
    rows.push_back({"Store", status.store.directory + ", " +
                                 std::string(identifier(status.store.durability))});
    if (status.history && status.history->oldest)
        rows.push_back({"History", history_fact(*status.history)});
    rows.push_back(status.shadow ? TableRow{"Shadow of pmxcfs", shadow_fact(*status.shadow)}
                                 : TableRow{"Served at", doors_fact(status)});
    rows.push_back({"Running since", time_text(status.started) + ", process " +
                                         std::to_string(status.pid) + ", version " +
                                         status.version + successor_fact(status)});
    for (std::string& line : table_lines(rows)) lines.push_back(std::move(line));
    const auto forced = status.cluster ? status.cluster->forced_quorum : std::nullopt;
    if (forced && forced->ended) {
        lines.push_back("Last forced quorum: " + time_text(forced->since) + " to " +
                        time_text(*forced->ended) + "; to list changes since then: cfsgate diff @" +
                        forced->snapshot);
    }
    if (status.mass_removal) lines.push_back(mass_removal_text(*status.mass_removal));
    return lines;
}

}  // namespace cfsgate::clients
