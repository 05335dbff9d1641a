// SPDX-License-Identifier: Apache-2.0
// What each operation does to a simulated host.
#pragma once

#include <string>

#include "clients/cluster/model/operations.h"
#include "tests/cluster_simulation/session.h"

namespace cfsgate::clients::simulation {

/// Returns the operation's product. `host` is the process's own, or one that it reaches over SSH.
Result<std::string> perform_simulated(Process& process, Host& host, const NodeOperation& operation);

/// Saves the status files of the HA services, if the host can write them.
void publish_ha_status(World& world, Host& host);

}  // namespace cfsgate::clients::simulation
