// SPDX-License-Identifier: Apache-2.0
// The place of a new mount.
#pragma once

#include <string>

#include "store/base/result.h"

namespace cfsgate::clients {

/// The absolute name of a directory where nothing is mounted. Errors: Busy where something is; NotDirectory; what the
/// system says.
Result<std::string> free_place(const std::string& directory);

}  // namespace cfsgate::clients
