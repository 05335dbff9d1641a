// SPDX-License-Identifier: Apache-2.0
// Plans the replacement of the cluster CA.
#pragma once

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// `names`: those of this node.
Plan plan_rotate_ca(const ClusterState& state, const NodeNames& names);

}  // namespace cfsgate::clients
