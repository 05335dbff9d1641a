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
using Node = replication::NodeStatus;
using Link = replication::LinkState;
using Votes = replication::Votes;
using Group = replication::GroupStatus;
using Verification = replication::Verification;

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
    bool withholds_ha_locks = false;   ///< its node cannot renew them while it runs
    bool resets_node = false;          ///< and that node's watchdog is armed

    CFSGATE_FIELDS(vmid, type, node, pid, owner, withholds_ha_locks, resets_node);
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
    std::string cluster_name = {};

    CFSGATE_FIELDS(config_version, modified, lists_this_node, qdevice_host, cluster_name);
};

struct Cluster : replication::ClusterFacts {
    std::optional<CorosyncConf> corosync_conf;
    std::optional<ConfMismatch> conf_mismatch;
    std::uint32_t node_id = 0;
    std::optional<std::uint32_t> nodes_that_may_fail;
    std::optional<std::vector<Link>> links;
    std::optional<replication::RingCounters> ring;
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
        return votes ? votes->device_flags : std::nullopt;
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

    CFSGATE_FIELDS(corosync_conf, conf_mismatch, node_id, base(ClusterFacts), nodes_that_may_fail,
                   links, ring, corosync_wait_ms, lost_tree, forced_quorum, forks, stray_guests,
                   excluded_by);
};

}  // namespace cfsgate::responses
