// SPDX-License-Identifier: Apache-2.0
// --check-start: whether a new binary could replace the running daemon.
#pragma once

#include <string>
#include <vector>

#include "gateway/daemon/options.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Checks everything that a start needs and that the running daemon does not hold. Writes nothing.
/// Returns the startup decision as text, then a line "unusable: SETTING: CAUSE" for each mount or listen
/// setting that does not work on the host now. Errors: those of the start; NotSupported if the mount
/// could not be handed over.
Result<std::string> check_start(const Options& options);

/// What would prevent cfsgate from replacing pmxcfs on this host. Does not open config.db.
std::vector<std::string> find_switch_obstacles(const Options& options);

}  // namespace cfsgate::gateway::daemon
