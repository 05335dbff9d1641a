// SPDX-License-Identifier: Apache-2.0
// Plans what a node needs besides its certificates, so that API calls and migrations work.
#pragma once

#include <string>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// Each text is empty if its file is missing.
struct NodeSshFiles {
    std::string migration_key;  ///< root's id_rsa.pub, which Proxmox VE authorizes in the cluster
    std::string host_key;       ///< the public key of this host's SSH server
    // From the cluster file system.
    std::string shared_authorized_keys;
    std::string published_host_key;
    std::string recorded_root_keys;
};

/// Extends the plan of plan_updatecerts(). Every node records root's public keys. A Proxmox VE node
/// also authorizes root's key in the cluster, publishes its host key, and reloads pvedaemon and
/// pveproxy if anything else was changed or a reload is pending.
void add_node_setup(const ClusterState& state, const NodeSshFiles& files, Plan& plan);

/// Creates kApiReloadMarker. Precedes any step after which pveproxy's certificate can be outdated.
Step mark_api_reload();

}  // namespace cfsgate::clients
