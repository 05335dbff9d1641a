// SPDX-License-Identifier: Apache-2.0
// Writes the edits of the history to the systemd journal; see docs/internals/history.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/daemon/audit/entries.h"
#include "gateway/daemon/file_system_component.h"
#include "gateway/lifecycle/component.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/history/saves/edit_follower.h"

namespace cfsgate::gateway::daemon {

/// `audit-position` in the state directory: where the next daemon continues the audit log.
struct AuditPosition {
    std::uint64_t store_id = 0;
    store::FollowPosition due;

    friend bool operator==(const AuditPosition&, const AuditPosition&) = default;
};

/// Reads the store's files on its own thread, so no change waits for it. Its failures are reported and
/// retried, and never prevent a start.
class AuditLogComponent final : public Component {
public:
    /// Borrows `core`. Create it before the first change can be made. It stays idle if the options turn
    /// the log off. If `is_restarting` holds at stop(), the next daemon logs the remaining edits, because
    /// HA locks would wait for the flushes of the position.
    AuditLogComponent(FileSystemComponent& core, const Options& options, std::string node,
                      Logger log, std::function<bool()> is_restarting = {});

    ~AuditLogComponent() override { stop_.request_stop(); }

    const char* name() const override { return "the audit log"; }
    void stop() override;
    Status report(responses::Status& status) const override CFSGATE_EXCLUDES(mutex_);

private:
    using Clock = std::chrono::steady_clock;
    struct Queued {
        AuditEntry entry;
        std::vector<Sequence> records = {};  ///< that are logged once this entry is
        Version version = {};                ///< 0 for a gap
        std::uint32_t time = 0;
    };

    void turn_and_wait() CFSGATE_EXCLUDES(mutex_);
    /// Returns the least pause before the next turn.
    Worker::Pause turn(bool is_ending) CFSGATE_EXCLUDES(mutex_);
    Status step(bool is_ending) CFSGATE_EXCLUDES(mutex_);
    Status resume() CFSGATE_EXCLUDES(mutex_);
    Status collect(bool is_ending) CFSGATE_EXCLUDES(mutex_);
    Status deliver() CFSGATE_EXCLUDES(mutex_);
    Status save_position(bool is_ending);
    void note_gap(std::uint64_t dropped, const std::string& reason) CFSGATE_EXCLUDES(mutex_);
    std::string name_of(const store::Edit& edit) const;

    FileSystemComponent& core_;
    const std::string directory_;
    const std::string node_;
    const Logger log_;
    const std::function<bool()> is_restarting_;
    const Sequence first_;  ///< the last record before this daemon served
    bool is_on_ = false;

    // The worker's, and stop()'s after it.
    std::optional<store::EditFollower> follower_;
    std::uint64_t purges_ = 0;
    NodeId self_;  ///< in a cluster, once corosync has told it
    std::deque<Queued> queue_;
    Clock::time_point last_progress_;  ///< of the queue
    bool is_idle_ = false;             ///< only a new save or the follower's timer brings work
    std::size_t sent_in_turn_ = 0;
    AuditPosition saved_;
    bool must_save_ = false;

    mutable Mutex mutex_;
    responses::AuditLog status_ CFSGATE_GUARDED_BY(mutex_);
    std::stop_source stop_;
    Worker worker_;  ///< last: it uses the others
};

}  // namespace cfsgate::gateway::daemon
