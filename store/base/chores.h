// SPDX-License-Identifier: Apache-2.0
// Delayed work on a thread of its own.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <thread>

#include "store/base/mutex.h"

namespace cfsgate {

/// Runs chores one at a time, each when it is due. A chore must not block for more than a few seconds.
/// Threads: any.
class Chores {
public:
    /// `name`: the thread's, at most 15 characters. `what`: for the log, if a chore throws.
    Chores(const char* name, const char* what);
    ~Chores() { stop(); }
    Chores(const Chores&) = delete;
    Chores& operator=(const Chores&) = delete;

    void post(std::function<void()> chore, std::chrono::milliseconds in = {})
        CFSGATE_EXCLUDES(mutex_);
    /// Waits for the chore at hand; what is left is dropped.
    void stop() CFSGATE_EXCLUDES(mutex_);

private:
    void run(const char* what) CFSGATE_EXCLUDES(mutex_);

    Mutex mutex_;
    CondVar changed_;
    std::multimap<std::chrono::steady_clock::time_point, std::function<void()>> due_
        CFSGATE_GUARDED_BY(mutex_);
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    std::thread thread_;
};

}  // namespace cfsgate
