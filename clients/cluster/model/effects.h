// SPDX-License-Identifier: Apache-2.0
// Predicts what an action does to the cluster.
#pragma once

#include <set>
#include <string>

#include "clients/cluster/model/action.h"
#include "clients/cluster/model/cluster_state.h"

namespace cfsgate::clients {

/// The state after `action` has succeeded.
ClusterState apply(ClusterState state, const Action& action);

/// The nodes that `action` may keep from quorum or from the cluster file system for longer than
/// the HA watchdog waits.
std::set<std::string> nodes_at_risk(const ClusterState& state, const Action& action);

}  // namespace cfsgate::clients
