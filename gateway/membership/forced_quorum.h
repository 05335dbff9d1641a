// SPDX-License-Identifier: Apache-2.0
// Quorum without the missing nodes, for a time: an administrator has said that they do not run.
//
// corosync is told to expect no more votes than there are. A quorum device counts there all the same, also a dead one: if
// that costs the quorum, this node gets more votes. It goes on so until nodes come back, or until it
// reads its configuration again. That is how the time ends: nothing in corosync takes a number of expected votes
// that costs the quorum.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "gateway/api/responses.h"
#include "replication/cluster_status.h"
#include "replication/corosync/quorum_source.h"
#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

/// In the state directory.
inline constexpr const char* kForcedQuorumFile = "forced-quorum";

using ForcedPeriod = responses::ForcedQuorum;

/// Keeps the time, also over restarts of the daemon, and although the clock is set meanwhile. Threads: any.
class ForcedQuorum {
public:
    /// corosync, for this class.
    struct Ring {
        std::function<Result<replication::Votes>()> votes;
        std::function<Status(std::uint32_t)> expect;
        std::function<Status(std::uint32_t)> weigh;  ///< sets the votes of this node
        std::function<void()> reload;                ///< of its configuration
        std::function<replication::ConfiguredVotes()> configured;
    };

    /// `file`: remembers the last period.
    ForcedQuorum(std::string file, Ring ring, WallClock clock, Logger log,
                 BootClock boot_clock = system_boot_clock());

    /// Returns when this node has quorum. `snapshot`: of the tree as it is now. Errors: Exists, where there is quorum
    /// already; Invalid, where no node here has a vote; those of corosync.
    Status begin(std::chrono::minutes time, const std::string& snapshot) CFSGATE_EXCLUDES(mutex_);
    /// Also where another node has begun it, which may be gone; but not if that one has got more votes for it, which
    /// nobody else can see. Errors: NotFound, where nothing is forced; those of corosync.
    Status end() CFSGATE_EXCLUDES(mutex_);
    /// The present period, or the last one.
    std::optional<ForcedPeriod> last() const CFSGATE_EXCLUDES(mutex_);

private:
    Status force(std::uint32_t votes) const;
    Status end_that_of_another() const;
    /// Whether corosync counts as corosync.conf says.
    bool is_over(const replication::Votes& votes) const;
    void watch() CFSGATE_EXCLUDES(mutex_);
    /// Whether it lasts.
    bool look() CFSGATE_EXCLUDES(mutex_);
    void set(const ForcedPeriod& period) CFSGATE_EXCLUDES(mutex_);
    /// By the boot clock; at once where the clock was set back behind the beginning of the period.
    std::uint64_t end_of(const ForcedPeriod& period) const;
    bool is_time_over() const CFSGATE_EXCLUDES(mutex_);

    const std::string file_;
    const Ring ring_;
    const WallClock clock_;
    const BootClock boot_clock_;
    Logger log_;
    mutable Mutex mutex_;
    std::optional<ForcedPeriod> last_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t end_ CFSGATE_GUARDED_BY(mutex_) = 0;  ///< of it, by the boot clock
    /// Held while a period begins: once it is on disk, and until corosync is told, it would look ended. Before mutex_.
    Mutex beginning_;
    Worker worker_;  // last: it uses the others
};

/// Corosync's votes, by a connection for this one question. Errors: as QuorumSource.
Result<replication::Votes> ask_corosync_for_votes();
/// How many votes corosync is to expect on all nodes of this ring. Errors: Invalid, where that would cost the quorum.
Status tell_corosync_to_expect(std::uint32_t votes);
/// How many votes this node has there.
Status tell_corosync_own_votes(std::uint32_t votes);

}  // namespace cfsgate::gateway::daemon
