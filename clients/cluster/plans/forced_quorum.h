// SPDX-License-Identifier: Apache-2.0
// Plans that override the vote count.
#pragma once

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

Plan plan_force_quorum(const ClusterState& state, unsigned minutes);
Plan plan_end_forced_quorum();
Plan plan_expected_votes(unsigned votes);

}  // namespace cfsgate::clients
