// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/status.h"

#include <algorithm>

#include "clients/terminal/cluster.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"
#include "store/history/undo_command.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint64_t kKiB = 1024;

std::string bytes_text(std::uint64_t bytes) {
    if (bytes < kKiB) return std::to_string(bytes) + " bytes";
    if (bytes < kKiB * kKiB) return std::to_string(bytes / kKiB) + " KiB";
    return std::to_string(bytes / kKiB / kKiB) + " MiB";
}

std::string cluster_fact(const responses::Cluster& cluster) {
    std::string text = "quorate: " + quorum_text(cluster);
    if (!cluster.votes || cluster.votes->total == 0 || !cluster.quorate) return text;
    // corosync announces quorum at once, but the votes are polled.
    if (cluster.votes->total < cluster.votes->needed) return text;
    const std::uint32_t total = cluster.votes->total;
    const std::uint32_t needed = cluster.votes->needed;
    text += "; " + std::to_string(total) + " of " + std::to_string(cluster.votes->expected) +
            " votes, " + std::to_string(needed) + " needed";
    return text + (total <= needed ? "; NO FURTHER NODE MAY FAIL"
                                   : "; " + std::to_string(total - needed) + " more may be lost");
}

std::string doors_fact(const responses::Status& status) {
    std::string text = status.mount.point.empty() ? "no mount" : status.mount.point;
    for (const std::string& address : status.nfs.addresses) text += ", NFS " + address;
    if (!status.p9.socket.empty()) text += ", 9P " + status.p9.socket;
    return status.ipc ? text + ", IPC " + status.ipc->service : text;
}

std::string acknowledgement_fact(const responses::Cluster& cluster, bool in_memory) {
    if (!cluster.is_in_sync()) return "not possible until this node is in sync";
    if (cluster.ack_limit == replication::AckLimit::None)
        return in_memory ? "confirmed by a majority" : "durable on a majority";
    return "not confirmed by a majority: " + health::ack_limit_text(cluster.ack_limit);
}

std::vector<TableRow> cluster_rows(const responses::Cluster& cluster, const std::string& version,
                                   bool in_memory) {
    std::vector<TableRow> rows;
    rows.push_back({"Cluster " + (cluster.name.empty() ? "(not known yet)" : cluster.name),
                    cluster_fact(cluster)});
    for (const responses::Node& node : cluster.nodes) {
        const char* const absence = node.may_be_off ? "offline, as allowed" : "OFFLINE";
        const bool differs = node.version.value_or(version) != version;
        rows.push_back(
            {"  " + node.name + (node.id == cluster.node_id ? " (this node)" : ""),
             (node.online ? "online" : absence) + (differs ? ", version " + *node.version : "")});
    }
    if (cluster.ack_limit != replication::AckLimit::Unknown && cluster.quorate)
        rows.push_back({"Saves", acknowledgement_fact(cluster, in_memory)});
    return rows;
}

std::string headline(const std::string& node, const health::Findings& findings) {
    std::uint64_t own = 0;
    std::vector<std::string> others;
    for (const health::Finding& finding : findings) {
        if (!finding.is_problem()) continue;
        if (finding.reporter == node) {
            ++own;
        } else if (std::ranges::count(others, finding.reporter) == 0) {
            others.push_back(finding.reporter);
        }
    }
    return node + ": " + (own == 0 ? "healthy" : counted(own, "problem")) +
           (others.empty() ? "" : "; problems on " + joined(others));
}

/// Lower is graver. A guest that runs twice corrupts its disks while the reader is still reading.
int rank_of(const health::Finding& finding) {
    if (finding.id == "guest-running-twice") return 0;
    if (finding.is_problem()) return 1;
    return finding.severity == responses::Severity::Warning ? 2 : 3;
}

std::string label_of(const health::Finding& finding) {
    if (finding.severity == responses::Severity::NotChecked)
        return "Not checked: " + finding.check + ": ";
    return finding.is_problem() ? "" : "Warning: ";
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

std::string shadow_fact(const responses::Shadow& shadow) {
    return counted(shadow.changes, "change") + " followed since " + time_text(shadow.since) + ", " +
           counted(shadow.differences, "difference") + ", " + counted(shadow.gaps, "gap");
}

std::vector<std::string> status_lines(const responses::Status& status,
                                      const health::Findings& findings) {
    std::vector<std::string> lines{headline(status.node, findings)};
    health::Findings sorted = findings;
    std::ranges::stable_sort(sorted, {}, rank_of);
    for (const health::Finding& finding : sorted) {
        lines.push_back("  " +
                        (finding.reporter == status.node ? "" : "On " + finding.reporter + ": ") +
                        label_of(finding) + finding.text() + ".");
    }
    lines.emplace_back();
    std::vector<TableRow> rows;
    if (status.cluster)
        rows = cluster_rows(*status.cluster, status.version, status.store.in_memory);
    const responses::Tree& tree = status.tree;
    rows.push_back({"Files", "version " + std::to_string(tree.version) + ", " +
                                 std::to_string(tree.entries) + " entries, " +
                                 bytes_text(tree.bytes) + "; " +
                                 std::to_string(tree.percent_full()) + "% full"});
    rows.push_back(
        {"Store", status.store.directory + ", " +
                      std::string(status.store.in_memory ? "in memory"
                                                         : identifier(status.store.durability))});
    if (const auto& history = status.history; history && history->oldest) {
        rows.push_back({"History", "since " + time_text(*history->oldest) + ", minimum " +
                                       counted(history->configured_days(), "day") +
                                       " if space allows"});
    }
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
