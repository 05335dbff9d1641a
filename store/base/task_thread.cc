// SPDX-License-Identifier: Apache-2.0
#include "store/base/task_thread.h"

#include <pthread.h>

#include <cstdint>
#include <deque>

#include "store/base/mutex.h"

namespace cfsgate {

/// Shared with the thread, which may outlive its owner.
struct TaskThread::Queue {
    Mutex mutex;
    CondVar changed;
    std::deque<Task> tasks CFSGATE_GUARDED_BY(mutex);  ///< the first is running
    std::uint64_t ended CFSGATE_GUARDED_BY(mutex) = 0;
    bool hangs CFSGATE_GUARDED_BY(mutex) = false;
    bool is_stopping CFSGATE_GUARDED_BY(mutex) = false;

    /// Returns false if the thread has to end.
    bool run_next() CFSGATE_EXCLUDES(mutex) {
        Task task;
        {
            const MutexLock lock(mutex);
            while (tasks.empty() && !is_stopping) changed.wait(mutex);
            if (tasks.empty()) return false;
            task = std::move(tasks.front());
        }
        task();
        const MutexLock lock(mutex);
        tasks.pop_front();
        ++ended;
        hangs = false;
        changed.notify_all();
        return true;
    }
};

TaskThread::TaskThread(const char* name, std::chrono::milliseconds stop_max)
    : queue_(std::make_shared<Queue>()), stop_max_(stop_max), thread_([queue = queue_] {
          while (queue->run_next()) continue;
      }) {
    ::pthread_setname_np(thread_.native_handle(), name);
}

void TaskThread::post(Task task) {
    const MutexLock lock(queue_->mutex);
    queue_->tasks.push_back(std::move(task));
    queue_->changed.notify_all();
}

bool TaskThread::run(Task task, std::chrono::milliseconds timeout) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    Queue& queue = *queue_;
    const MutexLock lock(queue.mutex);
    queue.tasks.push_back(std::move(task));
    queue.changed.notify_all();
    const std::uint64_t own = queue.ended + queue.tasks.size();
    while (queue.ended < own && !queue.hangs) {
        if (!queue.changed.wait_until(queue.mutex, deadline) && queue.ended < own)
            queue.hangs = true;
    }
    return queue.ended >= own;
}

bool TaskThread::hangs() const {
    const MutexLock lock(queue_->mutex);
    return queue_->hangs;
}

std::size_t TaskThread::backlog() const {
    const MutexLock lock(queue_->mutex);
    return queue_->tasks.size();
}

void TaskThread::stop() {
    if (!thread_.joinable()) return;
    const auto deadline = std::chrono::steady_clock::now() + stop_max_;
    Queue& queue = *queue_;
    {
        const MutexLock lock(queue.mutex);
        queue.is_stopping = true;
        queue.changed.notify_all();
        while (!queue.tasks.empty() && queue.changed.wait_until(queue.mutex, deadline)) continue;
        if (!queue.tasks.empty()) return thread_.detach();
    }
    thread_.join();
}

}  // namespace cfsgate
