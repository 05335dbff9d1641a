// SPDX-License-Identifier: Apache-2.0
// The status response of the control socket, shared by the daemon and its clients.
//
// Each struct lists its JSON keys in CFSGATE_FIELDS. Times are seconds since 1970. An empty optional
// is sent as null. Decide on enums, booleans and numbers only: a member marked "for display" can be
// reworded in any version.
//
// An enum starts with Unknown, has consecutive values, and has an identifier() function that gives
// the JSON value of each. Identifiers never change.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/api/codec.h"
#include "gateway/api/responses_audit.h"
#include "gateway/api/responses_changes.h"
#include "gateway/api/responses_cluster.h"
#include "gateway/api/responses_frontends.h"
#include "gateway/api/responses_health.h"
#include "gateway/api/responses_history.h"
#include "gateway/api/responses_legacy.h"
#include "gateway/api/responses_shadow.h"
#include "gateway/api/responses_store.h"
#include "store/base/fields.h"
#include "store/base/json.h"

namespace cfsgate::responses {

enum class DaemonMode : std::uint8_t { Unknown, Local, Cluster, Shadow };

constexpr std::string_view identifier(DaemonMode mode) {
    switch (mode) {
        case DaemonMode::Unknown: return "unknown";
        case DaemonMode::Local: return "local";
        case DaemonMode::Cluster: return "cluster";
        case DaemonMode::Shadow: return "shadow";
    }
    return {};
}

/// Guests stored under a name that is neither this host's nor a member's.
struct UnownedGuests {
    std::string node;
    std::uint64_t count = 0;

    CFSGATE_FIELDS(node, count);
};

struct Status {
    // For code that adds to a response, or prints a part of it unchanged.
    static constexpr const char* kCluster = "cluster";
    static constexpr const char* kFindings = "findings";

    std::string version;
    DaemonMode mode = DaemonMode::Unknown;
    std::string node;
    std::int64_t pid = 0;
    std::optional<std::string> service;  ///< the systemd unit that runs the daemon
    bool is_installed = true;  ///< false if an upgrade has replaced the running program's file
    bool quorate = false;      ///< always true in local mode
    std::int64_t started = 0;
    std::optional<double> time;
    std::uint64_t internal_errors = 0;
    std::optional<std::int64_t> free_descriptors;  ///< how many more files the daemon can open
    Tree tree;
    std::uint64_t own_guests = 0;
    bool has_corosync_conf = false;  ///< in the tree, so the node belongs to a cluster
    std::vector<UnownedGuests> unowned_guests;
    Store store;
    std::optional<ConfigDb> config_db;
    std::vector<Notice> notices;
    std::optional<Backup> backup;
    std::optional<MassRemoval> mass_removal;
    std::optional<Restore> restore;
    std::optional<History> history;
    std::optional<Trial> trial;       ///< this node's, while it is pending
    std::vector<Trial> other_trials;  ///< pending on other nodes, or rolled back within a day
    std::optional<Shadow> shadow;
    std::optional<AuditLog> audit_log;  ///< empty if it is off
    Mount mount;
    NfsServer nfs;
    P9Server p9;
    std::optional<IpcServer> ipc;
    std::optional<MetricFiles> metric_files;
    replication::SequencerStatus sequencer;
    std::optional<Cluster> cluster;  ///< empty in local mode
    std::optional<std::uint16_t> invite_port;
    Files files;
    std::vector<OperationCounts> operations;
    std::optional<std::vector<Certificate>> certificates;
    Locks locks;
    std::optional<Probe> probe;
    /// Seconds since the last probes, or since the start. Only if a timer should run them.
    std::optional<std::int64_t> probes_age;
    ControlSocket control;
    /// This node's, then those that other nodes have published; see gateway/health/findings.h.
    std::vector<Finding> findings;
    std::vector<std::string> mail_senders;  ///< the online members that mail their problems

    /// Not sent. The keys that decode_status() ignored because of their type, as "tree.version".
    std::vector<std::string> malformed_fields;

    /// The cluster's nodes; empty in local mode.
    std::span<const Node> nodes() const {
        return cluster ? std::span(cluster->nodes) : std::span<const Node>();
    }

    /// Empty in local mode, and if no QDevice is registered.
    std::optional<QDeviceFlags> qdevice() const {
        return cluster ? cluster->qdevice() : std::nullopt;
    }

    CFSGATE_FIELDS(version, mode, node, pid, service, is_installed, started, time, quorate,
                   internal_errors, tree, own_guests, has_corosync_conf, unowned_guests, store,
                   config_db, notices, backup, as(mass_removal, "guard"), restore, history, trial,
                   other_trials, shadow, audit_log, mount, nfs, as(p9, "9p"), ipc,
                   as(metric_files, "metrics"), sequencer, as(cluster, kCluster), invite_port,
                   files, operations, certificates, locks, probe, probes_age, control,
                   free_descriptors, mail_senders, as(findings, kFindings));
};

/// Also writes the text fields that released clients depend on.
template <class Response>
nlohmann::json encode(const Response& response) {
    return codec::encode(response);
}
/// Slow to compile, so responses.cc instantiates it once.
extern template nlohmann::json encode(const Status&);

/// Reads the response of a daemon of any version, and never fails. A key that is missing or
/// malformed leaves its member at the default, which never claims quorum, sync or a vote. Unknown
/// keys are ignored, and an unknown identifier reads as Unknown.
template <class Response>
Response decode(const nlohmann::json& object) {
    Response response;
    std::vector<std::string> malformed;
    Response::fields(response, codec::FieldReader(object, "", malformed));
    return response;
}

/// The same, and sets `malformed_fields`.
Status decode_status(const nlohmann::json& response);

}  // namespace cfsgate::responses
