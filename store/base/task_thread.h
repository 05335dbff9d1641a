// SPDX-License-Identifier: Apache-2.0
// A thread for calls that can block indefinitely, such as those to the system log or a directory service.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <thread>

namespace cfsgate {

/// Runs tasks in order. Neither a caller nor the owner waits for one indefinitely, so a task can
/// outlive both: it must own everything that it uses, and it must not throw.
/// Threads: any, but stop() belongs to the owner.
class TaskThread {
public:
    using Task = std::function<void()>;

    /// `name`: the thread's, at most 15 characters. `stop_max`: how long stop() waits.
    TaskThread(const char* name, std::chrono::milliseconds stop_max);
    ~TaskThread() { stop(); }

    void post(Task task);
    /// Posts the task, and returns whether it has ended within `timeout`. While hangs(), it does not wait.
    bool run(Task task, std::chrono::milliseconds timeout);
    /// Whether a run() has timed out, and no task has ended since.
    bool hangs() const;
    /// The tasks that have not ended.
    std::size_t backlog() const;
    /// Waits for the tasks that have been posted, and abandons the thread if they take too long.
    void stop();

private:
    struct Queue;
    const std::shared_ptr<Queue> queue_;
    const std::chrono::milliseconds stop_max_;
    std::thread thread_;
};

}  // namespace cfsgate
