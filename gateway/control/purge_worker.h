// SPDX-License-Identifier: Apache-2.0
// Takes content out of the past: for the command of this node, and where another node of the cluster
// has asked all of them to (replication/core/purge_message.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Threads: any. Owns "history purge", since a purge reads and writes files of any size.
class PurgeWorker {
public:
    static constexpr std::size_t kWaitingMax = 64;  ///< orders; more are refused

    /// Writes the copy of the tree in config.db anew, since the old one may hold what was purged.
    using RenewCopy = std::function<Status()>;

    /// Borrows the store, which is in `directory`. `renew_copy`: none where no such copy is kept.
    PurgeWorker(store::Store& store, std::string directory, Logger log, RenewCopy renew_copy = {});
    /// After the purge that is under way; what waits is given up, and the log says so.
    ~PurgeWorker();
    PurgeWorker(const PurgeWorker&) = delete;
    PurgeWorker& operator=(const PurgeWorker&) = delete;

    bool keeps_copy() const { return renew_copy_ != nullptr; }

    /// On the calling thread. Spares the content of this node's forks. Errors: those of
    /// Store::purge_history() and of the copy.
    Result<store::PurgeReport> purge(const std::string& path) CFSGATE_EXCLUDES(past_mutex_);
    /// `node` has asked for it. The path is as it came. One after the other; the log tells of the
    /// result. Does not block.
    void order(std::string_view path, NodeId node) CFSGATE_EXCLUDES(mutex_);
    /// Held while a tree of the past is looked at: one at a time, and none while some of it is
    /// purged.
    Mutex& past_mutex() { return past_mutex_; }
    /// How many purges have begun.
    std::uint64_t count() const { return count_; }

private:
    struct Order {
        std::string path;
        NodeId node;
    };

    /// Performs the orders that wait.
    void run() CFSGATE_EXCLUDES(mutex_);
    void perform(const Order& order);

    store::Store& store_;
    const std::string directory_;
    Logger log_;
    const RenewCopy renew_copy_;
    Mutex past_mutex_;
    std::atomic<std::uint64_t> count_{0};
    Mutex mutex_;
    std::deque<Order> waiting_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
