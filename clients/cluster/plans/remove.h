// SPDX-License-Identifier: Apache-2.0
// Plans the removal of permanently lost nodes from the node list and from all files that name them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "store/pve/node_removal.h"

namespace cfsgate::clients {

/// What /etc/pve has about the nodes to remove.
struct Traces {
    pve::GuestsByNode guests;              ///< of all nodes
    pve::Files files;                      ///< those of pve::referring_files()
    std::vector<std::string> directories;  ///< those of the nodes that have nodes/NODE
};

/// `new_key`: the new authkey, to replace the keys that the nodes know; none: they are kept.
Plan plan_remove(const ClusterState& state, const std::vector<std::string>& nodes,
                 const Traces& traces, const std::optional<std::string>& new_key);

}  // namespace cfsgate::clients
