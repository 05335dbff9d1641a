// SPDX-License-Identifier: Apache-2.0
// The sequencer of local mode: this node's own order, applied at once.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <optional>
#include <thread>
#include <vector>

#include "replication/apply/prepare.h"
#include "replication/sequencer.h"
#include "store/base/about_to_wait.h"
#include "store/base/contain.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/model/path_rules.h"

namespace cfsgate::replication {
namespace {

using SteadyTime = std::chrono::steady_clock::time_point;

/// Batches without a flush in between while callers wait for one.
constexpr int kBatchesBeforeFlush = 8;

struct Item {
    Submission submission;
    Completion done;
    SteadyTime since;
    Result<Outcome> result = fail(Errno::InputOutput);
};

struct Waiter {
    Sequence upto;
    SteadyTime since;
    std::function<void(Status)> done;
};

/// A record that nobody waits for.
struct Unattended {
    Sequence record;
    SteadyTime flush_by;
};

class LocalSequencer final : public Sequencer {
public:
    LocalSequencer(store::Store& store, WallClock clock, std::chrono::milliseconds soon)
        : store_(store), clock_(std::move(clock)), soon_(soon) {
        late_flushes_.start("journal flush", "flushing the journal", [this] { flush_late(); });
    }

    bool quorate() const override { return true; }

    void submit(Submission submission, Completion done) override {
        {
            MutexLock lock(mutex_);
            ++status_.submitted;
            queue_.push_back({std::move(submission), std::move(done),
                              std::chrono::steady_clock::now(), fail(Errno::InputOutput)});
            if (is_led() || !gatherers_.empty()) return;
            leader_ = std::this_thread::get_id();
        }
        lead();
    }

    void begin_gathering() override {
        MutexLock lock(mutex_);
        gatherers_.push_back(std::this_thread::get_id());
    }

    void end_gathering() override {
        {
            MutexLock lock(mutex_);
            gatherers_.erase(
                std::find(gatherers_.begin(), gatherers_.end(), std::this_thread::get_id()));
            if (!gatherers_.empty() || is_led()) return;
            leader_ = std::this_thread::get_id();
        }
        lead();
    }

    void sync(Sequence upto, SyncCompletion done) override {
        if (!store_.needs_flush(upto)) return done({});
        {
            MutexLock lock(mutex_);
            waiters_.push_back({upto, std::chrono::steady_clock::now(), std::move(done)});
            // Others wait for the rest of the batch that this thread is answering, or for the end of its gathering.
            // Both end with a flush.
            if (leader_ == std::this_thread::get_id() || is_gathering_here()) return;
        }
        flush_or_have_it_done();
    }

    void observe_changes(ChangeObserver observer) override { observer_ = std::move(observer); }

    SequencerStatus status() const override {
        MutexLock lock(mutex_);
        SequencerStatus status = status_;
        status.completed = completed_.load(std::memory_order_relaxed);
        SteadyTime oldest = std::chrono::steady_clock::now();
        const SteadyTime now = oldest;
        if (!queue_.empty()) oldest = std::min(oldest, queue_.front().since);
        if (!waiters_.empty()) oldest = std::min(oldest, waiters_.front().since);
        if (is_led() || flushing_) oldest = std::min(oldest, in_work_since_);
        status.oldest_waiting_ms = static_cast<std::uint64_t>(
            std::chrono::duration_cast<std::chrono::milliseconds>(now - oldest).count());
        return status;
    }

    void stop() override {
        stopped_ = true;
        late_flushes_.stop();
        flush();
        const MutexLock lock(mutex_);
        while (flushing_) flushed_.wait(mutex_);
    }

private:
    /// Applies batch after batch until nothing is queued, and flushes for those who wait.
    void lead() {
        apply_all();
        flush_or_have_it_done();
    }

    bool is_led() const CFSGATE_REQUIRES(mutex_) { return leader_ != std::thread::id(); }
    bool is_gathering_here() const CFSGATE_REQUIRES(mutex_) {
        return std::find(gatherers_.begin(), gatherers_.end(), std::this_thread::get_id()) !=
               gatherers_.end();
    }

    void apply_all() {
        for (int batches = 1;; ++batches) {
            std::vector<Item> items;
            {
                MutexLock lock(mutex_);
                if (queue_.empty()) {
                    leader_ = {};
                    return;
                }
                items.swap(queue_);
                in_work_since_ = items.front().since;
                ++status_.batches;
            }
            contain("applying changes", [&] { run(items); });
            if (batches % kBatchesBeforeFlush == 0) flush_or_have_it_done();
        }
    }

    void run(std::vector<Item>& items) {
        std::vector<store::Change> changes;
        const Status committed = contain("applying changes", [&] { return apply(items, changes); });
        if (!committed && items.size() > 1) {
            // One of them cannot be stored; the others need not suffer for it.
            for (Item& item : items) {
                std::vector<Item> alone;
                alone.push_back(std::move(item));
                run(alone);
            }
            return;
        }
        if (!committed) {
            items.front().result = tl::unexpected(committed.error());
            changes.clear();
        }
        if (observer_ && !changes.empty()) {
            contain("publishing change notifications", [&] { observer_(changes); });
        }
        for (Item& item : items) answer(item);
    }

