// SPDX-License-Identifier: Apache-2.0
// Runs a command's plan and prints the result. Every function returns the exit code.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "clients/terminal/exit_code.h"

namespace cfsgate::clients {

/// Applies --stop-ha and validates the plan. Then prints the problems that --allow does not
/// override, or the steps (--dry-run), or executes the plan.
int run_plan(const Arguments& arguments, Environment& environment, const ClusterState& state,
             Plan plan);

/// Runs before each step, to confirm what the plan has assumed. An error fails that step.
using StepGuard = std::function<Status(const Action&)>;

/// Like run_plan(), with an operation log, for commands that hold Environment::lock_host().
int run_host_change(const Arguments& arguments, Environment& environment, const ClusterState& state,
                    Plan plan, JoinEndpoint* endpoint = nullptr, const StepGuard& guard = {});

/// May add facts to the state, with inspect_hosts().
using Planner = std::function<Plan(ClusterState&)>;
/// Returns the defects that remain after `pending`: the plan in a dry run, and otherwise an empty one.
using ResultCheck = std::function<std::vector<std::string>(const Plan& pending)>;

/// For changes to a running cluster: plans and executes under the configuration lock.
int run_change(const Arguments& arguments, Environment& environment, const Planner& planner,
               const ResultCheck& check = {});

/// Prints an error.
int refuse(const Arguments& arguments, const std::string& why, ExitCode code = kUsage);

using ClusterCommand = Result<int> (*)(const Arguments&, Environment&);
/// An Error of the command goes to refuse(), and gives kFailed.
int run_in(Environment& environment, ClusterCommand command, const Arguments& arguments);
int run_on_this_host(ClusterCommand command, const Arguments& arguments);
/// Adapts a ClusterCommand to Command::run.
template <ClusterCommand Function>
int on_this_host(const Arguments& arguments) {
    return run_on_this_host(Function, arguments);
}

}  // namespace cfsgate::clients
