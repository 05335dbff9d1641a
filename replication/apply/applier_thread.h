// SPDX-License-Identifier: Apache-2.0
// The thread that applies what the configuration group has ordered, and the one that makes it
// durable. The group's own thread only hands over, so that a slow disk does not stall the others.
// Within an epoch, the applier leaves flushes to the second thread: a lock renewal that waited behind
// one could get this node fenced.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <thread>
#include <vector>

#include "replication/apply/applier.h"
#include "store/base/mutex.h"

namespace cfsgate::replication {

struct ApplierStatus {
    std::uint64_t waiting = 0;    ///< pieces of work not begun
    std::uint64_t oldest_ms = 0;  ///< also of those that are being performed
    std::uint64_t batches = 0;
    std::uint64_t flushes = 0;
    std::optional<std::chrono::steady_clock::time_point> flushing_since;
};

/// Threads: any, except where said.
class ApplierThread {
public:
    /// The callbacks come on the threads of this class, and from push().
    ApplierThread(store::Store& store, TreeApplier::Listener listener, Applier::Callbacks callbacks,
                  std::size_t bytes_max, LineageKeeper& lineage, const Logger& log);
    ~ApplierThread();

    /// If more than `bytes_max` of ordered changes wait then, calls `broken`: the node must leave the group, and
    /// restart() drops them.
    void push(std::vector<Work> works) CFSGATE_EXCLUDES(mutex_);
    /// Applier::restart() with the waiting work.
    void restart() CFSGATE_EXCLUDES(mutex_);
    /// Makes the journal durable up to there; `done` may be called on the calling thread.
    void sync(Sequence upto, SyncCompletion done) CFSGATE_EXCLUDES(mutex_);
    ApplierStatus status() const CFSGATE_EXCLUDES(mutex_);
    /// Ends the threads after what they are doing; what waits is dropped and answered.
    void stop() CFSGATE_EXCLUDES(mutex_);

private:
    using SteadyTime = std::chrono::steady_clock::time_point;

    Applier::Callbacks with_own_flush(Applier::Callbacks callbacks);
    void after_flush(FlushWaiter waiter) CFSGATE_EXCLUDES(mutex_);
    void run() CFSGATE_EXCLUDES(mutex_);
    void handle_exception(bool during_restart) CFSGATE_EXCLUDES(mutex_);
    void run_flush() CFSGATE_EXCLUDES(mutex_);
    void answer(std::vector<OrderedChange> changes) CFSGATE_EXCLUDES(mutex_);
    /// The journal has new records, which are flushed within that time though nobody waits for it.
    void arrange_flush(std::optional<std::chrono::milliseconds> within) CFSGATE_EXCLUDES(mutex_);
    bool flush_is_due() const CFSGATE_REQUIRES(mutex_);
    bool flush_must_be_told() const CFSGATE_REQUIRES(mutex_);
    void flush_once(std::vector<FlushWaiter> waiters);

    store::Store& store_;
    const std::function<void(const Error&)> broken_;
    const std::size_t bytes_max_;
    TreeApplier tree_;
    Applier applier_;  // of the thread "applier"

    mutable Mutex mutex_;
    CondVar changed_;
    CondVar to_flush_;
    std::deque<Work> works_ CFSGATE_GUARDED_BY(mutex_);
    SteadyTime oldest_ CFSGATE_GUARDED_BY(mutex_);  ///< of works_, if there are any
    std::optional<SteadyTime> oldest_begun_ CFSGATE_GUARDED_BY(mutex_);  ///< of those in progress
    /// The ordered changes in works_, and those that are being applied.
    std::size_t bytes_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::vector<FlushWaiter> durable_ CFSGATE_GUARDED_BY(mutex_);
    std::optional<SteadyTime> flushing_since_ CFSGATE_GUARDED_BY(mutex_);
    /// When what others have changed is made durable, though nobody here waits for it.
    std::optional<SteadyTime> flush_by_ CFSGATE_GUARDED_BY(mutex_);
    /// When "journal flush" looks again by itself.
    std::optional<SteadyTime> flush_looks_at_ CFSGATE_GUARDED_BY(mutex_);
    bool restart_asked_ CFSGATE_GUARDED_BY(mutex_) = false;
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    bool flush_stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    ApplierStatus status_ CFSGATE_GUARDED_BY(mutex_);
    std::thread thread_;
    std::thread flush_thread_;
};

}  // namespace cfsgate::replication
