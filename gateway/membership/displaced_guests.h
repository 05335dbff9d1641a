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
//
// A node can neither renew its HA locks nor become the HA manager, and is therefore fenced, while
// all of these hold for one guest:
//
// - The node has written its HA agent lock on the losing side of a split-brain. A last renewal that
//   was in flight when it lost its link does not count. Neither does a split-brain that its lineage
//   cannot prove, as with a pmxcfs node on the winning side.
// - The guest was running on the node when the following state sync took its configuration away.
// - It is an HA resource in the state `started`.
// - It is configured on another node, without the lock `migrate`.
//
// The node can always create its agent lock, because HA arms the watchdog only then.
//
// The refusal outlasts a restart of the daemon, and ends when the process exits or its
// configuration returns. It begins one to two seconds after the sync. If the node is the HA manager
// and runs a round before then, the resource can end in the state `error`.
//
// Every other guest that runs without its configuration is only reported; the paused target of a
// failed migration after a minute. Without KVM, a VM that arrived by migration looks like such a
// target until the running daemon has seen it configured there.
//
// A VM counts as running only if its PID file and its process belong to root, and a container only
// if root owns its monitor's socket. The latter check needs the kernel module `unix_diag`, which
// Debian's kernels load on demand.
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
