// SPDX-License-Identifier: Apache-2.0
// How the last run of each Git export ended, for `status` and `history purge`. The records are beside
// the daemon's control socket, so they last until the host restarts.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients::git {

struct Outcome {
    std::string directory;
    /// Why the last attempt failed; empty if it succeeded.
    std::string update_problem = {};
    std::string push_problem = {};
};

/// Call it with the repository locked. Without `push_problem`, the last push's result is kept.
Status record_outcome(const std::string& control, const std::string& directory,
                      const std::string& update_problem,
                      const std::optional<std::string>& push_problem);

/// Those of the exports that still exist. Errors: Corrupt and system errors, naming the file.
Result<std::vector<Outcome>> read_outcomes(const std::string& control);

}  // namespace cfsgate::clients::git
