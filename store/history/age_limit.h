// SPDX-License-Identifier: Apache-2.0
// Bounds how fast age expires history, so that a wrong clock cannot erase it.
#pragma once

#include <cstdint>
#include <optional>

namespace cfsgate::store {

/// The cutoff is the time before which history is too old. It follows the wall clock, but advances at
/// most twice as fast as the boot clock, and gains at most a day on it in one step. Three hours with a
/// clock that is months ahead therefore expire history three hours early.
///
/// Nothing is stored. After a start, and across a period without history, the cutoff continues from a
/// day before the oldest part would expire. Threads: one at a time.
class AgeLimit {
public:
    /// Returns the cutoff. `wanted` is the one by the wall clock, and `oldest_end` is when the oldest
    /// part of the history ended, both in seconds since 1970.
    std::int64_t advance(std::int64_t wanted, std::int64_t oldest_end, std::uint64_t uptime);

private:
    std::optional<std::uint64_t> uptime_;  ///< at the previous call
    std::int64_t cutoff_ = 0;
};

}  // namespace cfsgate::store
