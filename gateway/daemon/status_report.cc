// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/status_report.h"

#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <system_error>

#include "gateway/control/responses.h"
#include "gateway/daemon/certificate_times.h"
#include "gateway/file_system/lock_table.h"
#include "store/base/contain.h"
#include "store/base/last_backup.h"
#include "store/model/digest.h"

namespace cfsgate::gateway::daemon {
namespace {

double now_in_seconds() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration<double>(now).count();
}

/// False once an upgrade has put another program in its place.
bool is_own_program_installed() {
    std::error_code error;
    const std::string file = std::filesystem::read_symlink("/proc/self/exe", error);
    return !file.ends_with(" (deleted)");
}

std::optional<std::string> unless_empty(const std::string& text) {
    if (text.empty()) return {};
    return text;
}

responses::Mount mount_part(const StatusSources& sources) {
    const fuse::MountCounters counters = sources.mount.counters();
    return {.point = sources.options.mount_point,
            .fuse_connection = sources.mount.connection(),
            .requests = counters.requests,
            .interrupted = counters.interrupted,
            .notifications = counters.notifications,
            .held_truncations = counters.held_truncations};
}

/// Fills the members that the NFS and 9P servers have in common.
template <class Server>
void describe_running(const Server& server, responses::NetworkServer& part) {
    part.on = true;
    for (const SocketAddress& address : server.addresses()) {
        part.addresses.push_back(address.to_string());
    }
    const auto& counters = server.counters();
    part.connections = counters.connections;
    part.accepted = counters.accepted;
    part.refused = counters.refused;
    part.dropped = counters.dropped;
    part.requests = counters.requests;
    part.malformed = counters.malformed;
    part.beyond_proof = counters.beyond_proof;
}

responses::NfsServer nfs_part(const StatusSources& sources) {
    responses::NfsServer part;
    part.enabled = sources.options.nfs.on;
    const nfs::Server* const server = sources.nfs.server();
    if (server == nullptr) {
        part.error = sources.nfs.why_off();
        return part;
    }
    describe_running(*server, part);
    const nfs::ServerCounters& counters = server->counters();
    part.bad_arguments = counters.bad_arguments;
    part.repeats_replayed = counters.repeats_replayed;
    part.repeats_dropped = counters.repeats_dropped;
    part.late = counters.late;
    return part;
}

responses::P9Server p9_part(const StatusSources& sources) {
    responses::P9Server part;
    part.enabled = sources.options.p9.on;
    part.error = sources.p9.start_error();
    if (const p9::Server* const server = sources.p9.server()) {
        describe_running(*server, part);
        part.socket = sources.options.p9.socket;
    }
    return part;
}

std::optional<responses::IpcServer> ipc_part(const StatusSources& sources) {
    if (sources.ipc == nullptr) return {};
    const ipc::Server& server = sources.ipc->server();
    const ipc::ServerCounters& counters = server.counters();
    return responses::IpcServer{.service = sources.ipc->name(),
                                .open = server.open_connections(),
                                .connections = counters.connections,
                                .refused = counters.refused,
                                .requests = counters.requests,
                                .broken = counters.broken,
                                .unread = counters.unread};
}

Result<responses::Tree> tree_part(const StatusSources& sources, bool with_checksum) {
    const auto view = CFSGATE_TRY(sources.store.read());
    const store::Usage usage = view->usage();
    responses::Tree tree{.version = view->head().version.value(),
                         .entries = usage.entries,
                         .entries_max = sources.options.entries_max,
                         .bytes = usage.content_bytes,
                         .bytes_max = sources.options.tree_bytes_max,
                         .checksum = {}};
    if (with_checksum) tree.checksum = to_hex(CFSGATE_TRY(sources.store.tree_checksum()));
    return tree;
}

std::optional<responses::OldestReader> reader_part(const StatusSources& sources) {
    const auto reader = sources.store.oldest_reader();
    if (!reader) return {};
    return responses::OldestReader{.age_ms = reader->age.count(), .purpose = reader->purpose};
}

responses::Histogram histogram_part(const Durations& durations) {
    return {.counts = {durations.counts.begin(), durations.counts.end()},
            .seconds = durations.seconds};
}

responses::Store store_part(const StatusSources& sources) {
    const store::JournalStatus journal = sources.store.journal_status();
    const bool durable = sources.options.durability == store::Durability::Durable;
    return {.directory = sources.options.state_directory,
            .durability = durable ? responses::Durability::Durable : responses::Durability::Relaxed,
            .start = std::string(to_string(sources.store.start_kind())),
            .failure = sources.store.failure(),
            .trouble = sources.store.trouble(),
            .oldest_reader = reader_part(sources),
            .journal = {.appended = journal.appended.value(),
                        .synced = journal.synced.value(),
                        .in_tree = journal.in_tree.value(),
                        .segments = journal.segments,
                        .bytes = journal.bytes,
                        .flushes = histogram_part(journal.flushes)}};
}

/// Empty if the file does not exist.
std::optional<std::int64_t> modification_time(const std::string& file) {
    struct stat info {};
    if (::stat(file.c_str(), &info) != 0) return {};
    return info.st_mtime;
}

/// None where no timer has ever made one.
std::optional<responses::Backup> backup_part(const StatusSources& sources) {
    const auto time = modification_time(sources.options.state_directory + "/" + kLastBackupFile);
    if (!time) return {};
    return responses::Backup{.time = *time};
}

std::optional<responses::MassRemoval> mass_removal_part(const StatusSources& sources) {
    const auto burst = sources.store.past().last_removal_burst();
    if (!burst) return {};
    return responses::MassRemoval{.time = burst->time,
                                  .removed = burst->removed,
                                  .path = burst->path,
                                  .snapshot = unless_empty(burst->snapshot)};
}

std::optional<responses::MetricFiles> metric_files_part(const StatusSources& sources) {
    if (sources.metric_files == nullptr) return {};
    return responses::MetricFiles{.written = sources.metric_files->written(),
                                  .failed = sources.metric_files->failed()};
}

responses::Sequencer sequencer_part(const StatusSources& sources) {
    const replication::SequencerStatus status = sources.sequencer.status();
    return {.submitted = status.submitted,
            .completed = status.completed,
            .batches = status.batches,
            .flushes = status.flushes,
            .oldest_waiting_ms = status.oldest_waiting_ms};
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

std::optional<std::vector<responses::Link>> links_part(const StatusSources& sources) {
    const auto links = sources.links != nullptr ? sources.links->links() : std::nullopt;
    if (!links) return {};
    std::vector<responses::Link> part;
    for (const replication::LinkState& link : *links) {
        part.push_back({.node = link.node.value(), .link = link.link, .connected = link.connected});
    }
    return part;
}

/// Until somebody deletes it, and with it says that all has been seen.
bool has_file(const StatusSources& sources, const std::string& name) {
    return ::access((sources.options.state_directory + "/" + name).c_str(), F_OK) == 0;
}

std::optional<responses::LostTree> lost_tree_part(const StatusSources& sources,
                                                  const replication::LostTree& lost) {
    if (!has_file(sources, lost.snapshot)) return {};
    return responses::LostTree{.at = lost.at,
                               .winner = lost.winner.value(),
                               .entries = lost.entries,
                               .snapshot = lost.snapshot};
}

std::optional<responses::ForcedQuorum> forced_quorum_part(const StatusSources& sources) {
    if (sources.forced_quorum == nullptr) return {};
    const auto period = sources.forced_quorum->last();
    if (!period) return {};
    responses::ForcedQuorum part{
        .since = period->since, .until = period->until, .ended = {}, .snapshot = period->snapshot};
    if (period->ended != 0) part.ended = period->ended;
    return part;
}

std::optional<responses::Cluster> cluster_part(const StatusSources& sources) {
    if (sources.cluster == nullptr) return {};
    const replication::ClusterStatus cluster = sources.cluster->cluster_status();
    responses::Cluster part;
    part.name = cluster.name;
    part.config_version = cluster.config_version;
    part.node_id = cluster.self.value();
    for (const auto& node : cluster.nodes) part.nodes.push_back(node_part(node));
    part.quorate = cluster.quorate;
    part.quorate_since = cluster.quorate_since;
    part.why_not_quorate = unless_empty(cluster.why_not_quorate);
    if (cluster.votes) {
        part.votes = votes_part(*cluster.votes, replication::configured_votes(cluster).all);
    }
    part.nodes_that_may_fail = replication::nodes_that_may_fail(cluster);
    part.links = links_part(sources);
    part.configuration = group_part(cluster.configuration);
    part.values = group_part(cluster.values);
    part.awaiting_rotation = cluster.awaiting_rotation;
    part.rotations = cluster.rotations;
    if (cluster.last_leader) part.last_leader = cluster.last_leader->value();
    if (const auto& last = cluster.last_verification) {
        part.last_verification = {.number = last->number, .equal = last->equal, .at = last->at};
    }
    part.in_flight = cluster.in_flight;
    part.held = cluster.held;
    part.apply_waiting = cluster.apply_waiting;
    part.apply_lag_ms = cluster.apply_lag_ms;
    if (cluster.lost_tree) part.lost_tree = lost_tree_part(sources, *cluster.lost_tree);
    part.forced_quorum = forced_quorum_part(sources);
    return part;
}

responses::Files files_part(const FileSystemCounters& counters) {
    return {.open = counters.open_files,
            .pinned = counters.pinned_files,
            .pinned_bytes = counters.pinned_bytes,
            .timed_out = counters.timed_out,
            .ignored_chmods = counters.ignored_chmods};
}

std::vector<responses::OperationCounts> operations_part(const FileSystemCounters& counters) {
    std::vector<responses::OperationCounts> operations;
    for (const OperationCount& count : counters.operations) {
        operations.push_back({.name = std::string(count.name),
                              .done = histogram_part(count.done),
                              .failed = count.failed});
    }
    return operations;
}

std::optional<std::vector<responses::Certificate>> certificates_part(const StatusSources& sources) {
    const auto view = sources.store.read();
    if (!view) return {};
    std::vector<responses::Certificate> certificates;
    for (const CertificateTime& one : read_certificate_times(**view, sources.node_name)) {
        certificates.push_back({.path = one.path, .end = one.end});
    }
    return certificates;
}

responses::Locks locks_part(const StatusSources& sources) {
    const LockTable::Totals totals = sources.files.locks().totals();
    return {.held = totals.locks, .waiting = totals.waiting};
}

std::optional<responses::Probe> probe_part(const StatusSources& sources) {
    const auto last = sources.watchdog != nullptr ? sources.watchdog->last() : std::nullopt;
    if (!last) return {};
    const auto age = std::chrono::steady_clock::now() - last->at;
    return responses::Probe{
        .ok = last->ok,
        .seconds_ago = std::chrono::duration_cast<std::chrono::seconds>(age).count()};
}

}  // namespace

Result<nlohmann::json> make_status(const StatusSources& sources, const ControlCounters& control,
                                   bool with_checksum) {
    responses::Status status;
    status.version = CFSGATE_VERSION;
    status.mode =
        sources.cluster == nullptr ? responses::DaemonMode::Local : responses::DaemonMode::Cluster;
    status.node = sources.node_name;
    status.pid = ::getpid();
    status.is_installed = is_own_program_installed();
    status.started = sources.start_time;
    status.time = now_in_seconds();
    status.quorate = sources.sequencer.quorate();
    status.internal_errors = contained_exceptions();
    status.tree = CFSGATE_TRY(tree_part(sources, with_checksum));
    status.store = store_part(sources);
    sources.database.report(status);
    status.backup = backup_part(sources);
    status.mass_removal = mass_removal_part(sources);
    status.mount = mount_part(sources);
    status.nfs = nfs_part(sources);
    status.p9 = p9_part(sources);
    status.ipc = ipc_part(sources);
    status.metric_files = metric_files_part(sources);
    status.sequencer = sequencer_part(sources);
    status.cluster = cluster_part(sources);
    status.invite_port = sources.options.invite_port;
    const FileSystemCounters counters = sources.files.counters();
    status.files = files_part(counters);
    status.operations = operations_part(counters);
    status.certificates = certificates_part(sources);
    status.locks = locks_part(sources);
    status.probe = probe_part(sources);
    status.control = {.connections = control.connections,
                      .refused = control.refused,
                      .requests = control.requests,
                      .bad_requests = control.bad_requests};
    return responses::encode(status);
}

}  // namespace cfsgate::gateway::daemon
