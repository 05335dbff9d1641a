// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/metrics_text.h"

#include <array>
#include <cstdio>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "gateway/control/responses.h"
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
    void histogram(Labels labels, const responses::Histogram& durations) {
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
    out.family("cfsgate_info", Type::Gauge, "Always 1; the labels say who answers.");
    out.sample({{"version", status.version},
                {"node", status.node},
                {"mode", std::string(identifier(status.mode))}},
               1);
    if (status.time) {
        out.gauge("cfsgate_time_seconds", "The clock of this node, since 1970.", *status.time);
    }
    out.gauge("cfsgate_start_time_seconds", "When the daemon started, since 1970.", status.started);
    out.gauge("cfsgate_quorate", "Whether this node may change the tree.", status.quorate);
    out.counter("cfsgate_internal_errors_total", "Exceptions that were contained.",
                status.internal_errors);
}

void add_store(const responses::Status& status, MetricsWriter& out) {
    const responses::Tree& tree = status.tree;
    out.gauge("cfsgate_tree_version", "Version of the tree.", tree.version);
    out.gauge("cfsgate_tree_entries", "Files and directories in the tree.", tree.entries);
    out.gauge("cfsgate_tree_entries_limit", "Most files and directories allowed.",
              tree.entries_max);
    out.gauge("cfsgate_tree_bytes", "Size of all files.", tree.bytes);
    out.gauge("cfsgate_tree_bytes_limit", "Greatest size of all files allowed.", tree.bytes_max);

    const responses::Store& store = status.store;
    out.gauge("cfsgate_store_failed", "Whether the store refuses all changes.",
              store.failure.has_value());
    out.gauge("cfsgate_store_trouble", "Whether the last change could not be stored.",
              store.trouble.has_value());
    out.counter("cfsgate_journal_records_total", "Changes written to the journal.",
                store.journal.appended);
    out.counter("cfsgate_journal_synced_records_total", "Changes known to be on stable storage.",
                store.journal.synced);
    out.counter("cfsgate_journal_bytes_total", "Bytes written to the journal since the start.",
                store.journal.bytes);
    out.gauge("cfsgate_journal_segments", "Files of the journal.", store.journal.segments);
    if (store.oldest_reader) {
        out.gauge("cfsgate_oldest_reader_seconds",
                  "Age of the reader for which old pages are kept.",
                  in_seconds(store.oldest_reader->age_ms));
    }
    out.gauge("cfsgate_config_db_failed", "Whether the copy in config.db is out of date.",
              status.config_db && status.config_db->failure);
    if (status.backup) {
        out.gauge("cfsgate_backup_time_seconds",
                  "When the timer last brought a backup to its place, since 1970.",
                  status.backup->time);
    }
}

void add_changes(const responses::Status& status, MetricsWriter& out) {
    const responses::Sequencer& sequencer = status.sequencer;
    out.counter("cfsgate_changes_submitted_total", "Changes that callers asked for.",
                sequencer.submitted);
    out.counter("cfsgate_changes_completed_total", "Changes that were answered.",
                sequencer.completed);
    out.counter("cfsgate_commits_total", "Batches of changes that were stored.", sequencer.batches);
    out.gauge("cfsgate_oldest_change_waiting_seconds", "How long the oldest change has waited.",
              in_seconds(sequencer.oldest_waiting_ms));
    out.counter("cfsgate_changes_timed_out_total",
                "Changes that were not done before their deadline.", status.files.timed_out);
}

void add_frontends(const responses::Status& status, MetricsWriter& out) {
    out.gauge("cfsgate_open_files", "Files that are open.", status.files.open);
    out.gauge("cfsgate_locks_held", "Locks of files that are held.", status.locks.held);
    out.gauge("cfsgate_locks_waiting", "Callers that wait for the lock of a file.",
              status.locks.waiting);
    if (status.probe) {
        out.gauge("cfsgate_mount_answers",
                  "Whether the mount answered the last question of the watchdog.",
                  status.probe->ok);
    }
    out.counter("cfsgate_fuse_requests_total", "Requests of the kernel.", status.mount.requests);
    if (status.nfs.on) {
        out.counter("cfsgate_nfs_requests_total", "Requests by NFS.", status.nfs.requests);
        out.gauge("cfsgate_nfs_connections", "Clients connected by NFS.", status.nfs.connections);
    }
    if (status.p9.on) {
        out.counter("cfsgate_9p_requests_total", "Requests by 9P.", status.p9.requests);
        out.gauge("cfsgate_9p_connections", "Clients connected by 9P.", status.p9.connections);
    }
    if (status.ipc) {
        out.counter("cfsgate_ipc_requests_total", "Requests of the management stack.",
                    status.ipc->requests);
        out.gauge("cfsgate_ipc_connections", "Programs connected by IPC.", status.ipc->open);
    }
    out.counter("cfsgate_control_requests_total", "Requests of the command cfsgate.",
                status.control.requests);
}

