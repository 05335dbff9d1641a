// SPDX-License-Identifier: Apache-2.0
// Everybody can reach the place where invited hosts are answered, and the daemon has few connections for commands. So
// whoever has no secret must cost it nothing of its own.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <thread>
#include <utility>

#include "store/base/mutex.h"

namespace cfsgate::clients {

/// Looks once for all that ask at the same time. Threads: any.
template <class Seen>
class SharedLook {
public:
    using Clock = std::chrono::steady_clock;

    /// `pause`: between two looks.
    SharedLook(std::function<Seen()> look, Clock::duration pause)
        : look_(std::move(look)), pause_(pause) {}

    /// Returns what was found by a look that began after this call, so it is never older than the question.
    Seen get() CFSGATE_EXCLUDES(mutex_) {
        const std::uint64_t question = ++questions_;
        const MutexLock lock(mutex_);  // whoever has it looks for all that wait for it
        if (answered_ < question) {
            std::this_thread::sleep_until(next_);
            const std::uint64_t last = questions_;
            seen_ = look_();
            answered_ = last;
            next_ = Clock::now() + pause_;
        }
        return *seen_;
    }

private:
    const std::function<Seen()> look_;
    const Clock::duration pause_;
    std::atomic<std::uint64_t> questions_ = 0;
    Mutex mutex_;
    std::uint64_t answered_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::optional<Seen> seen_ CFSGATE_GUARDED_BY(mutex_);
    Clock::time_point next_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::clients
