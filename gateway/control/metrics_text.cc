// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/metrics_text.h"

#include <array>
#include <cstdio>
#include <map>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "gateway/api/responses.h"
#include "store/base/histogram.h"

namespace cfsgate::gateway::daemon {
namespace {

enum class Type : std::uint8_t { Gauge, Counter, Histogram };

using Labels = std::vector<std::pair<std::string_view, std::string>>;

/// A boolean counts as 0 or 1.
template <class T>
concept SampleValue = std::is_arithmetic_v<T>;

double in_seconds(SampleValue auto milliseconds) {
    return static_cast<double>(milliseconds) / 1000;
}

std::string number_text(double value) {
    std::array<char, 40> text{};
    std::snprintf(text.data(), text.size(), "%.15g", value);
    return text.data();
}

/// Writes the text format, version 0.0.4.
class MetricsWriter {
public:
    void family(const char* name, Type type, const char* help) {
        name_ = name;
        constexpr std::array kTypes{"gauge", "counter", "histogram"};
        text_ += "# HELP " + name_ + " " + help + "\n# TYPE " + name_ + " " +
                 kTypes.at(static_cast<std::size_t>(type)) + "\n";
    }
    void sample(const Labels& labels, SampleValue auto value, const char* suffix = "") {
        text_ += name_ + suffix;
        const char* before = "{";
        for (const auto& [name, label] : labels) {
            text_.append(before).append(name).append("=\"").append(escaped(label)).append("\"");
            before = ",";
        }
        text_ += (labels.empty() ? " " : "} ") + number_text(static_cast<double>(value)) + "\n";
    }
    void gauge(const char* name, const char* help, SampleValue auto value) {
        family(name, Type::Gauge, help);
        sample({}, value);
    }
    void counter(const char* name, const char* help, std::uint64_t value) {
        family(name, Type::Counter, help);
        sample({}, value);
    }
    void histogram(Labels labels, const Durations& durations) {
        std::uint64_t count = 0;
        labels.emplace_back("le", "");
        for (std::size_t i = 0; i < durations.counts.size(); ++i) {
            count += durations.counts[i];
            const bool is_last = i >= kDurationBounds.size();
            labels.back().second = is_last ? "+Inf" : number_text(kDurationBounds.at(i));
            sample(labels, count, "_bucket");
        }
        labels.pop_back();
        sample(labels, durations.seconds, "_sum");
        sample(labels, count, "_count");
    }
    std::string take() { return std::move(text_); }

private:
    static std::string escaped(std::string_view label) {
        std::string text;
        for (const char c : label) {
            if (c == '\\' || c == '"') text += '\\';
            text += c == '\n' ? ' ' : c;
        }
        return text;
    }

