// SPDX-License-Identifier: Apache-2.0
// Brings a Git export up to date with the daemon's history.
#pragma once

#include <cstdint>
#include <string>

#include "clients/git/repository.h"
#include "store/base/result.h"

namespace cfsgate::clients::git {

/// Format 1 is the same, but its release exports everything except known secrets, and must not continue.
inline constexpr std::uint64_t kPositionFormat = 2;

struct Update {
    std::uint64_t commits = 0;
    std::uint64_t gaps = 0;     ///< commits that mark one
    std::uint64_t version = 0;  ///< of the last commit
    bool is_waiting = false;    ///< the newest edit is still in progress, and was not exported
    std::uint64_t hidden = 0;   ///< values and whole files in the last commit
    std::uint64_t previous_format = 0;  ///< of the branch before; 0 if it is new
};

/// After an error or a kill, the branch ends with a complete commit, from which the next call
/// continues.
Result<Update> update_export(const std::string& control, const Repository& repository);

}  // namespace cfsgate::clients::git
