// SPDX-License-Identifier: Apache-2.0
// Builds the ClusterState from which a command plans.
#pragma once

#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/cluster_state.h"

namespace cfsgate::clients {

/// Asks this host and its daemon. Other members are known only as the daemon sees them.
ClusterState inspect_cluster(Environment& environment);

/// Adds the SSH state and the facts of these hosts, unless they are known already.
void inspect_hosts(Environment& environment, const std::vector<Target>& hosts, ClusterState& state);

}  // namespace cfsgate::clients
