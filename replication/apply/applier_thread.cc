// SPDX-License-Identifier: Apache-2.0
#include "replication/apply/applier_thread.h"

#include <pthread.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <memory>
#include <utility>

#include "store/base/contain.h"
#include "store/model/path_rules.h"

namespace cfsgate::replication {
namespace {

/// For runtime state from other nodes. Their configuration changes are flushed at once.
constexpr std::chrono::milliseconds kFlushWithin{1000};
/// Far below Patience::kForMember: a node that misses the next state sync needs a state transfer,
/// and renews no HA lock until that is on its disk.
constexpr std::chrono::milliseconds kWaitForLineage{1000};

/// Roughly, in memory. Works of other kinds are few.
std::size_t bytes_of(const Work& work) {
    const auto* const change = std::get_if<OrderedChange>(&work);
    if (change == nullptr) return 0;
    const auto* const operation = std::get_if<Operation>(&change->what.operation);
    const auto* const write = operation != nullptr ? std::get_if<WriteFile>(operation) : nullptr;
    return sizeof(Work) + (write != nullptr ? write->data.size() : 0);
}

/// How long the change may stay unflushed if no caller waits for it. Empty: until the kernel writes it.
std::optional<std::chrono::milliseconds> flush_limit_of(const OrderedChange& change) {
    const auto* const operation = std::get_if<Operation>(&change.what.operation);
    if (operation == nullptr || is_volatile(*operation)) return {};
    return change.own && change.own->need == Need::Soon ? kSoon : kFlushWithin;
}

}  // namespace

ApplierThread::ApplierThread(store::Store& store, TreeApplier::Listener listener,
                             Applier::Callbacks callbacks, std::size_t bytes_max,
                             LineageKeeper& lineage, const Logger& log)
    : store_(store),
      broken_(callbacks.broken),
      bytes_max_(bytes_max),
      tree_(store, std::move(listener), log),
      applier_(tree_, with_own_flush(std::move(callbacks)), log, &lineage),
      thread_([this] { run(); }),
      flush_thread_([this] { run_flush(); }) {
    ::pthread_setname_np(thread_.native_handle(), "applier");
    ::pthread_setname_np(flush_thread_.native_handle(), "journal flush");
}

ApplierThread::~ApplierThread() { stop(); }

Applier::Callbacks ApplierThread::with_own_flush(Applier::Callbacks callbacks) {
    callbacks.after_flush = [this](FlushWaiter waiter) {
        if (!waiter.is_awaited) return after_flush(std::move(waiter));
        auto finished = std::make_shared<std::promise<void>>();
        const std::future<void> future = finished->get_future();
        waiter.done = [finished, done = std::move(waiter.done)](const Status& flushed) {
            done(flushed);
            finished->set_value();
        };
        after_flush(std::move(waiter));
        future.wait_for(kWaitForLineage);
    };
    return callbacks;
}

void ApplierThread::stop() {
    std::deque<Work> left;
    {
        const MutexLock lock(mutex_);
        stopping_ = true;
    }
    changed_.notify_all();
    if (thread_.joinable()) thread_.join();
    {
        const MutexLock lock(mutex_);
        left.swap(works_);
        flush_stopping_ = true;
    }
    to_flush_.notify_all();
    if (flush_thread_.joinable()) flush_thread_.join();
    Applier::drop(std::move(left));
}

void ApplierThread::push(std::vector<Work> works) {
    const SteadyTime now = std::chrono::steady_clock::now();
    std::size_t bytes = 0;
    for (const Work& work : works) bytes += bytes_of(work);
    bool too_many = false;
    {
        const MutexLock lock(mutex_);
        if (works_.empty()) oldest_ = now;
        std::move(works.begin(), works.end(), std::back_inserter(works_));
        too_many = bytes_ <= bytes_max_ && bytes_ + bytes > bytes_max_;
        bytes_ += bytes;
    }
    changed_.notify_one();
    if (too_many) broken_({Errno::Busy, "this node is too far behind the cluster"});
}

void ApplierThread::restart() {
    {
        const MutexLock lock(mutex_);
        restart_asked_ = true;
    }
    changed_.notify_one();
}

ApplierStatus ApplierThread::status() const {
    const MutexLock lock(mutex_);
    ApplierStatus status = status_;
    status.waiting = works_.size();
    status.flushing_since = flushing_since_;
    if (oldest_begun_ || !works_.empty()) {
        const auto age = std::chrono::steady_clock::now() - oldest_begun_.value_or(oldest_);
        status.oldest_ms = static_cast<std::uint64_t>(
            std::chrono::duration_cast<std::chrono::milliseconds>(age).count());
    }
    return status;
}

// --- Applying ---

void ApplierThread::run() {
    std::size_t done_bytes = 0;
    std::deque<Work> works;  // its constructor allocates, and nothing here may throw
    while (true) {
        bool restart = false;
        {
            const MutexLock lock(mutex_);
            bytes_ -= done_bytes;
            oldest_begun_.reset();
            while (works_.empty() && !restart_asked_ && !stopping_) changed_.wait(mutex_);
            if (stopping_) return;
            if (!works_.empty()) oldest_begun_ = oldest_;
            works.swap(works_);
            done_bytes = bytes_;
            restart = std::exchange(restart_asked_, false);
        }
        const bool done = contain("applying replicated changes", [&] {
            if (restart) return applier_.restart(std::move(works));
            while (!works.empty()) answer(applier_.perform_next(works));
        });
        if (!done) handle_exception(restart);
        works.clear();
    }
}

/// The handling needs memory, which may be what is missing, so it is retried.
void ApplierThread::handle_exception(bool during_restart) {
    constexpr std::chrono::milliseconds kRetryDelay{10};
    const auto handle = [&] {
        // The node does not rejoin until the restart is answered.
        if (during_restart) return applier_.restart({});
        // Nobody knows which part has happened; the next state sync finds out.
        applier_.break_off({Errno::InputOutput, "an internal error"});
    };
    while (!contain("handling an internal error", handle)) {
        const MutexLock lock(mutex_);
        if (stopping_) return;
        changed_.wait_until(mutex_, std::chrono::steady_clock::now() + kRetryDelay);
    }
}

void ApplierThread::answer(std::vector<OrderedChange> changes) {
    if (changes.empty()) return;
    if (!applier_.is_broken()) {
        const MutexLock lock(mutex_);
        ++status_.batches;
    }
    std::optional<std::chrono::milliseconds> within;
    for (OrderedChange& change : changes) {
        if (const auto limit = flush_limit_of(change))
            within = std::min(within.value_or(*limit), *limit);
        contain("completing a change", [&] {
            auto waiter = answer_caller(change);
            if (!waiter) return;
            if (!store_.needs_flush(waiter->upto)) return waiter->done({});
            const MutexLock lock(mutex_);
            durable_.push_back(std::move(*waiter));
        });
    }
    arrange_flush(within);
}

void ApplierThread::arrange_flush(std::optional<std::chrono::milliseconds> within) {
    {
        const MutexLock lock(mutex_);
        if (within) {
            const SteadyTime by = std::chrono::steady_clock::now() + *within;
            flush_by_ = std::min(flush_by_.value_or(by), by);
        }
        if (!flush_must_be_told()) return;
    }
    to_flush_.notify_one();
}

// --- Durability ---

void ApplierThread::sync(Sequence upto, SyncCompletion done) {
    if (!store_.needs_flush(upto)) return done({});
    after_flush({upto, std::move(done)});
}

void ApplierThread::after_flush(FlushWaiter waiter) {
    {
        const MutexLock lock(mutex_);
        durable_.push_back(std::move(waiter));
    }
    to_flush_.notify_one();
}

void ApplierThread::run_flush() {
    while (true) {
        std::vector<FlushWaiter> waiters;
        {
            const MutexLock lock(mutex_);
            flushing_since_.reset();
            while (!flush_is_due() && !flush_stopping_) {
                flush_looks_at_ = flush_by_;
                if (flush_looks_at_) {
                    to_flush_.wait_until(mutex_, *flush_looks_at_);
                } else {
                    to_flush_.wait(mutex_);
                }
                flush_looks_at_.reset();
            }
            if (flush_stopping_ && durable_.empty()) return;
            flushing_since_ = std::chrono::steady_clock::now();
            flush_by_.reset();
            waiters.swap(durable_);
        }
        contain("flushing the journal", [&] { flush_once(std::move(waiters)); });
    }
}

bool ApplierThread::flush_is_due() const {
    return !durable_.empty() || (flush_by_ && std::chrono::steady_clock::now() >= *flush_by_);
}

/// Each wake-up of a thread costs as much as a change: not for what it will see by itself.
bool ApplierThread::flush_must_be_told() const {
    if (flushing_since_) return false;  // the thread checks again after its flush
    if (!durable_.empty()) return true;
    return flush_by_ && !(flush_looks_at_ && *flush_looks_at_ <= *flush_by_);
}

/// One flush answers all who wait; what comes meanwhile gets the next.
void ApplierThread::flush_once(std::vector<FlushWaiter> waiters) {
    Sequence upto = store_.journal_status().appended;
    for (const FlushWaiter& waiter : waiters) upto = std::max(upto, waiter.upto);
    const Status status = contain("flushing the journal", [&] { return store_.sync(upto); });
    if (status) upto = store_.journal_status().synced;
    {
        const MutexLock lock(mutex_);
        ++status_.flushes;
        // Those that came late for something that was flushed.
        const auto late =
            std::stable_partition(durable_.begin(), durable_.end(),
                                  [upto](const FlushWaiter& waiter) { return waiter.upto > upto; });
        std::move(late, durable_.end(), std::back_inserter(waiters));
        durable_.erase(late, durable_.end());
    }
    drop_superseded(waiters);
    for (FlushWaiter& waiter : waiters) {
        contain("completing a change", [&] { waiter.done(status); });
    }
    if (!status) broken_(status.error());
}

}  // namespace cfsgate::replication
