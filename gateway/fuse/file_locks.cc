// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/file_locks.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>

#include "store/base/about_to_wait.h"

namespace cfsgate::gateway::fuse {
namespace {

/// So many files with range locks are remembered. Beyond that, each close is treated as one that ends locks.
constexpr std::size_t kFilesRememberedMax = 65536;

/// How long a lock on its way to being free is waited for.
constexpr std::chrono::milliseconds kBetweenTries{2};
constexpr int kTriesMax = 10;
/// So many threads may do so at once: there are few, and all callers need them.
constexpr int kTryingMax = 8;

int to_error(LockOutcome outcome) {
    switch (outcome) {
        case LockOutcome::Granted: return 0;
        case LockOutcome::Conflict:
        case LockOutcome::Waiting: return EAGAIN;
        case LockOutcome::Deadlock: return EDEADLK;
        case LockOutcome::NoRoom: return ENOLCK;
    }
    return ENOLCK;
}

}  // namespace

LockOwner FileLocks::owner(LockOwner::Kind kind, std::uint64_t name) {
    return {kind, {}, std::to_string(name)};
}

void FileLocks::stop() {
    std::unordered_map<fuse_req_t, WaitingPtr> left;
    {
        MutexLock lock(mutex_);
        left.swap(waiting_);
    }
    for (const auto& [request, waiting] : left) {
        table_.cancel(waiting->wait);
        if (waiting->reply.claim()) fuse_reply_err(request, EINTR);
    }
}

/// Before the lock is there: its handle may be released by then.
void FileLocks::note(const HandlePtr& handle, const LockRequest& wanted) {
    MutexLock lock(mutex_);
    owners_[handle.get()].insert(wanted.owner);
    if (wanted.owner.kind == LockOwner::Kind::Range && range_locked_.size() < kFilesRememberedMax) {
        range_locked_.insert(wanted.file.value());
    }
}

void FileLocks::lock(fuse_req_t request, const HandlePtr& handle, const LockRequest& wanted,
                     bool wait) {
    note(handle, wanted);
    if (wait) return lock_or_wait(request, handle, wanted);
    LockOutcome outcome = table_.try_lock(wanted);
    // close() returns before the kernel's RELEASE, which frees the lock, has come, and another thread may take that.
    // Scripts that call `flock -n` one after the other must not find the lock of the one before.
    if (wanted.owner.kind == LockOwner::Kind::WholeFile && outcome == LockOutcome::Conflict) {
        const bool may_sleep = ++trying_again_ <= kTryingMax;
        for (int i = 0; may_sleep && outcome == LockOutcome::Conflict && i < kTriesMax; ++i) {
            about_to_wait();
            std::this_thread::sleep_for(kBetweenTries);
            outcome = table_.try_lock(wanted);
        }
        --trying_again_;
    }
    if (outcome == LockOutcome::Granted)
        note(handle, wanted);  // a close by another thread may have come in between
    keep(wanted.file, wanted.owner, handle->number, handle->opener.uid);
    fuse_reply_err(request, to_error(outcome));
}

void FileLocks::lock_or_wait(fuse_req_t request, const HandlePtr& handle,
                             const LockRequest& wanted) {
    const auto waiting = std::make_shared<Waiting>(request);
    {
        MutexLock lock(mutex_);
        waiting_[request] = waiting;
    }
    // Before it may wait: from then on it may be answered by others, and its memory go.
    fuse_req_interrupt_func(request, &FileLocks::on_interrupt, this);
    const auto keep_lock = [this, handle, wanted] {
        note(handle, wanted);
        keep(wanted.file, wanted.owner, handle->number, handle->opener.uid);
    };
    const auto made = table_.lock(wanted, [this, waiting, keep_lock] {
        keep_lock();
        answer(waiting, 0);
    });
    if (made.outcome != LockOutcome::Waiting) {
        keep_lock();
        return answer(waiting, to_error(made.outcome));
    }
    bool interrupted = false;
    {
        MutexLock lock(mutex_);
        waiting->wait = made.wait;
        interrupted = waiting->interrupted;
    }
    if (interrupted && table_.cancel(made.wait)) answer(waiting, EINTR);
}

void FileLocks::answer(const WaitingPtr& waiting, int error) {
    {
        MutexLock lock(mutex_);
        const auto found = waiting_.find(waiting->reply.request());
        if (found != waiting_.end() && found->second == waiting) waiting_.erase(found);
    }
    if (waiting->reply.claim()) fuse_reply_err(waiting->reply.request(), error);
}

void FileLocks::on_interrupt(fuse_req_t request, void* self) noexcept {
    contain("handling a FUSE interrupt",
            [&] { static_cast<FileLocks*>(self)->interrupted(request); });
}

void FileLocks::interrupted(fuse_req_t request) {
    WaitingPtr waiting;
    {
        MutexLock lock(mutex_);
        const auto found = waiting_.find(request);
        if (found == waiting_.end()) return;
        waiting = found->second;
        waiting->interrupted = true;
        if (waiting->wait == LockTable::WaitId()) return;  // whoever is about to wait looks at it
    }
    if (table_.cancel(waiting->wait)) answer(waiting, EINTR);
}

// --- For the next process ---

void FileLocks::keep(FileId file, const LockOwner& owner, std::uint64_t handle, std::uint32_t uid) {
    const auto holders = table_.holders(file);
    MutexLock lock(mutex_);
    std::vector<LockSlot*>& kept = kept_[{file, owner}];
    // The new ones first: whoever reads both has what was held, and perhaps more of it.
    std::vector<LockSlot*> now;
    for (const LockHolder& holder : holders) {
        if (holder.owner != owner) continue;
        LockSlot* const slot = slots_.take();
        if (slot == nullptr) break;
        slot->file = file.value();
        slot->handle = handle;
        slot->owner = std::stoull(owner.bytes);
        slot->first = holder.range.first;
        slot->last = holder.range.last;
        slot->uid = uid;
        slot->pid = holder.pid;
        slot->is_whole_file = owner.kind == LockOwner::Kind::WholeFile ? 1 : 0;
        slot->is_exclusive = holder.type == LockType::Exclusive ? 1 : 0;
        slot->number = 1;
        now.push_back(slot);
    }
    for (LockSlot* const slot : kept) slots_.give_back(slot);
    if (now.empty()) {
        kept_.erase({file, owner});
    } else {
        kept = std::move(now);
    }
}

void FileLocks::drop(FileId file, const LockOwner& owner) {
    MutexLock lock(mutex_);
    if (kept_.empty()) return;
    const auto found = kept_.find({file, owner});
    if (found == kept_.end()) return;
    for (LockSlot* const slot : found->second) slots_.give_back(slot);
    kept_.erase(found);
}

void FileLocks::restore(const std::vector<HandlePtr>& handles) {
    std::vector<LockSlot*> left;
    {
        MutexLock lock(mutex_);
        slots_.for_each([&](LockSlot& slot) { left.push_back(&slot); });
    }
    for (LockSlot* const slot : left) {
        const auto handle = std::find_if(handles.begin(), handles.end(), [&](const HandlePtr& one) {
            return one->number == slot->handle;
        });
        LockRequest held;
        held.file = FileId(slot->file);
        held.owner =
            owner(slot->is_whole_file != 0 ? LockOwner::Kind::WholeFile : LockOwner::Kind::Range,
                  slot->owner);
        held.type = slot->is_exclusive != 0 ? LockType::Exclusive : LockType::Shared;
        held.range = {slot->first, slot->last};
        held.pid = slot->pid;
        held.charged_to = "uid " + std::to_string(slot->uid);
        if (handle != handles.end() && !(*handle)->file->is_reused()) {
            note(*handle, held);
            table_.try_lock(held);
        }
        MutexLock lock(mutex_);
        if (handle == handles.end()) {
            slots_.give_back(slot);
        } else {
            kept_[{held.file, held.owner}].push_back(slot);
        }
    }
}

// --- The end of locks ---

LockOutcome FileLocks::unlock(const LockRequest& what) {
    const LockOutcome outcome = table_.unlock(what.file, what.owner, what.range);
    std::uint64_t handle = 0;
    std::uint32_t uid = 0;
    {
        MutexLock lock(mutex_);
        const auto found = kept_.find({what.file, what.owner});
        if (found == kept_.end()) return outcome;
        handle = found->second.front()->handle;
        uid = found->second.front()->uid;
    }
    keep(what.file, what.owner, handle, uid);
    return outcome;
}

void FileLocks::flushed(FileId id, std::uint64_t name) {
    const LockOwner closed = owner(LockOwner::Kind::Range, name);
    {
        // A lock that it takes later, through another handle, does not end with those of before: a child may still have them.
        const MutexLock lock(mutex_);
        for (auto& [handle, owners] : owners_) {
            if (handle->file->id() == id) owners.erase(closed);
        }
    }
    table_.release(id, closed);
    drop(id, closed);
}

void FileLocks::released(const HandlePtr& handle) {
    std::set<LockOwner> owners;
    {
        MutexLock lock(mutex_);
        const auto found = owners_.find(handle.get());
        if (found == owners_.end()) return;
        owners = std::move(found->second);
        owners_.erase(found);
    }
    for (const LockOwner& one : owners) {
        table_.release(handle->file->id(), one);
        drop(handle->file->id(), one);
    }
}

bool FileLocks::needs_flush(FileId id) const {
    MutexLock lock(mutex_);
    return range_locked_.size() >= kFilesRememberedMax || range_locked_.contains(id.value());
}

}  // namespace cfsgate::gateway::fuse
