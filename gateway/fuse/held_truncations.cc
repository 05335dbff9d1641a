// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/held_truncations.h"

#include <pthread.h>

#include <algorithm>

#include "store/base/contain.h"

namespace cfsgate::gateway::fuse {
namespace {

/// A shell writes within microseconds of the close that precedes its command's output.
constexpr std::chrono::milliseconds kAfterFlush{20};
/// While there are requests that nobody has taken, it is looked that often, and no longer than that.
constexpr std::chrono::milliseconds kBetweenLooksAtRequests{5};
constexpr std::chrono::milliseconds kLongestHold{500};
/// The kernel sends the two halves of an open(O_TRUNC) one behind the other.
constexpr std::chrono::milliseconds kBetweenHalves{200};
constexpr std::size_t kOpenersMax = 4096;

}  // namespace

HeldTruncations::HeldTruncations(Publish publish, std::function<bool()> has_more)
    : publish_(std::move(publish)), has_more_(std::move(has_more)) {
    thread_ = std::thread([this] { run(); });
    ::pthread_setname_np(thread_.native_handle(), "fuse-held");
}

void HeldTruncations::stop() {
    std::deque<Pending> left;
    {
        MutexLock lock(mutex_);
        stopping_ = true;
        left.swap(flushed_);
        changed_.notify_one();
    }
    if (thread_.joinable()) thread_.join();
    for (const Pending& pending : left) {
        const HandlePtr handle = pending.handle.lock();
        if (handle && take(handle)) publish_(handle);
    }
}

void HeldTruncations::count_hold(FileId id) {
    ++waiting_[id].holds;
    inodes_waited_for_.store(waiting_.size(), std::memory_order_release);
}

void HeldTruncations::opened(const HandlePtr& handle) {
    MutexLock lock(mutex_);
    if (last_opened_.size() >= kOpenersMax) {
        std::erase_if(last_opened_,
                      [](const auto& entry) { return entry.second.handle.expired(); });
    }
    last_opened_[handle->opener.pid] = {std::chrono::steady_clock::now(), handle};
}

bool HeldTruncations::hold(const Caller& caller, FileId id) {
    MutexLock lock(mutex_);
    const auto found = last_opened_.find(caller.pid);
    if (found == last_opened_.end()) return false;
    const HandlePtr handle = found->second.handle.lock();
    const auto age = std::chrono::steady_clock::now() - found->second.at;
    last_opened_.erase(found);
    if (age > kBetweenHalves) return false;
    if (!handle || handle->file->id() != id || handle->hold != Handle::Hold::None) return false;
    handle->set_hold(Handle::Hold::Held);
    handle->file->overwrite();
    add_holder(handle);
    count_.fetch_add(1, std::memory_order_relaxed);
    return true;
}

bool HeldTruncations::held(const HandlePtr& handle) const {
    MutexLock lock(mutex_);
    return handle->hold != Handle::Hold::None && !handle->refused;
}

void HeldTruncations::add_holder(const HandlePtr& handle) {
    handle->overtaken = false;
    std::erase_if(holders_, [](const auto& holder) { return holder.second.expired(); });
    holders_.emplace(handle->file->id(), handle);
    holders_count_.store(holders_.size(), std::memory_order_release);
}

void HeldTruncations::drop_holder(const HandlePtr& handle) {
    const auto [first, last] = holders_.equal_range(handle->file->id());
    for (auto at = first; at != last;) {
        const HandlePtr one = at->second.lock();
        at = one == nullptr || one == handle ? holders_.erase(at) : std::next(at);
    }
    holders_count_.store(holders_.size(), std::memory_order_release);
}

std::vector<HandlePtr> HeldTruncations::holders_of(FileId id) const {
    std::vector<HandlePtr> found;
    const auto [first, last] = holders_.equal_range(id);
    for (auto at = first; at != last; ++at) {
        if (HandlePtr one = at->second.lock()) found.push_back(std::move(one));
    }
    return found;
}

void HeldTruncations::changed(const std::vector<store::Change>& changes) {
    if (holders_count_.load(std::memory_order_acquire) == 0) return;
    const MutexLock lock(mutex_);
    for (const store::Change& change : changes) {
        if (!change.has_new_content) continue;
        for (const HandlePtr& handle : holders_of(to_file_id(change.inode))) {
            handle->overtaken = true;
            handle->keep_hold(Handle::Hold::Overtaken);
        }
    }
}

bool HeldTruncations::is_overtaken(const HandlePtr& handle) const {
    const MutexLock lock(mutex_);
    return handle->overtaken;
}

HandlePtr HeldTruncations::take_own(const Caller& caller, FileId id) {
    if (holders_count_.load(std::memory_order_acquire) == 0) return nullptr;
    std::vector<HandlePtr> holders;
    {
        const MutexLock lock(mutex_);
        holders = holders_of(id);
    }
    for (const HandlePtr& handle : holders) {
        if (handle->opener.pid == caller.pid && take(handle)) return handle;
    }
    return nullptr;
}

bool HeldTruncations::is_held_by(pid_t thread, FileId id) const {
    std::vector<HandlePtr> holders;  // the end of one may take other locks
    const MutexLock lock(mutex_);
    holders = holders_of(id);
    return thread != 0 && std::ranges::any_of(holders, [thread](const HandlePtr& handle) {
               return handle->opener.pid == thread && handle->hold != Handle::Hold::None;
           });
}

std::vector<HandlePtr> HeldTruncations::take_others(FileId id, const HandlePtr& handle) {
    if (holders_count_.load(std::memory_order_acquire) == 0) return {};
    std::vector<HandlePtr> others;
    {
        const MutexLock lock(mutex_);
        others = holders_of(id);
    }
    std::erase_if(others, [&](const HandlePtr& other) { return other == handle || !take(other); });
    return others;
}

bool HeldTruncations::take(const HandlePtr& handle) {
    const MutexLock lock(mutex_);
    return !handle->refused && take_hold(handle);
}

bool HeldTruncations::take_for_write(const HandlePtr& handle) {
    const MutexLock lock(mutex_);
    handle->refused = false;
    return take_hold(handle);
}

bool HeldTruncations::take_hold(const HandlePtr& handle) {
    // Any request on the handle ends the open, so a later truncate(2) is one of its own.
    const auto found = last_opened_.find(handle->opener.pid);
    if (found != last_opened_.end() && found->second.handle.lock() == handle)
        last_opened_.erase(found);
    handle->missed = handle->hold == Handle::Hold::None;
    if (handle->missed) return false;
    if (handle->hold == Handle::Hold::Held) count_hold(handle->file->id());
    // It counts until published() says that it can be read.
    handle->hold = Handle::Hold::None;
    return true;
}

void HeldTruncations::flushed(const HandlePtr& handle) {
    MutexLock lock(mutex_);
    if (handle->hold != Handle::Hold::Held || handle->refused) return;
    handle->set_hold(Handle::Hold::Flushed);
    count_hold(handle->file->id());
    const auto now = std::chrono::steady_clock::now();
    flushed_.push_back({now + kAfterFlush, now + kLongestHold, handle});
    changed_.notify_one();
}

bool HeldTruncations::pending(FileId id) const {
    if (inodes_waited_for_.load(std::memory_order_acquire) == 0) return false;
    MutexLock lock(mutex_);
    return waiting_.contains(id);
}

bool HeldTruncations::wait(FileId id, std::function<void()> then) {
    MutexLock lock(mutex_);
    const auto found = waiting_.find(id);
    if (found == waiting_.end()) return false;
    found->second.then.push_back(std::move(then));
    return true;
}

void HeldTruncations::published(const HandlePtr& handle) {
    {
        const MutexLock lock(mutex_);
        if (!has_left_) handle->keep_hold(Handle::Hold::None);
        drop_holder(handle);
    }
    let_go(handle->file->id());
}

void HeldTruncations::refused(const HandlePtr& handle) {
    {
        const MutexLock lock(mutex_);
        // The file keeps what was written meanwhile.
        const bool is_late = handle->missed || handle->overtaken;
        handle->refused = !is_late;
        handle->hold = is_late ? Handle::Hold::None : Handle::Hold::Held;
        if (!has_left_) handle->keep_hold(Handle::Hold::None);
        if (is_late) drop_holder(handle);
    }
    let_go(handle->file->id());
}

void HeldTruncations::let_go(FileId id) {
    std::vector<std::function<void()>> then;
    {
        MutexLock lock(mutex_);
        const auto found = waiting_.find(id);
        if (found == waiting_.end() || --found->second.holds > 0) return;
        then = std::move(found->second.then);
        waiting_.erase(found);
        inodes_waited_for_.store(waiting_.size(), std::memory_order_release);
    }
    for (const auto& go_on : then) go_on();
}

void HeldTruncations::restore(const HandlePtr& handle, Handle::Hold hold) {
    if (hold == Handle::Hold::None) return;
    {
        MutexLock lock(mutex_);
        handle->set_hold(Handle::Hold::Held);
        add_holder(handle);
        handle->overtaken = hold == Handle::Hold::Overtaken;
        if (handle->overtaken) handle->keep_hold(hold);
    }
    if (hold == Handle::Hold::Flushed) flushed(handle);
}

void HeldTruncations::leave() {
    // Their end is an answer, which goes nowhere now.
    std::unordered_map<FileId, Waiting> waiting;
    MutexLock lock(mutex_);
    has_left_ = true;
    flushed_.clear();
    waiting.swap(waiting_);
    inodes_waited_for_ = 0;
}

/// The write may be among the requests that nobody has taken. Without any it waits once more, for one that was taken
/// at this moment.
bool HeldTruncations::may_wait(Pending& pending) const {
    const auto now = std::chrono::steady_clock::now();
    if (now < pending.deadline) return true;
    const bool has_none = !has_more_();
    if (now >= pending.latest || (has_none && pending.had_no_requests)) return false;
    pending.had_no_requests = has_none;
    pending.deadline = now + kBetweenLooksAtRequests;
    return true;
}

void HeldTruncations::run() {
    for (;;) {
        HandlePtr handle;
        {
            MutexLock lock(mutex_);
            while (flushed_.empty() && !stopping_) changed_.wait(mutex_);
            if (stopping_) return;
            Pending& next = flushed_.front();
            if (may_wait(next)) {
                changed_.wait_until(mutex_, next.deadline);
                continue;
            }
            handle = next.handle.lock();
            flushed_.pop_front();
        }
        contain("committing a deferred truncation", [&] {
            if (handle && take(handle)) publish_(handle);
        });
    }
}

}  // namespace cfsgate::gateway::fuse