void add_replication(const responses::Cluster& cluster, MetricsWriter& out) {
    if (cluster.votes) {
        out.gauge("cfsgate_votes", "Votes in the ring.", cluster.votes->total);
        out.gauge("cfsgate_votes_expected", "Votes of all nodes and the quorum device.",
                  cluster.votes->expected);
        out.gauge("cfsgate_votes_needed", "Votes needed for quorum.", cluster.votes->needed);
    }
    if (cluster.nodes_that_may_fail) {
        out.gauge("cfsgate_nodes_that_may_fail",
                  "How many more nodes may fail, whichever they are, before quorum is lost.",
                  *cluster.nodes_that_may_fail);
    }
    if (cluster.qdevice()) {
        out.gauge("cfsgate_quorum_device_alive", "Whether the quorum device votes for this node.",
                  cluster.has_qdevice_vote());
    }
    out.gauge("cfsgate_group_synced", "Whether this node has the same tree as the group.",
              cluster.is_in_sync());
    out.counter("cfsgate_group_leaves_total", "How often this node left the group.",
                cluster.configuration.leaves);
    out.gauge("cfsgate_changes_in_flight", "This node's changes that are sent and not delivered.",
              cluster.in_flight);
    out.gauge("cfsgate_changes_held", "This node's changes that wait to be sent.", cluster.held);
    out.gauge("cfsgate_apply_waiting", "Ordered changes that are not applied here yet.",
              cluster.apply_waiting);
    out.gauge("cfsgate_apply_lag_seconds", "Age of the oldest of those.",
              in_seconds(cluster.apply_lag_ms));
    if (const auto& last = cluster.last_verification) {
        out.gauge("cfsgate_verification_equal",
                  "Whether all trees were equal when they were compared last.", last->equal);
        out.gauge("cfsgate_verification_time_seconds",
                  "When the trees were compared last, since 1970.", last->at);
    }
}

void add_refusals(const responses::Status& status, MetricsWriter& out) {
    out.family("cfsgate_refused_total", Type::Counter, "Input that was refused.");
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
                   "Time that the disk took to make changes durable.");
        out.histogram({}, *flushes);
    }
    out.family("cfsgate_change_duration_seconds", Type::Histogram,
               "Time until a caller had the answer to a change that was done.");
    for (const responses::OperationCounts& kind : status.operations) {
        out.histogram({{"operation", kind.name}}, kind.done);
    }
    out.family("cfsgate_changes_failed_total", Type::Counter,
               "Changes that callers asked for and that were refused or failed.");
    for (const responses::OperationCounts& kind : status.operations) {
        out.sample({{"operation", kind.name}}, kind.failed);
    }
}

void add_nodes(const responses::Cluster& cluster, MetricsWriter& out) {
    out.family("cfsgate_node_online", Type::Gauge, "Whether a node's daemon is in the group.");
    for (const responses::Node& node : cluster.nodes) {
        out.sample({{"node", node.name}}, node.online);
    }
    if (!cluster.links) return;
    out.family("cfsgate_link_up", Type::Gauge, "Whether corosync reaches a node by a link.");
    for (const responses::Link& link : *cluster.links) {
        const responses::Node* const node = cluster.find_node(link.node);
        out.sample({{"node", node != nullptr ? node->name : std::to_string(link.node)},
                    {"link", std::to_string(link.link)}},
                   link.connected);
    }
}

void add_certificates(const responses::Status& status, MetricsWriter& out) {
    if (!status.certificates || status.certificates->empty()) return;
    out.family("cfsgate_certificate_end_seconds", Type::Gauge,
               "When a certificate in the tree ends, since 1970.");
    for (const responses::Certificate& certificate : *status.certificates) {
        out.sample({{"path", certificate.path}}, certificate.end);
    }
}

}  // namespace

std::string metrics_text(const nlohmann::json& response) {
    const responses::Status status = responses::decode_status(response);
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
    return out.take();
}

}  // namespace cfsgate::gateway::daemon
