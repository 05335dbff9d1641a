// SPDX-License-Identifier: Apache-2.0
// Copies the saves out of the journal before it expires, and decides when they expire themselves.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/history/saves/save_log.h"
#include "store/history/saves/save_tracker.h"

namespace cfsgate::store {

struct CondenseOptions {
    IgnoredPaths ignored = {};
    std::int64_t now = 0;
    /// The newest file is extended until it is this old or holds this much, uncompressed.
    std::int64_t file_seconds = 24LL * 3600;
    std::uint64_t file_bytes = 8ULL << 20;
    /// With less free space, condensing stops with NoSpace. The journal grows meanwhile and cannot
    /// expire, and new changes matter more than old ones.
    std::uint64_t free_bytes_min = 0;
    /// Once this is true, a long call stops with Interrupted. A short one finishes.
    const std::atomic<bool>* cancelled = nullptr;
};

/// A tracker at the end of the saves, or after the record `end` if that is later. If that state is
/// lost, at the oldest later one.
Result<SaveTracker> tracker_after(const PastSource& source, const SaveLog& log,
                                  const IgnoredPaths& ignored, Sequence end = {});

/// Extends the saves to the record `upto`, which must be durable. Each file is replaced atomically
/// and is durable on return, so an interrupted call only leaves work for the next one. Calls must
/// not overlap with each other, with retention or with a purge.
Status condense_history(const PastSource& source, Sequence upto, const CondenseOptions& options);

/// The oldest files that exceed `keep_bytes` or ended before `oldest_time`; never the newest file.
std::vector<std::string> plan_saves_expiry(const std::vector<SavesPart>& parts,
                                           std::uint64_t keep_bytes, std::int64_t oldest_time,
                                           std::int64_t now);

/// The memory that a save's contents and record need, counting shared content each time.
std::uint64_t weight_of(const Save& save);

}  // namespace cfsgate::store