    /// One transaction. An error: nothing of it happened.
    Status apply(std::vector<Item>& items, std::vector<store::Change>& changes) {
        auto batch = CFSGATE_TRY(store_.begin());
        for (Item& item : items) {
            if (const Status ready = prepare(batch->view(), item.submission); !ready) {
                item.result = tl::unexpected(ready.error());
                continue;
            }
            const store::Applied applied = batch->apply(
                item.submission.operation, Stamp{NodeId(0), clock_()}, item.submission.annotate);
            if (applied.broken) return fail(applied.error, "the change could not be stored");
            if (!applied.ok) {
                item.result = fail(applied.error);
                continue;
            }
            item.result = Outcome{applied.bytes, applied.inode, applied.version, {}};
            changes.insert(changes.end(), applied.changes.begin(), applied.changes.end());
        }
        const auto sequence = batch->commit();
        if (!sequence) {
            changes.clear();
            return tl::unexpected(sequence.error());
        }
        for (Item& item : items) {
            if (item.result) item.result->sequence = *sequence;
        }
        return {};
    }

    void answer(Item& item) {
        if (!item.result || !store_.needs_flush(item.result->sequence)) {
            return complete(item.done, std::move(item.result));
        }
        const Sequence upto = item.result->sequence;
        const Need need = item.submission.need;
        if (need != Need::Durable) {
            complete(item.done, std::move(item.result));
            if (need == Need::Soon && !is_volatile(item.submission.operation))
                return leave_unattended(upto);
            if (need != Need::Flushing) return;
            MutexLock lock(mutex_);
            // The next one is begun by who closes, and serves more of them then.
            if (flushing_) return;
            waiters_.push_back({upto, item.since, [](const Status&) {}});
            return;
        }
        MutexLock lock(mutex_);
        waiters_.push_back(
            {upto, item.since,
             [this, done = std::move(item.done), result = std::move(item.result)](Status status) {
                 if (status) return complete(done, result);
                 complete(done, tl::unexpected(status.error()));
             }});
    }

    void complete(const Completion& done, Result<Outcome> result) {
        completed_.fetch_add(1, std::memory_order_relaxed);
        // A caller's trouble is not that of those behind it.
        contain("completing a change", [&] { done(std::move(result)); });
    }

    void flush_or_have_it_done() {
        if (NoFlushes::is_on() && !stopped_) return late_flushes_.wake();
        flush();
    }

    /// One flush answers everybody who waits by then; what arrives meanwhile gets the next.
    void flush() {
        {
            MutexLock lock(mutex_);
            if (flushing_ || waiters_.empty()) return;
            flushing_ = true;
        }
        for (;;) {
            std::vector<Waiter> waiters;
            {
                MutexLock lock(mutex_);
                if (waiters_.empty()) {
                    flushing_ = false;
                    flushed_.notify_all();
                    return;
                }
                waiters.swap(waiters_);
                in_work_since_ = waiters.front().since;
                ++status_.flushes;
            }
            Sequence upto;
            for (const Waiter& waiter : waiters) upto = std::max(upto, waiter.upto);
            about_to_wait();
            const Status status =
                contain("flushing the journal", [&] { return store_.sync(upto); });
            for (Waiter& waiter : waiters) {
                contain("completing a change", [&] { waiter.done(status); });
            }
        }
    }

    /// Wakes the thread only where it would not look by itself.
    void leave_unattended(Sequence record) {
        const SteadyTime flush_by = std::chrono::steady_clock::now() + soon_;
        bool first = false;
        {
            MutexLock lock(mutex_);
            first = unattended_.empty();
            unattended_.push_back({record, flush_by});
        }
        if (first) late_flushes_.wake();
    }

    /// The oldest one that no flush for others has covered.
    std::optional<Unattended> oldest_unattended() {
        MutexLock lock(mutex_);
        while (!unattended_.empty() && !store_.needs_flush(unattended_.front().record)) {
            unattended_.pop_front();
        }
        if (unattended_.empty()) return {};
        return unattended_.front();
    }

    /// The work of "journal flush".
    void flush_late() {
        flush();
        while (const auto oldest = oldest_unattended()) {
            const auto left = oldest->flush_by - std::chrono::steady_clock::now();
            if (left > left.zero()) {
                if (!late_flushes_.pause_until_woken(left)) return;
                flush();
                continue;
            }
            {
                MutexLock lock(mutex_);
                unattended_.clear();
            }
            sync(store_.journal_status().appended, [](const Status&) {});
        }
    }

    store::Store& store_;
    WallClock clock_;
    const std::chrono::milliseconds soon_;
    ChangeObserver observer_;
    std::atomic<std::uint64_t> completed_{0};
    std::atomic<bool> stopped_{false};  ///< "journal flush" has ended, or soon will

    mutable Mutex mutex_;
    std::vector<Item> queue_ CFSGATE_GUARDED_BY(mutex_);
    std::vector<Waiter> waiters_ CFSGATE_GUARDED_BY(mutex_);
    std::thread::id leader_
        CFSGATE_GUARDED_BY(mutex_);  ///< who applies; nobody if it is no thread's
    std::vector<std::thread::id> gatherers_ CFSGATE_GUARDED_BY(mutex_);  ///< once for each
    bool flushing_ CFSGATE_GUARDED_BY(mutex_) = false;
    CondVar flushed_;  ///< flushing_ is false again
    SteadyTime in_work_since_ CFSGATE_GUARDED_BY(mutex_);
    SequencerStatus status_ CFSGATE_GUARDED_BY(mutex_);
    std::deque<Unattended> unattended_ CFSGATE_GUARDED_BY(mutex_);
    Worker late_flushes_;  // ends before what it uses
};

}  // namespace

std::unique_ptr<Sequencer> make_local_sequencer(store::Store& store, WallClock clock,
                                                std::chrono::milliseconds soon) {
    return std::make_unique<LocalSequencer>(store, std::move(clock), soon);
}

}  // namespace cfsgate::replication
