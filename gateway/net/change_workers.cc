// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/change_workers.h"

#include <pthread.h>

#include "store/base/contain.h"

namespace cfsgate::gateway {
namespace {

constexpr int kThreads = 2;

}  // namespace

ChangeWorkers::ChangeWorkers(FileSystem& files, const char* name) : files_(files) {
    for (int i = 0; i < kThreads; ++i) {
        threads_.emplace_back([this, name] {
            ::pthread_setname_np(::pthread_self(), name);
            run();
        });
    }
}

void ChangeWorkers::post(std::function<void()> work) {
    const bool is_queued = contain("queueing a client's change", [&] {
        MutexLock lock(mutex_);
        inbox_.emplace_back().swap(work);
        posted_.notify_one();
    });
    if (!is_queued) contain("applying a client's change", work);  // its client waits for a reply
}

bool ChangeWorkers::is_idle() {
    MutexLock lock(mutex_);
    return inbox_.empty() && working_ == 0;
}

bool ChangeWorkers::take(std::vector<std::function<void()>> changes, LoopSeat& seat,
                         bool has_time) {
    if (changes.size() > 1 || !has_time || !seat.has_relief() || !is_idle()) {
        for (auto& change : changes) post(std::move(change));
        return true;
    }
    const std::uint64_t work = seat.begin_work();
    contain("applying a client's change", changes.front());
    return seat.end_work(work);
}

void ChangeWorkers::run() {
    for (;;) {
        std::vector<std::function<void()>> work;
        {
            MutexLock lock(mutex_);
            while (inbox_.empty() && !stopping_) posted_.wait(mutex_);
            if (inbox_.empty()) return;
            work.swap(inbox_);
            ++working_;
        }
        const auto perform = [&] {
            for (const auto& change : work) contain("applying a client's change", change);
        };
        // Only gather() can throw here. A single change may wait for the disk without delaying others.
        const bool is_done = work.size() > 1 && contain("gathering changes", [&] {
                                 const auto gathering = files_.gather();
                                 perform();
                             });
        if (!is_done) perform();
        MutexLock lock(mutex_);
        --working_;
    }
}

void ChangeWorkers::stop() {
    {
        MutexLock lock(mutex_);
        stopping_ = true;
        posted_.notify_all();
    }
    for (std::thread& thread : threads_) {
        if (thread.joinable()) thread.join();
    }
}

}  // namespace cfsgate::gateway
