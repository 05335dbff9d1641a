// SPDX-License-Identifier: Apache-2.0
// The part of --check-start that examines the store and config.db.
#pragma once

#include <functional>
#include <string>

#include "gateway/daemon/startup/startup_options.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Returns lines that say what a start would do, or the error with which it would fail. Writes
/// nothing, and works while a daemon runs. `serves_standalone_tree` asks that daemon whether its
/// tree lacks corosync.conf.
Result<std::string> check_startup(const StartupOptions& options,
                                  const std::function<bool()>& serves_standalone_tree);

}  // namespace cfsgate::gateway::daemon
