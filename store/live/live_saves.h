// SPDX-License-Identifier: Apache-2.0
// The condensed history of a running store.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/history/age_limit.h"
#include "store/history/reports.h"
#include "store/live/live_state.h"
#include "store/store.h"

namespace cfsgate::store {

/// Threads: reach() and cancel() from any; the other calls must not overlap with each other or with
/// a purge.
class LiveSaves {
public:
    /// Borrows the options and the state.
    LiveSaves(const StoreOptions& options, const LiveState& state, Logger log)
        : options_(options), state_(state), log_(std::move(log)) {}

    /// Sets aside files that are not from this journal, whose last record is `current`. An unpacked
    /// archive or an earlier release can leave those. Failures are logged.
    void begin(Sequence current) CFSGATE_EXCLUDES(mutex_);

    /// Condenses the journal up to a snapshot. Returns whether the journal may expire. After a
    /// failure it is kept for one more attempt, unless the disk is full.
    bool condense(Sequence upto) CFSGATE_EXCLUDES(mutex_);
    /// Cuts condense() short if it has much to do, as after many partial writes to large files. The
    /// journal then stays, and the next process continues at its next snapshot.
    void cancel() { cancelled_ = true; }

    /// The time before which history is too old now (store/history/age_limit.h).
    Result<std::int64_t> advance_cutoff() CFSGATE_EXCLUDES(mutex_);

    struct Expiry {
        std::vector<std::string> files;
        std::uint64_t remaining_bytes = 0;  ///< at most half of the history's size limit
    };
    Result<Expiry> plan_expiry(std::int64_t oldest_time, std::int64_t now) const;

    /// Call after files were deleted. Failures are logged.
    void measure() CFSGATE_EXCLUDES(mutex_);
    /// Does no I/O.
    HistoryReach reach() const CFSGATE_EXCLUDES(mutex_);

private:
    Status set_aside_foreign(Sequence current) const;
    Result<HistoryPoint> oldest_point(std::uint64_t& saves_bytes) const;

    const StoreOptions& options_;
    const LiveState& state_;
    Logger log_;
    AgeLimit age_limit_;
    std::atomic<bool> cancelled_{false};
    mutable Mutex mutex_;
    HistoryReach reach_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::store
