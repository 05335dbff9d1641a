// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/deadlines.h"

#include <pthread.h>

namespace cfsgate::gateway {

Deadlines::Deadlines(std::chrono::milliseconds limit) : limit_(limit) {
    thread_ = std::thread([this] { run(); });
    ::pthread_setname_np(thread_.native_handle(), "deadlines");
}

Deadlines::~Deadlines() {
    std::deque<Entry> left;
    {
        MutexLock lock(mutex_);
        stopping_ = true;
        changed_.notify_one();
    }
    thread_.join();
    {
        MutexLock lock(mutex_);
        left.swap(entries_);
    }
    for (const Entry& entry : left) {
        if (const auto call = entry.call.lock()) call->expire();
    }
}

void Deadlines::drop_answered() {
    // No lock(): if that reference were the last, the call's callback would run under the mutex.
    while (!entries_.empty() && entries_.front().call.expired()) entries_.pop_front();
}

void Deadlines::watch(const std::shared_ptr<Watched>& call) {
    MutexLock lock(mutex_);
    drop_answered();
    entries_.push_back({std::chrono::steady_clock::now() + limit_, call});
    if (idle_) {
        idle_ = false;
        changed_.notify_one();
    }
}

void Deadlines::run() {
    for (;;) {
        std::shared_ptr<Watched> late;
        {
            MutexLock lock(mutex_);
            for (;;) {
                if (stopping_) return;
                drop_answered();
                if (entries_.empty()) {
                    idle_ = true;
                    changed_.wait(mutex_);
                } else if (changed_.wait_until(mutex_, entries_.front().deadline) || stopping_) {
                    continue;
                } else {
                    break;
                }
            }
            if (entries_.empty() || entries_.front().deadline > std::chrono::steady_clock::now()) {
                continue;
            }
            late = entries_.front().call.lock();
            entries_.pop_front();
        }
        if (!late || late->answered()) continue;
        expired_.fetch_add(1, std::memory_order_relaxed);
        contain("timing out a request", [&] { late->expire(); });
    }
}

}  // namespace cfsgate::gateway
