// SPDX-License-Identifier: Apache-2.0
// Names the files that `rename-node` and `remove` leave with the name of a node.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/plan.h"
#include "clients/cluster/node/node.h"

namespace cfsgate::clients {

/// The warnings about /etc/pve and this host's name and mail settings, as they are after the steps
/// of `pending`. A file that cannot be read gives a warning too.
std::vector<std::string> remaining_mentions(LocalNode& local, const std::vector<std::string>& nodes,
                                            const std::string& new_name, const Plan& pending);

}  // namespace cfsgate::clients
