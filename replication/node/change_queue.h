// SPDX-License-Identifier: Apache-2.0
// The changes of this node on their way to the group: held until they can be sent, then in flight until
// the group has given them their place in the order.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "replication/apply/tree_applier.h"
#include "replication/core/operation_codec.h"
#include "replication/node/ports.h"
#include "store/base/log.h"

namespace cfsgate::replication {

/// A change that was not sent yet.
struct HeldChange {
    Submission submission;
    std::optional<GroupOperation> raw;  ///< sent as it is, in place of the submission's operation
    Completion done;                    ///< empty: nobody waits
    SteadyTime since;                   ///< the caller's call
    std::optional<std::uint64_t> prepared_in;  ///< the era of the tree that it fits (ClusterNode)
    std::function<void()> delivered;           ///< called at its place in the order
    std::uint64_t submitted_in = 0;            ///< the era of the caller's call
};

/// Answers each caller exactly once. Busy says that nothing has happened and nothing will; TimedOut that
/// the change was sent, and may happen yet. Threads: one at a time.
class ChangeQueue {
public:
    ChangeQueue(std::size_t held_max, std::size_t in_flight_max, Logger log)
        : held_max_(held_max), in_flight_max_(in_flight_max), log_(std::move(log)) {}

    /// Refuses it with Busy if too many wait.
    void hold(HeldChange change);
    /// The next change to send. Nothing if none is held, or enough are in flight.
    std::optional<HeldChange> take_next();
    /// The group has it as this node's message with that count.
    void sent(std::uint64_t count, HeldChange change, const GroupOperation& operation);
    /// Its turn has come. Nothing if nobody waits for it.
    std::optional<OwnChange> take_ordered(std::uint64_t count);

    void refuse_held(Errno code, const std::string& reason);
    /// Refuses those that have waited since that moment or longer.
    void refuse_held_since(SteadyTime moment, const std::string& reason);
    void answer_sent(std::uint64_t count, const Error& error);
    void give_up_sent(const std::string& reason);

    std::size_t held() const { return held_.size(); }
    std::size_t in_flight() const { return in_flight_.size(); }
    /// Since when the oldest of them waits.
    std::optional<SteadyTime> oldest() const;

private:
    struct InFlight {
        OwnChange own;
        SteadyTime since;
        std::function<void()> delivered;
        std::string path;  ///< for the log; empty: not to be named there
    };

    const std::size_t held_max_;
    const std::size_t in_flight_max_;
    Logger log_;
    std::deque<HeldChange> held_;
    std::map<std::uint64_t, InFlight> in_flight_;
};

/// Lets the appends of one file go one after the other, so that each sees where the one before it ended.
/// Threads: any.
class AppendTurns {
public:
    /// True: another append of that file is on its way. The change is kept, and next() returns it.
    bool keep(InodeNumber file, HeldChange& change) CFSGATE_EXCLUDES(mutex_);
    /// An append of that file is answered: whose turn it is now.
    std::optional<HeldChange> next(InodeNumber file) CFSGATE_EXCLUDES(mutex_);

private:
    Mutex mutex_;
    std::map<InodeNumber, std::deque<HeldChange>> waiting_ CFSGATE_GUARDED_BY(mutex_);
};

/// Why this node takes no changes; nothing: it does. Threads: any.
class RefusalReason {
public:
    void set(std::optional<Error> why) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        why_ = std::move(why);
    }
    std::optional<Error> get() const CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        return why_;
    }

private:
    mutable Mutex mutex_;
    std::optional<Error> why_ CFSGATE_GUARDED_BY(mutex_);
};

/// Nobody can create this path, so deleting it changes nothing on any node; but it has its place in the
/// order, which is what the marker of a rotation and `cfsgate sync` need.
inline constexpr const char* kMarkerPath = "../cfsgate-sync";

}  // namespace cfsgate::replication