    std::string name_;
    std::string text_;
};

// Names as Prometheus wants them: base units, and "_total" for what only grows.

void add_daemon(const responses::Status& status, MetricsWriter& out) {
    out.family("cfsgate_info", Type::Gauge, "Always 1; the labels identify the daemon.");
    out.sample({{"version", status.version},
                {"node", status.node},
                {"mode", std::string(identifier(status.mode))}},
               1);
    if (status.time) {
        out.gauge("cfsgate_time_seconds",
                  "Current time on this node, in seconds since the Unix epoch.", *status.time);
    }
    out.gauge("cfsgate_start_time_seconds",
              "Start time of the daemon, in seconds since the Unix epoch.", status.started);
    out.gauge("cfsgate_quorate", "Whether this node has quorum and accepts writes.",
              status.quorate);
    if (const auto& shadow = status.shadow) {
        out.gauge("cfsgate_shadow_recording", "Whether the shadow is following pmxcfs.",
                  !shadow->failure);
        out.counter("cfsgate_shadow_changes_total",
                    "Changes of pmxcfs that the shadow has compared.", shadow->changes);
        out.counter("cfsgate_shadow_differences_total",
                    "Changes with another result in cfsgate than in pmxcfs.", shadow->differences);
        out.counter("cfsgate_shadow_gaps_total", "Times that the shadow has missed changes.",
                    shadow->gaps);
    }
    if (const auto& audit = status.audit_log) {
        out.counter("cfsgate_audit_entries_total", "Entries sent to the audit log.",
                    audit->entries);
        out.counter("cfsgate_audit_dropped_total", "Changes that the audit log has missed.",
                    audit->dropped);
    }
    out.counter("cfsgate_internal_errors_total", "Internal errors that the daemon recovered from.",
                status.internal_errors);
}

void add_store(const responses::Status& status, MetricsWriter& out) {
    const responses::Tree& tree = status.tree;
    out.gauge("cfsgate_tree_version", "Current version of the cluster file system.", tree.version);
    out.gauge("cfsgate_tree_entries", "Number of files and directories.", tree.entries);
    out.gauge("cfsgate_tree_entries_limit", "Maximum number of files and directories.",
              tree.entries_max);
    out.gauge("cfsgate_tree_bytes", "Total size of all files.", tree.bytes);
    out.gauge("cfsgate_tree_bytes_limit", "Maximum total size of all files.", tree.bytes_max);

    const responses::Store& store = status.store;
    out.gauge("cfsgate_store_failed", "Whether the store has failed and rejects all writes.",
              store.failure.has_value());
    out.gauge("cfsgate_store_trouble", "Whether the last write to the store failed.",
              store.trouble.has_value());
    out.counter("cfsgate_journal_records_total", "Records appended to the journal.",
                store.journal.appended.value());
    out.counter("cfsgate_journal_synced_records_total",
                "Journal records flushed to stable storage.", store.journal.synced.value());
    out.counter("cfsgate_journal_bytes_total", "Bytes written to the journal since startup.",
                store.journal.bytes);
    out.gauge("cfsgate_journal_segments", "Number of journal segment files.",
              store.journal.segments);
    if (store.oldest_reader) {
        out.gauge("cfsgate_oldest_reader_seconds", "Age of the oldest open LMDB read transaction.",
                  in_seconds(store.oldest_reader->age_ms));
    }
    out.gauge("cfsgate_config_db_failed", "Whether the last update of config.db failed.",
              status.config_db && status.config_db->failure);
    out.gauge("cfsgate_notices", "Unacknowledged notices.", status.notices.size());
    if (status.backup) {
        out.gauge("cfsgate_backup_time_seconds",
                  "Time of the last successful scheduled backup, in seconds since the Unix epoch.",
                  status.backup->time);
    }
}

void add_changes(const responses::Status& status, MetricsWriter& out) {
    const replication::SequencerStatus& sequencer = status.sequencer;
    out.counter("cfsgate_changes_submitted_total", "Changes submitted by clients.",
                sequencer.submitted);
    out.counter("cfsgate_changes_completed_total", "Changes completed, successfully or not.",
                sequencer.completed);
    out.counter("cfsgate_commits_total", "Batches of changes committed to the store.",
                sequencer.batches);
    out.gauge("cfsgate_oldest_change_waiting_seconds", "Age of the oldest pending change.",
              in_seconds(sequencer.oldest_waiting_ms));
    out.counter("cfsgate_changes_timed_out_total", "Changes that timed out.",
                status.files.timed_out);
}

void add_frontends(const responses::Status& status, MetricsWriter& out) {
    out.gauge("cfsgate_open_files", "Number of open files.", status.files.open);
    out.gauge("cfsgate_locks_held", "Number of file locks held.", status.locks.held);
    out.gauge("cfsgate_locks_waiting", "Number of blocked file lock requests.",
              status.locks.waiting);
    if (status.probe) {
        out.gauge("cfsgate_mount_answers",
                  "Whether the mount responded to the last watchdog probe.", status.probe->ok);
    }
    out.counter("cfsgate_fuse_requests_total", "FUSE requests received.", status.mount.requests);
    if (status.nfs.on) {
        out.counter("cfsgate_nfs_requests_total", "NFS requests received.", status.nfs.requests);
        out.gauge("cfsgate_nfs_connections", "Open NFS connections.",
                  status.nfs.connections.value());
    }
    if (status.p9.on) {
        out.counter("cfsgate_9p_requests_total", "9P requests received.", status.p9.requests);
        out.gauge("cfsgate_9p_connections", "Open 9P connections.", status.p9.connections.value());
    }
    if (status.ipc) {
        out.counter("cfsgate_ipc_requests_total", "IPC requests received from Proxmox VE services.",
                    status.ipc->requests);
        out.gauge("cfsgate_ipc_connections", "Open IPC connections.", status.ipc->open);
    }
    out.counter("cfsgate_control_requests_total", "Control socket requests received.",
                status.control.requests);
}

void add_replication(const responses::Cluster& cluster, MetricsWriter& out) {
    if (cluster.votes) {
        out.gauge("cfsgate_votes", "Total votes in the current corosync membership.",
                  cluster.votes->total);
        out.gauge("cfsgate_votes_expected", "Expected votes of all nodes and the QDevice.",
                  cluster.votes->expected);
        out.gauge("cfsgate_votes_needed", "Votes required for quorum.", cluster.votes->needed);
    }
    if (cluster.nodes_that_may_fail) {
        out.gauge("cfsgate_nodes_that_may_fail",
                  "Worst-case number of further node failures tolerated without losing quorum.",
                  *cluster.nodes_that_may_fail);
    }
    if (cluster.has_qdevice()) {
        out.gauge("cfsgate_quorum_device_alive", "Whether the QDevice votes for this node.",
                  cluster.has_qdevice_vote());
    }
    if (cluster.corosync_conf) {
        out.gauge("cfsgate_corosync_conf_applied",
                  "Whether corosync has loaded the current corosync.conf.",
                  !cluster.reload_rejected &&
                      cluster.config_version >= cluster.corosync_conf->config_version);
    }
    out.gauge("cfsgate_group_synced", "Whether this node is in sync with the cluster.",
              cluster.is_in_sync());
    out.gauge("cfsgate_unmerged_forks", "Sets of changes in the cluster that await cfsgate merge.",
              cluster.forks.size());
    out.gauge("cfsgate_majority_durable",
              "Whether configuration changes are acknowledged by a majority.",
              cluster.ack_limit == replication::AckLimit::None);
    out.counter("cfsgate_group_leaves_total", "Number of times this node has left the CPG group.",
                cluster.configuration.leaves);
    out.gauge("cfsgate_changes_in_flight", "Changes sent by this node and not yet delivered.",
              cluster.in_flight);
    out.gauge("cfsgate_changes_held", "Changes queued on this node and not yet sent.",
              cluster.held);
    out.gauge("cfsgate_apply_waiting", "Changes delivered to this node and not yet applied.",
              cluster.apply_waiting);
    out.gauge("cfsgate_apply_lag_seconds",
              "Age of the oldest change delivered and not yet applied.",
              in_seconds(cluster.apply_lag_ms));
    if (const auto& last = cluster.last_verification) {
        out.gauge("cfsgate_verification_equal",
                  "Whether the checksums of all nodes matched in the last verification.",
                  last->equal);
        out.gauge("cfsgate_verification_time_seconds",
                  "Time of the last verification, in seconds since the Unix epoch.", last->at);
    }
}

void add_refusals(const responses::Status& status, MetricsWriter& out) {
    out.family("cfsgate_refused_total", Type::Counter, "Rejected input, by front end and reason.");
    const auto add = [&](const char* door, const char* reason, std::uint64_t count) {
        out.sample({{"door", door}, {"reason", reason}}, count);
    };
    if (status.nfs.on) {
        add("nfs", "connection", status.nfs.refused);
        add("nfs", "malformed", status.nfs.malformed);
        add("nfs", "arguments", status.nfs.bad_arguments);
        add("nfs", "identity", status.nfs.beyond_proof);
    }
    if (status.p9.on) {
        add("9p", "connection", status.p9.refused);
        add("9p", "malformed", status.p9.malformed);
        add("9p", "identity", status.p9.beyond_proof);
    }
    if (status.ipc) {
        add("ipc", "connection", status.ipc->refused);
        add("ipc", "malformed", status.ipc->broken);
    }
    add("control", "connection", status.control.refused);
    add("control", "malformed", status.control.bad_requests);
}

void add_durations(const responses::Status& status, MetricsWriter& out) {
    if (const auto& flushes = status.store.journal.flushes) {
        out.family("cfsgate_flush_duration_seconds", Type::Histogram,
                   "Latency of journal flushes.");
        out.histogram({}, *flushes);
    }
    out.family("cfsgate_change_duration_seconds", Type::Histogram,
               "Latency of successful changes.");
    for (const responses::OperationCounts& kind : status.operations) {
        out.histogram({{"operation", kind.name}}, kind.done);
    }
    out.family("cfsgate_changes_failed_total", Type::Counter,
               "Changes that were rejected or failed.");
    for (const responses::OperationCounts& kind : status.operations) {
        out.sample({{"operation", kind.name}}, kind.failed);
    }
}

void add_nodes(const responses::Cluster& cluster, MetricsWriter& out) {
    out.family("cfsgate_node_online", Type::Gauge,
               "Whether the node's daemon is a member of the CPG group.");
    for (const responses::Node& node : cluster.nodes) {
        out.sample({{"node", node.name}}, node.online);
    }
    if (!cluster.links) return;
    const auto add_links = [&](auto value_of) {
        for (const responses::Link& link : *cluster.links) {
            const responses::Node* const node = cluster.find_node(link.node);
            out.sample({{"node", node != nullptr ? node->name : std::to_string(link.node)},
                        {"link", std::to_string(link.link)}},
                       value_of(link));
        }
    };
    out.family("cfsgate_link_up", Type::Gauge, "Whether the corosync link to the node is up.");
    add_links([](const responses::Link& link) { return link.connected; });
    out.family("cfsgate_link_flaps_total", Type::Counter,
               "Times that the corosync link to the node went down.");
    add_links([](const responses::Link& link) { return link.flaps.total; });
    if (!cluster.ring) return;
    out.counter("cfsgate_corosync_retransmits_total", "Messages that corosync has retransmitted.",
                cluster.ring->retransmits.total);
    out.counter("cfsgate_corosync_lost_tokens_total", "Times that corosync has lost the token.",
                cluster.ring->lost_tokens.total);
}

void add_certificates(const responses::Status& status, MetricsWriter& out) {
    if (!status.certificates || status.certificates->empty()) return;
    out.family("cfsgate_certificate_end_seconds", Type::Gauge,
               "Expiry time of the certificate, in seconds since the Unix epoch.");
    for (const responses::Certificate& certificate : *status.certificates) {
        out.sample({{"path", certificate.path}}, certificate.end);
    }
}

void add_findings(const responses::Status& status, MetricsWriter& out) {
    std::map<Labels, unsigned> counts;
    for (const responses::Finding& finding : status.findings) {
        if (finding.reporter != status.node) continue;
        ++counts[{{"id", finding.id},
                  {"severity", std::string(identifier(finding.severity))},
                  {"node", finding.node}}];
    }
    out.family("cfsgate_finding", Type::Gauge,
               "Findings of this node, by ID, severity and the node concerned.");
    for (const auto& [labels, count] : counts) out.sample(labels, count);
}

}  // namespace

std::string metrics_text(const responses::Status& status) {
    MetricsWriter out;
    add_daemon(status, out);
    add_store(status, out);
    add_changes(status, out);
    add_frontends(status, out);
    if (status.cluster) add_replication(*status.cluster, out);
    add_refusals(status, out);
    add_durations(status, out);
    if (status.cluster) add_nodes(*status.cluster, out);
    add_certificates(status, out);
    add_findings(status, out);
    return out.take();
}

}  // namespace cfsgate::gateway::daemon
