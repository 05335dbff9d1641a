// SPDX-License-Identifier: Apache-2.0
// The Environment of a command that runs on a simulated host.
#pragma once

#include <memory>

#include "clients/cluster/executor/environment.h"
#include "tests/cluster_simulation/session.h"

namespace cfsgate::clients::simulation {

/// Borrows `process`.
std::unique_ptr<Environment> simulated_environment(Process& process);

}  // namespace cfsgate::clients::simulation
