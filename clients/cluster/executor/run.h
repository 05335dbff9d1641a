// SPDX-License-Identifier: Apache-2.0
// Carries a plan out.
#pragma once

#include <functional>
#include <string>

#include "clients/arguments.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/node/machine.h"
#include "clients/exit_code.h"

namespace cfsgate::clients {

/// Prints all problems, or performs the steps and says each before it begins; with --dry-run it only
/// prints the steps. If a step fails or the command is interrupted, the steps before are taken back.
/// Returns the exit code.
int run_plan(const Arguments& arguments, const Plan& plan, Machine& machine);

/// For changes of a cluster that runs: keeps others from changing corosync.conf meanwhile.
int run_change(const Arguments& arguments, const std::function<Plan(const Host&)>& plan);

/// Prints why nothing is done. Returns `code`.
int refuse(const Arguments& arguments, const std::string& why, ExitCode code = kUsage);

}  // namespace cfsgate::clients
