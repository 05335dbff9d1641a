// SPDX-License-Identifier: Apache-2.0
// `cfsgate try`: rolls paths back unless the administrator confirms in time.
//
// The node that starts a trial owns it. It keeps a snapshot and the file `trial`, both durable before
// begin() returns, and forgets them only after a confirmation or a complete rollback. Only the owner
// rolls back unasked, because a notice alone may have come from a backup.
//
// The owner also keeps a notice in the tree. Through it, every node shows the trial, refuses one
// that overlaps, and can confirm it or roll it back. A cluster lock orders these decisions. If a
// state transfer removes the notice, the trial began on the losing side of a split and is cancelled.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/api/responses_history.h"
#include "gateway/changes/context.h"
#include "gateway/changes/trial_file.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

/// One trial at a time for each node. Threads: any. Owns the thread "trial".
class Trial {
public:
    /// Resumes the trial that an earlier process left. Borrows `context`.
    Trial(ChangeContext& context, Logger log);
    ~Trial();
    Trial(const Trial&) = delete;
    Trial& operator=(const Trial&) = delete;

    /// Errors: Busy if this node has one, or another node's overlaps; NoAccess without quorum; those
    /// of trial_paths().
    Result<responses::Trial> begin(const std::vector<std::string>& paths, std::uint32_t seconds)
        CFSGATE_EXCLUDES(change_mutex_, mutex_);

    enum class Ending : std::uint8_t { Confirm, RollBack };
    /// Ends the trial of `node`: by default this node's, or else the cluster's only one. Waits for a
    /// rollback in progress. Confirming this node's needs no quorum.
    /// Errors: NotFound if none is pending; Invalid if several are.
    Result<responses::Trial> end(Ending ending, const std::optional<std::string>& node)
        CFSGATE_EXCLUDES(change_mutex_, mutex_);

    /// This node's, while it is pending.
    std::optional<responses::Trial> status() const CFSGATE_EXCLUDES(mutex_);
    /// The other nodes' pending trials, and the rollbacks of the last day.
    Result<std::vector<responses::Trial>> others() const;

private:
    struct Pending {
        TrialRecord record;  ///< without paths if the file is unreadable
        std::chrono::steady_clock::time_point due;
        std::string failure = {};
    };

    void resume() CFSGATE_EXCLUDES(mutex_);
    Worker::Pause tick() CFSGATE_EXCLUDES(change_mutex_, mutex_);
    /// Acts on what other nodes have decided, and keeps this node's notice true.
    Status follow_notice() CFSGATE_REQUIRES(change_mutex_);
    Result<std::string> choose_node(const std::optional<std::string>& node) const;
    Result<TrialNotice> decide(Ending ending, const std::string& node)
        CFSGATE_REQUIRES(change_mutex_);
    Status roll_back(TrialNotice& notice, bool is_own);
    Status forget(const TrialRecord& record) CFSGATE_EXCLUDES(mutex_);
    std::optional<Pending> pending() const CFSGATE_EXCLUDES(mutex_);

    ChangeContext& context_;
    Logger log_;
    std::stop_source stop_;
    /// Held while a trial begins or ends.
    Mutex change_mutex_;
    mutable Mutex mutex_;
    std::optional<Pending> pending_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
