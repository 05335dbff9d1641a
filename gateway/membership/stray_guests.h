// SPDX-License-Identifier: Apache-2.0
// Finds guests that run on this node although their configuration is on another node or is gone,
// as after a state sync. Their owner can start them a second time.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "gateway/api/responses.h"
#include "gateway/membership/displaced_guests.h"
#include "gateway/membership/running_guests.h"
#include "replication/cluster_sequencer.h"
#include "replication/values/values.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Tells stray guests from migrating ones. Not thread-safe.
class StrayGuestFinder {
public:
    using Time = std::chrono::steady_clock::time_point;
    /// Processes and configurations cannot be read at the same instant.
    static constexpr std::chrono::seconds kConfirmation{1};
    /// A failed migration removes the guest's lock first, and then stops the target over SSH.
    static constexpr std::chrono::seconds kMigrationCleanup{60};

    /// Borrows the store.
    StrayGuestFinder(const store::Store& store, std::string node);

    /// Returns the guests that have been stray in every call for long enough. `node` is left at 0.
    Result<std::vector<responses::StrayGuest>> find(const std::vector<RunningGuest>& running,
                                                    Time now);
    /// Notes that this running guest was configured on this node, so it is no migration's target.
    void settle(std::uint32_t vmid) { settled_.insert(vmid); }
    bool has_suspects() const { return !suspected_since_.empty(); }

private:
    const store::Store& store_;
    const std::string node_;
    std::set<std::uint32_t> settled_;  ///< running guests that have been configured on this node
    std::map<std::uint32_t, Time> suspected_since_;
};

/// Watches this node, and tells the others. Owns the thread "stray guests". Threads: any.
///
/// HA relies on a node being fenced before its guests start elsewhere. After a split-brain, the winning
/// state can still hold the loser's old agent lock, so both instances would run indefinitely. A node
/// therefore cannot renew its HA locks while it runs an HA guest of DisplacedGuests. Nor can it become
/// the manager, which would write its outdated placement back and put the services into the error state.
/// It can always create its agent lock: HA arms the watchdog only then, and the other nodes take a free
/// lock as proof that the node is fenced.
class StrayGuests {
public:
    /// Borrows the store and the values. Create it before the cluster is started.
    StrayGuests(const store::Store& store, const std::string& state_directory,
                const std::string& run_directory, const std::string& node,
                replication::ClusterSequencer& cluster, replication::Values& values, Logger log);

    /// Those that run on one node, as it announced them last.
    std::vector<responses::StrayGuest> on(const std::string& node) const CFSGATE_EXCLUDES(mutex_);
    /// Those of all online nodes.
    std::vector<responses::StrayGuest> list(const responses::Cluster& cluster) const
        CFSGATE_EXCLUDES(mutex_);

private:
    Status scan() CFSGATE_EXCLUDES(mutex_);
    /// Decides about the HA locks, and returns the running guests.
    Result<std::vector<RunningGuest>> guard_locks();
    Result<bool> must_be_fenced(const RunningGuest& guest) const;

    const store::Store& store_;
    const std::string node_;
    replication::Values& values_;
    const Logger log_;
    // Shared with the sequencer, which still runs after this object is gone.
    const std::shared_ptr<DisplacedGuests> displaced_;
    const std::shared_ptr<std::atomic<bool>> withholds_locks_;
    mutable Mutex mutex_;
    std::vector<responses::StrayGuest> found_ CFSGATE_GUARDED_BY(mutex_);
    // Of the worker.
    StrayGuestFinder finder_;
    std::set<std::uint32_t> to_fence_;  ///< the guests for which the locks are withheld
    bool has_failed_ = false;
    DirectoryWorker worker_;  ///< last: its thread uses the other members
};

}  // namespace cfsgate::gateway::daemon
