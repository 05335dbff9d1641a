// SPDX-License-Identifier: Apache-2.0
// The file `trial` in the state directory: a pending `cfsgate try`.
//
// Format 1 is a list of fields, each ended by a NUL: "cfsgate trial 1", the snapshot, the duration,
// the deadline, and one or more paths.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

struct TrialRecord {
    std::string snapshot;  ///< the state to return to
    std::uint32_t seconds = 0;
    std::uint64_t deadline = 0;  ///< in seconds since 1970
    std::vector<std::string> paths;

    friend bool operator==(const TrialRecord&, const TrialRecord&) = default;
};

std::string encode_trial(const TrialRecord& trial);
/// Errors: Corrupt.
Result<TrialRecord> decode_trial(std::string_view bytes);

/// Normalizes the paths and drops those below another. Errors: Invalid for a path that is or can
/// contain a guest configuration, an HA file, corosync.conf or runtime state.
Result<std::vector<std::string>> trial_paths(const std::vector<std::string>& paths);

}  // namespace cfsgate::gateway::daemon
