// SPDX-License-Identifier: Apache-2.0
// Lets a thread sleep until the tree changes.
#pragma once

#include <chrono>
#include <cstdint>
#include <stop_token>
#include <utility>

#include "store/base/mutex.h"

namespace cfsgate::gateway {

/// Threads: any.
class ChangeSignal {
public:
    /// Read this before looking at the tree, and pass it to wait().
    std::uint64_t count() const CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        return count_;
    }

    void raise() CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        ++count_;
        raised_.notify_all();
    }

    /// Makes this signal follow another counter.
    void raise_to(std::uint64_t count) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        if (std::exchange(count_, count) != count) raised_.notify_all();
    }

    /// Returns when count() differs from `seen`, at the deadline, or when `stop` is requested.
    void wait(std::uint64_t seen, std::chrono::steady_clock::time_point deadline,
              const std::stop_token& stop) CFSGATE_EXCLUDES(mutex_) {
        const std::stop_callback wake(stop, [this] { raise(); });
        const MutexLock lock(mutex_);
        while (count_ == seen && raised_.wait_until(mutex_, deadline)) {
        }
    }

private:
    mutable Mutex mutex_;
    CondVar raised_;
    std::uint64_t count_ CFSGATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace cfsgate::gateway
