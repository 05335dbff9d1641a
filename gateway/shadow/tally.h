// SPDX-License-Identifier: Apache-2.0
// The shadow's counts and findings, kept in `shadow.json` (format 1) beside its store.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/api/responses_shadow.h"
#include "store/base/mutex.h"
#include "store/base/result.h"

namespace cfsgate::gateway::shadow {

/// Threads: any, but one at a time for load() and save().
class Tally {
public:
    Tally(const std::string& directory, std::string source, std::int64_t now);

    /// A missing file is no error. Errors: Corrupt, also for a newer format; system errors.
    Status load() CFSGATE_EXCLUDES(mutex_);
    /// Does nothing if the file is current.
    Status save() CFSGATE_EXCLUDES(mutex_);

    void add_change() CFSGATE_EXCLUDES(mutex_);
    void add_transfer() CFSGATE_EXCLUDES(mutex_);
    void add_difference(responses::ShadowFinding finding) CFSGATE_EXCLUDES(mutex_);
    void add_gap(responses::ShadowFinding finding) CFSGATE_EXCLUDES(mutex_);
    /// The store has every change that pmxcfs made before `time`.
    void set_current(std::int64_t time) CFSGATE_EXCLUDES(mutex_);
    /// It is not saved.
    void set_wal_deleted(bool is_deleted) CFSGATE_EXCLUDES(mutex_);
    /// True if it is another one than before. It is not saved.
    bool set_failure(std::optional<std::string> failure) CFSGATE_EXCLUDES(mutex_);

    responses::Shadow read() const CFSGATE_EXCLUDES(mutex_);

private:
    const std::string file_;
    mutable Mutex mutex_;
    responses::Shadow counts_ CFSGATE_GUARDED_BY(mutex_);
    std::string saved_;
};

}  // namespace cfsgate::gateway::shadow
