// SPDX-License-Identifier: Apache-2.0
// The main loop of `cfsgate mirror`: retries, readiness, progress and the command after changes.
#pragma once

#include <string>

#include "clients/mirror/declaration.h"
#include "clients/mirror/progress.h"
#include "clients/mirror/target.h"

namespace cfsgate::clients::mirror {

/// Runs until the process is killed, which is safe at any time. Returns only if the declaration cannot
/// be served.
Error run_service(const std::string& control, const Declaration& declaration, Target& target,
                  ProgressFile& progress);

/// Makes one complete copy, without running the command. Errors: the first one.
Status copy_once(const std::string& control, const Declaration& declaration, Target& target);

}  // namespace cfsgate::clients::mirror
