// SPDX-License-Identifier: Apache-2.0
// The host that runs the command.
#pragma once

#include <memory>

#include "clients/cli/arguments.h"
#include "clients/cluster/node/node.h"

namespace cfsgate::clients {

/// Borrows `arguments`, which locate the daemon and its store.
std::unique_ptr<LocalNode> make_system_node(const Arguments& arguments);

}  // namespace cfsgate::clients
