// SPDX-License-Identifier: Apache-2.0
// What a command can learn about a simulated host.
#pragma once

#include <memory>

#include "clients/cluster/model/action.h"
#include "clients/cluster/node/node.h"
#include "tests/cluster_simulation/session.h"

namespace cfsgate::clients::simulation {

/// Errors: the target is unknown, powered off or refuses SSH.
Result<Host*> reach_host(const Process& process, const Target& target);

/// Borrows `process`.
std::unique_ptr<LocalNode> simulated_node(Process& process, Target target);

/// Errors: the daemon is stopped.
Result<DaemonStatus> daemon_status_of(World& world, const Host& host);

}  // namespace cfsgate::clients::simulation
