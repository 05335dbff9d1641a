// SPDX-License-Identifier: Apache-2.0
// The part of the status response that describes shadow mode.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/fields.h"

namespace cfsgate::responses {

struct ShadowFinding {
    std::int64_t time = 0;
    std::string text;  ///< for display

    CFSGATE_FIELDS(time, text);
};

/// The counts cover all runs since the shadow's store was created.
struct Shadow {
    std::string source;  ///< pmxcfs's state directory
    std::int64_t since = 0;
    std::uint64_t changes = 0;      ///< operations that were applied and compared
    std::uint64_t differences = 0;  ///< of those, with another result than in pmxcfs
    std::uint64_t gaps = 0;         ///< times that changes were missed
    std::uint64_t transfers = 0;    ///< transactions that were no single operation
    std::vector<ShadowFinding> last_differences;
    std::vector<ShadowFinding> last_gaps;
    std::optional<std::string> failure;  ///< why nothing is being recorded
    std::int64_t current_at = 0;         ///< when it last had all of pmxcfs's changes; 0: unknown
    bool is_wal_deleted = false;         ///< pmxcfs writes to a deleted WAL

    CFSGATE_FIELDS(source, since, changes, differences, gaps, transfers, last_differences,
                   last_gaps, failure, current_at, is_wal_deleted);
};

}  // namespace cfsgate::responses
