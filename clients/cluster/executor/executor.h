// SPDX-License-Identifier: Apache-2.0
// Validates and executes plans.
#pragma once

#include <functional>
#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/executor/operation_log.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Inspects the hosts that the plan depends on, and returns the validator's problems.
std::vector<Problem> preflight(Environment& environment, ClusterState state, const Plan& plan);

/// Reports each step and performs it. After a failure or a signal, rolls back to the last commit
/// point. `endpoint` serves the actions that are directed at the join endpoint, and may be null if
/// there are none. `guard` runs before each step's action, and its error fails that step.
/// Errors: name the step, the cause and the resulting state.
Status execute(Environment& environment, const Plan& plan, JoinEndpoint* endpoint,
               OperationLog* log, const std::function<Status(const Action&)>& guard);

}  // namespace cfsgate::clients
