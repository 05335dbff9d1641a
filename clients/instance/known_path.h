// SPDX-License-Identifier: Apache-2.0
// Distinguishes a mistyped path from one that has no matching history.
#pragma once

#include <string>

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

/// Returns kOk if `path` exists now, in the journal or in a snapshot of this node. Otherwise prints an
/// error and returns its exit code. `operand` is the path as typed. This may read the whole history,
/// so call it only after a command has found nothing.
int require_known_path(const Arguments& arguments, const std::string& path,
                       const std::string& operand);

}  // namespace cfsgate::clients
