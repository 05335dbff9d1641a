// SPDX-License-Identifier: Apache-2.0
// Executes the startup plan.
#pragma once

#include <memory>

#include "gateway/daemon/startup/startup_options.h"
#include "store/base/log.h"
#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Inspects the state directory, plans, and opens the store that is to be served. The caller holds
/// the directory's lock. A crash at any step leaves a directory from which the next start reaches
/// the same result. A merge is only queued here; see pending_edits.h.
Result<std::unique_ptr<store::Store>> open_planned_store(const StartupOptions& options,
                                                         const Logger& log);

}  // namespace cfsgate::gateway::daemon
