// SPDX-License-Identifier: Apache-2.0
// One answer to one request of the kernel, whoever comes first: the result or an interrupt.
#pragma once

#define FUSE_USE_VERSION 312
#include <atomic>
#include <cerrno>
#include <chrono>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>

#include <fuse3/fuse_lowlevel.h>

#include "gateway/file_system/file_system.h"
#include "store/base/chores.h"
#include "store/base/contain.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

/// A request under way. The kernel's memory for it ends with the answer. If nobody answers, since an
/// exception came in between, its end does, with EIO.
class Reply {
public:
    explicit Reply(fuse_req_t request, std::function<void()> given_up = {})
        : request_(request), given_up_(std::move(given_up)) {
        made_on_this_thread() = true;
    }
    ~Reply() { error(Errno::InputOutput); }
    Reply(const Reply&) = delete;
    Reply& operator=(const Reply&) = delete;

    /// Since the present callback began (callback.h).
    static bool& made_on_this_thread() {
        static thread_local bool made = false;
        return made;
    }

    /// True for the one who may answer.
    bool claim() { return !answered_.exchange(true); }
    bool answered() const { return answered_; }
    fuse_req_t request() const { return request_; }
    /// Unless it is answered, which returns false: calls `answer` with the request, which must answer it, and do so last.
    template <class Answer>
    bool by(const Answer& answer) {
        if (!claim()) return false;
        const bool done = contain("replying to a FUSE request", [&] { answer(request_); });
        if (!done) fuse_reply_err(request_, EIO);
        return true;
    }

    void error(Errno code) {
        if (claim()) fuse_reply_err(request_, to_file_error(code));
    }
    void success() {
        if (claim()) fuse_reply_err(request_, 0);
    }
    /// The caller does not wait any more. False: there was an answer already.
    bool give_up() {
        if (!claim()) return false;
        if (given_up_) contain("canceling a FUSE request", given_up_);
        fuse_reply_err(request_, EINTR);
        return true;
    }

private:
    fuse_req_t request_;
    const std::function<void()> given_up_;
    std::atomic<bool> answered_{false};
};

using ReplyPtr = std::shared_ptr<Reply>;

/// Answers an interrupted request with EINTR if it is stalled and its caller has a stop signal pending
/// (pending_signals.h). The kernel sends one interrupt per request, for any signal, so the caller is
/// checked repeatedly until the request completes or reaches its deadline.
/// Owns the thread "fuse-interrupts", which does all reading of /proc. Threads: any.
class Interrupts {
public:
    void stop() { checks_.stop(); }

    /// The request's reply, answered early if its caller gives up; `given_up` is called right before that.
    ReplyPtr watch(fuse_req_t request, std::function<void()> given_up = {})
        CFSGATE_EXCLUDES(mutex_);
    std::uint64_t count() const { return count_.load(std::memory_order_relaxed); }

private:
    static void on_interrupt(fuse_req_t request, void* self) noexcept;
    void interrupted(fuse_req_t request) CFSGATE_EXCLUDES(mutex_);
    /// `caller`: a thread ID.
    void check(pid_t caller, const std::weak_ptr<Reply>& watched);
    void sweep() CFSGATE_REQUIRES(mutex_);

    Mutex mutex_;
    std::unordered_map<fuse_req_t, std::weak_ptr<Reply>> watched_ CFSGATE_GUARDED_BY(mutex_);
    std::size_t sweep_at_ CFSGATE_GUARDED_BY(mutex_) = 256;
    std::atomic<std::uint64_t> count_{0};
    Chores checks_{"fuse-interrupts",
                   "checking a caller's pending signals"};  ///< last, so it stops first
};

}  // namespace cfsgate::gateway::fuse
