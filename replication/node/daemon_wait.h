// SPDX-License-Identifier: Apache-2.0
// Decides how long a node waits for the daemons of other nodes before it serves.
//
// corosync keeps voting while a node's daemon is away, so quorum does not prove that the group has
// the newest state. The last daemon to stop may even have saved alone. A node that does not show
// quorum therefore neither shows it nor sends a change, including a lock, while it lacks:
//
// - after a start or the loss of corosync, the daemon of any node in its ring;
// - after the loss of only quorum, both that and a majority of the daemons.
//
// The wait ends after kWaitForDaemons, because a daemon may never return. It also ends when a change
// is delivered: its sender already serves, and this node has synced with it. A node that shows
// quorum never waits, so a lone daemon keeps saving and renewing its locks.
//
// Restarting each daemon once, in any order, thus displaces no acknowledged save, provided that each is
// back within kWaitForDaemons. tests/model/restarts.py checks that.
//
// Repeated faults must not keep the HA services from their locks until the watchdog fires. A wait
// therefore continues through a prompt restart and through losses of quorum or corosync. For a minute
// after it has timed out, the daemons that are still missing start no new wait. Shown quorum is no
// proof that a lock was renewed: corosync takes seconds to notice that a link has failed.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "replication/node/ports.h"
#include "replication/node/quorum.h"
#include "store/base/log.h"

namespace cfsgate::replication {

inline constexpr std::chrono::seconds kWaitForDaemons{10};

/// What a daemon that waits hands to its next process.
struct KeptWait {
    SteadyTime deadline;
    SteadyTime at;
};

/// `members` are the nodes in the configuration group. Threads: the node's.
class DaemonWait {
public:
    /// Borrows the quorum.
    DaemonWait(const Quorum& quorum, Logger log) : quorum_(quorum), log_(std::move(log)) {}

    /// Call it only while the node has quorum and is synced. The time runs from the first true.
    bool must_wait(const std::vector<NodeId>& members, SteadyTime now);
    /// The nodes for which must_wait() last returned true. Empty if it has returned false since.
    const std::vector<NodeId>& awaited() const { return awaited_; }

    void on_change_delivered() { has_serving_member_ = true; }
    /// A change of an earlier view proves nothing, because the group may have been partitioned since.
    void on_view(const std::vector<NodeId>& members);
    void on_quorum_shown();
    void on_shown_quorum_lost();
    void on_corosync_lost();

    /// None unless a wait is in progress, or has just timed out without quorum being shown.
    std::optional<KeptWait> to_keep(SteadyTime now) const;
    /// Before the first event. Has no effect after a longer absence, in which the awaited daemons may
    /// have come and gone.
    void restore(const KeptWait& kept, SteadyTime now);

private:
    enum class Needed : std::uint8_t { Nobody, Majority, All };

    void rearm(Needed needed);
    bool has_enough(const std::vector<NodeId>& members) const;

    const Quorum& quorum_;
    const Logger log_;
    Needed needed_ = Needed::All;
    std::optional<SteadyTime> deadline_;
    bool has_serving_member_ = false;
    std::vector<NodeId> awaited_;
    std::vector<NodeId> late_;  ///< missing ever since a wait for them timed out
    SteadyTime late_since_{};
};

}  // namespace cfsgate::replication
