// SPDX-License-Identifier: Apache-2.0
// `cfsgate try`: rolls paths back unless the administrator confirms in time.
#pragma once

#include <chrono>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/control/command.h"
#include "gateway/control/responses_history.h"
#include "gateway/control/restore/trial_file.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

/// One trial at a time on each node. It is durable before begin() returns, and is forgotten only
/// after a confirmation or a complete rollback. Threads: any. Owns the thread "trial".
class Trial {
public:
    /// Resumes the trial that an earlier process left. Borrows `context`.
    Trial(ControlContext& context, Logger log);
    ~Trial();
    Trial(const Trial&) = delete;
    Trial& operator=(const Trial&) = delete;

    /// Errors: Busy if one is pending; NoAccess without quorum; those of trial_paths().
    Result<responses::Trial> begin(const std::vector<std::string>& paths, std::uint32_t seconds)
        CFSGATE_EXCLUDES(change_mutex_, mutex_);
    /// Waits for a rollback in progress. Errors: NotFound if none is pending.
    Result<responses::Trial> confirm() CFSGATE_EXCLUDES(change_mutex_, mutex_);
    std::optional<responses::Trial> status() const CFSGATE_EXCLUDES(mutex_);

private:
    struct Pending {
        TrialRecord record;  ///< without paths if the file is unreadable
        std::chrono::steady_clock::time_point due;
        std::string failure = {};
    };

    void resume() CFSGATE_EXCLUDES(mutex_);
    void run() CFSGATE_EXCLUDES(change_mutex_, mutex_);
    void roll_back_if_due() CFSGATE_EXCLUDES(change_mutex_, mutex_);
    Status roll_back(const TrialRecord& record);
    Status forget(const TrialRecord& record) CFSGATE_EXCLUDES(mutex_);
    std::optional<Pending> pending() const CFSGATE_EXCLUDES(mutex_);

    ControlContext& context_;
    Logger log_;
    std::stop_source stop_;
    /// Held while a trial begins or ends.
    Mutex change_mutex_;
    std::string last_rollback_ CFSGATE_GUARDED_BY(change_mutex_);
    mutable Mutex mutex_;
    std::optional<Pending> pending_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
