// SPDX-License-Identifier: Apache-2.0
// The part of the status response that describes shadow mode.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cfsgate::responses {

struct ShadowFinding {
    std::int64_t time = 0;
    std::string text;  ///< for display

    static void fields(auto& self, auto&& field) {
        field("time", self.time);
        field("text", self.text);
    }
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

    static void fields(auto& self, auto&& field) {
        field("source", self.source);
        field("since", self.since);
        field("changes", self.changes);
        field("differences", self.differences);
        field("gaps", self.gaps);
        field("transfers", self.transfers);
        field("last_differences", self.last_differences);
        field("last_gaps", self.last_gaps);
        field("failure", self.failure);
        field("current_at", self.current_at);
        field("is_wal_deleted", self.is_wal_deleted);
    }
};

}  // namespace cfsgate::responses
