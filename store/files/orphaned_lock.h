// SPDX-License-Identifier: Apache-2.0
// pmxcfs and older cfsgate binaries lock only a file in the state directory. Once that file is
// deleted, their open descriptor is the only sign that they still use the directory.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

namespace cfsgate::store {

/// Finds a pmxcfs or cfsgate process that holds an flock on `<directory>/<name>` after that file was
/// deleted, replaced or given a suffix. Sees only the processes that /proc shows to the caller.
std::optional<pid_t> find_orphaned_lock(const std::string& directory, const std::string& name);

}  // namespace cfsgate::store
