// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include "replication/sequencer.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::nfs {

/// Passes on to a real one, and while it holds, keeps what is submitted: a group that does not
/// answer. Threads: any.
class HoldingSequencer final : public replication::Sequencer {
public:
    explicit HoldingSequencer(std::unique_ptr<replication::Sequencer> real)
        : real_(std::move(real)) {}

    void hold() {
        const MutexLock lock(mutex_);
        holding_ = true;
    }
    /// What it holds goes its way, and what comes.
    void release() {
        std::vector<std::function<void()>> held;
        {
            const MutexLock lock(mutex_);
            holding_ = is_behind_ = false;
            held.swap(held_);
        }
        for (const auto& one : held) one();
    }
    void set_quorate(bool quorate) { quorate_ = quorate; }
    /// Until release(), as a node that has gained quorum and awaits its state sync.
    void fall_behind() {
        is_behind_ = true;
        hold();
    }
    void lose_outcomes() { losing_ = true; }
    void throw_at_submit(bool on) { throwing_ = on; }
    std::size_t held() const {
        const MutexLock lock(mutex_);
        return held_.size();
    }

    bool quorate() const override { return quorate_; }
    bool shows_quorum() const override { return quorate_ && !is_behind_; }
    void catch_up(replication::SyncCompletion done) override {
        if (!is_behind_ || !keep([done] { done({}); })) done({});
    }
    void submit(replication::Submission submission, replication::Completion done) override {
        if (throwing_) throw std::runtime_error("thrown by a test");
        if (losing_) return done(fail(Errno::TimedOut));
        auto pass = [this, submission = std::move(submission), done = std::move(done)] {
            real_->submit(submission, done);
        };
        if (!keep(pass)) pass();
    }
    void sync(Sequence upto, replication::SyncCompletion done) override {
        auto pass = [this, upto, done = std::move(done)] { real_->sync(upto, done); };
        if (!keep(pass)) pass();
    }
    void observe_changes(replication::ChangeObserver observer) override {
        real_->observe_changes(std::move(observer));
    }
    replication::SequencerStatus status() const override { return real_->status(); }

private:
    bool keep(const std::function<void()>& pass) {
        const MutexLock lock(mutex_);
        if (holding_) held_.push_back(pass);
        return holding_;
    }

    std::unique_ptr<replication::Sequencer> real_;
    std::atomic<bool> quorate_{true};
    std::atomic<bool> is_behind_{false};
    std::atomic<bool> losing_{false};
    std::atomic<bool> throwing_{false};
    mutable Mutex mutex_;
    bool holding_ CFSGATE_GUARDED_BY(mutex_) = false;
    std::vector<std::function<void()>> held_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::nfs
