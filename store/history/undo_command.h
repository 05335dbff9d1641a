// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace cfsgate::store {

/// The shell command that restores `path` from `snapshot`. An empty path is the whole file system.
std::string undo_command(const std::string& path, const std::string& snapshot);

}  // namespace cfsgate::store
