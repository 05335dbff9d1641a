// SPDX-License-Identifier: Apache-2.0
// Plans a cluster with this node as its only member.
#pragma once

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

Plan plan_create(const ClusterState& state, const NewCluster& wanted);

}  // namespace cfsgate::clients
