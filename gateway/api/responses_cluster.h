// SPDX-License-Identifier: Apache-2.0
// The `cluster` object of the status response. responses.h describes the conventions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replication/cluster_states.h"
#include "store/base/fields.h"
#include "store/model/conf_mismatch.h"

namespace cfsgate::responses {

using GroupState = replication::GroupState;
using QDeviceFlags = replication::QDeviceFlags;

struct Node {
    std::uint32_t id = 0;
    std::string name;
    std::uint32_t votes = 0;
    std::vector<std::string> addresses;  ///< one for each link, as configured
    bool online = false;                 ///< its daemon is a member of the values group
    std::optional<std::int64_t> offline_since;
    std::optional<std::string> ip;  ///< as announced by the node
    bool stays_out = false;         ///< it is online, but its state and the cluster's differ
    std::optional<std::string> version = {};  ///< of its daemon, if that is online and publishes it

    CFSGATE_FIELDS(id, name, votes, addresses, online, offline_since, ip, stays_out, version);
};

struct Link {
    std::uint32_t node = 0;
    std::uint32_t link = 0;
    bool connected = false;
    bool failed = false;  ///< has stayed down while another link to the node was up

    CFSGATE_FIELDS(node, link, connected, failed);
};

/// Replication's flags, with their keys.
struct DeviceFlags : QDeviceFlags {
    CFSGATE_FIELDS(alive, casts_vote, master_wins);
};

struct Votes {
    std::uint32_t expected = 0;
    std::optional<std::uint32_t> configured;  ///< by corosync.conf, without the QDevice
    std::uint32_t total = 0;
    std::uint32_t needed = 0;
    std::optional<std::string> device;        ///< the QDevice's name
    std::optional<DeviceFlags> device_flags;  ///< empty if no QDevice is registered
    bool last_man_standing = false;

    CFSGATE_FIELDS(expected, configured, total, needed, device, device_flags, last_man_standing);
};

struct Group {
    static constexpr const char* kLastLeave = "last_leave";

    GroupState state = GroupState::Unknown;
    std::vector<std::uint32_t> members;
    std::uint64_t leaves = 0;
    std::optional<std::string> last_leave;  ///< the reason, for display
    bool newer_protocol = false;  ///< left until upgraded, because a member uses a newer protocol
    std::uint64_t unsent = 0;
    std::uint64_t queued = 0;
    std::optional<std::string> waits_for;      ///< the members that delay a state sync, for display
    std::vector<std::uint32_t> plain_members;  ///< cannot read packed messages

    CFSGATE_FIELDS(state, members, leaves, as(last_leave, kLastLeave), newer_protocol, unsent,
                   queued, waits_for, plain_members);
};

struct Verification : replication::Verification {
    CFSGATE_FIELDS(number, equal, at);
};

/// This node's tree had diverged and was replaced by another node's.
struct LostTree {
    std::int64_t at = 0;
    std::uint32_t winner = 0;
    std::uint64_t entries = 0;
    std::string snapshot;  ///< empty if the tree could not be saved

    CFSGATE_FIELDS(at, winner, entries, snapshot);
};

/// Changes that a state sync has displaced, until they are merged or discarded.
struct Fork {
    std::string id;
    std::uint32_t node = 0;  ///< that keeps them
    std::int64_t at = 0;
    std::uint32_t winner = 0;
    std::uint64_t paths = 0;

    CFSGATE_FIELDS(id, node, at, winner, paths);
};

/// A guest that runs on a node which does not have its configuration.
struct StrayGuest {
    std::uint32_t vmid = 0;
    std::string type;                  ///< "qemu" or "lxc"
    std::uint32_t node = 0;            ///< on which it runs
    std::optional<std::uint32_t> pid;  ///< of a VM
    std::optional<std::string> owner;  ///< the node that has its configuration, if any

    CFSGATE_FIELDS(vmid, type, node, pid, owner);
};

/// The last period in which this node forced quorum.
struct ForcedQuorum {
    std::int64_t since = 0;
    std::int64_t until = 0;
    std::optional<std::int64_t> ended;  ///< empty while quorum is forced
    std::string snapshot;

    CFSGATE_FIELDS(since, until, ended, snapshot);
};

/// The copy in the cluster file system, which corosync may not have loaded.
struct CorosyncConf {
    std::uint64_t config_version = 0;
    std::int64_t modified = 0;
    bool lists_this_node = true;
    std::optional<std::string> qdevice_host;  ///< empty if no QDevice is configured

    CFSGATE_FIELDS(config_version, modified, lists_this_node, qdevice_host);
};

struct Cluster : replication::ClusterFacts {
    // For commands that print a part of a response unchanged.
    static constexpr const char* kNodes = "nodes";
    static constexpr const char* kLastVerification = "last_verification";

    std::optional<CorosyncConf> corosync_conf;
    std::optional<ConfMismatch> conf_mismatch;
    std::uint32_t node_id = 0;
    std::vector<Node> nodes;
    std::optional<std::string> why_not_quorate;  ///< for display
    std::optional<Votes> votes;
    std::optional<std::uint32_t> nodes_that_may_fail;
    std::optional<std::vector<Link>> links;
    Group configuration;
    Group values;
    std::optional<std::uint32_t> last_leader;
    std::optional<Verification> last_verification;
    std::uint64_t corosync_wait_ms = 0;
    std::optional<LostTree> lost_tree;
    std::optional<ForcedQuorum> forced_quorum;
    std::vector<Fork> forks;
    std::vector<StrayGuest> stray_guests;
    /// Only from 0.2: the nodes that run without this one, although they lack its confirmed saves.
    std::vector<std::uint32_t> excluded_by;

    bool is_in_sync() const { return configuration.state == GroupState::InSync; }
    bool is_removed() const { return corosync_conf && !corosync_conf->lists_this_node; }
    bool stays_out() const { return is_foreign || !excluded_by.empty(); }
    /// Empty if no QDevice is registered.
    std::optional<QDeviceFlags> qdevice() const {
        if (!votes || !votes->device_flags) return {};
        return *votes->device_flags;
    }
    /// Also true if corosync-qdevice is not running.
    bool has_qdevice() const { return qdevice() || (corosync_conf && corosync_conf->qdevice_host); }
    bool has_qdevice_vote() const { return qdevice().value_or(QDeviceFlags{}).is_voting(); }
    /// Whether corosync expects fewer votes than are configured because some node forced quorum.
    bool has_lowered_expected_votes() const {
        return votes && !votes->last_man_standing &&
               votes->expected < votes->configured.value_or(0);
    }
    /// Null if the node list has no such node.
    const Node* find_node(std::uint32_t id) const {
        for (const Node& node : nodes) {
            if (node.id == id) return &node;
        }
        return nullptr;
    }

    // 455f11f has the values group only as `status`, 56b277a only as `values`.
    CFSGATE_FIELDS(name, config_version, reload_rejected, corosync_conf, conf_mismatch, node_id,
                   as(nodes, kNodes), quorate, quorate_since, why_not_quorate, votes,
                   nodes_that_may_fail, links, configuration, as(values, "status"), values,
                   awaiting_rotation, rotations, last_leader,
                   as(last_verification, kLastVerification), in_flight, held, apply_waiting,
                   apply_lag_ms, corosync_wait_ms, lost_tree, forced_quorum, forks, stray_guests,
                   ack_limit, requires_majority, is_foreign, excluded_by, awaits_sync,
                   is_other_corosync);
};

}  // namespace cfsgate::responses
