// SPDX-License-Identifier: Apache-2.0
// Remembers the guests whose configuration this node has lost in a split-brain in which it ran HA.
//
// Only such a guest can get its node fenced. The node must have written its agent lock on the losing
// side. Any other stray process, such as one whose guest was moved by hand while the node was away,
// would stay on pmxcfs too, and is not worth the node's other guests.
//
// The record is a file in /run, so it outlasts a restart of the daemon and ends with the guests at a
// reboot. Before such a state transfer, it gets all of this node's guests, so a crash loses none of them.
// Afterwards, and at the next start, those that are still configured here are dropped.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gateway/membership/running_guests.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The node that has the configuration of this guest.
std::optional<std::string> owner_of_guest(const store::Store& store, std::uint32_t vmid,
                                          GuestType type);

struct Displacement {
    GuestType type = GuestType::Qemu;
    Uptime at = {};  ///< a process that started later is not affected

    friend bool operator==(const Displacement&, const Displacement&) = default;
};
/// By VMID.
using Displacements = std::map<std::uint32_t, Displacement>;

/// If the file cannot be read or written, that is logged, and the record is kept in memory.
/// Threads: any. No call waits for a disk or a guest.
class DisplacedGuests {
public:
    /// Borrows the store. Create it before the first state sync.
    DisplacedGuests(const store::Store& store, std::string node, std::string path, Logger log);

    /// `split_since` is as in replication::TransferObserver.
    void before_transfer(Uptime now, std::optional<Version> split_since) CFSGATE_EXCLUDES(mutex_);
    /// Call it after a failed transfer too.
    void after_transfer(Uptime now) CFSGATE_EXCLUDES(mutex_);

    /// Forgets the guests whose process has exited or whose configuration has returned, and returns the
    /// others. `listed_at` is the time before `running` was listed.
    Displacements still_running(const std::vector<RunningGuest>& running, Uptime listed_at)
        CFSGATE_EXCLUDES(mutex_);
    bool is_empty() const CFSGATE_EXCLUDES(mutex_);

private:
    Result<bool> has_written_agent_lock_after(Version version) const;
    void drop_local_guests() CFSGATE_REQUIRES(mutex_);
    void save() CFSGATE_REQUIRES(mutex_);

    const store::Store& store_;
    const std::string node_;
    const std::string path_;
    const Logger log_;
    mutable Mutex mutex_;
    Displacements displaced_ CFSGATE_GUARDED_BY(mutex_);
    Displacements at_risk_ CFSGATE_GUARDED_BY(mutex_);  ///< during a transfer
    Displacements saved_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::daemon
