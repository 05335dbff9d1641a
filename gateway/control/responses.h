// SPDX-License-Identifier: Apache-2.0
// The status response of the control socket, shared by the daemon and its clients.
//
// Each struct lists its JSON keys once, in fields(). Times are seconds since 1970. An empty optional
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

#include "gateway/control/responses_audit.h"
#include "gateway/control/responses_changes.h"
#include "gateway/control/responses_cluster.h"
#include "gateway/control/responses_frontends.h"
#include "gateway/control/responses_health.h"
#include "gateway/control/responses_history.h"
#include "gateway/control/responses_shadow.h"
#include "gateway/control/responses_store.h"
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

    static void fields(auto& self, auto&& field) {
        field("node", self.node);
        field("count", self.count);
    }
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
    Sequencer sequencer;
    std::optional<Cluster> cluster;  ///< empty in local mode
    std::optional<std::uint16_t> invite_port;
    Files files;
    std::vector<OperationCounts> operations;
    std::optional<std::vector<Certificate>> certificates;
    Locks locks;
    std::optional<Probe> probe;
    ControlSocket control;
    /// This node's, then those that other nodes have published; see gateway/health/findings.h.
    std::vector<Finding> findings;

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

    static void fields(auto& self, auto&& field) {
        field("version", self.version);
        field("mode", self.mode);
        field("node", self.node);
        field("pid", self.pid);
        field("service", self.service);
        field("is_installed", self.is_installed);
        field("started", self.started);
        field("time", self.time);
        field("quorate", self.quorate);
        field("internal_errors", self.internal_errors);
        field("tree", self.tree);
        field("own_guests", self.own_guests);
        field("has_corosync_conf", self.has_corosync_conf);
        field("unowned_guests", self.unowned_guests);
        field("store", self.store);
        field("config_db", self.config_db);
        field("notices", self.notices);
        field("backup", self.backup);
        field("guard", self.mass_removal);
        field("restore", self.restore);
        field("history", self.history);
        field("trial", self.trial);
        field("other_trials", self.other_trials);
        field("shadow", self.shadow);
        field("audit_log", self.audit_log);
        field("mount", self.mount);
        field("nfs", self.nfs);
        field("9p", self.p9);
        field("ipc", self.ipc);
        field("metrics", self.metric_files);
        field("sequencer", self.sequencer);
        field(kCluster, self.cluster);
        field("invite_port", self.invite_port);
        field("files", self.files);
        field("operations", self.operations);
        field("certificates", self.certificates);
        field("locks", self.locks);
        field("probe", self.probe);
        field("control", self.control);
        field(kFindings, self.findings);
    }
};

/// Also writes the text fields that released clients depend on.
nlohmann::json encode(const Status& status);
nlohmann::json encode(const std::vector<Finding>& findings);
nlohmann::json encode(const NodeHealth& health);
nlohmann::json encode(const Trial& trial);
nlohmann::json encode(const Shadow& shadow);
nlohmann::json encode(const Position& position);
nlohmann::json encode(const Restored& restored);
nlohmann::json encode(const Merged& merged);

/// Reads the response of a daemon of any version, and never fails. A key that is missing or
/// malformed leaves its member at the default, which never claims quorum, sync or a vote. Unknown
/// keys are ignored, and an unknown identifier reads as Unknown.
Status decode_status(const nlohmann::json& response);
NodeHealth decode_node_health(const nlohmann::json& value);
Restored decode_restored(const nlohmann::json& response);
Merged decode_merged(const nlohmann::json& response);
Trial decode_trial(const nlohmann::json& response);

}  // namespace cfsgate::responses
