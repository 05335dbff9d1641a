// SPDX-License-Identifier: Apache-2.0
// Whether the last backup job succeeded, for `status`.
//
// A job creates an empty marker in the state directory, locks it while it runs, and deletes it once the
// backup is complete. An unlocked marker therefore means a failure, also after a kill or a reboot.
#pragma once

#include <string>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {

std::string backup_marker_path(const std::string& state_directory);

/// The job counts as running while the descriptor is open.
Result<UniqueFd> mark_backup_started(const std::string& state_directory);

/// Errors: system errors, naming the marker.
Result<bool> has_backup_failed(const std::string& state_directory);

}  // namespace cfsgate::clients
