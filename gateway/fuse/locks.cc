// SPDX-License-Identifier: Apache-2.0
// Callbacks for advisory locks. Each translates in, calls the table, translates out.
#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>

#include "gateway/fuse/callback.h"
#include "gateway/fuse/translate.h"

namespace cfsgate::gateway::fuse {
namespace {

/// libfuse has made the kernel's absolute bytes a start and a length, 0 for "to the end".
LockRange to_range(const struct flock& lock) {
    const auto first = static_cast<std::uint64_t>(lock.l_start);
    if (lock.l_len == 0) return {first, LockRange::kToTheEnd};
    return {first, first + static_cast<std::uint64_t>(lock.l_len) - 1};
}

struct flock to_flock(const LockHolder& holder) {
    struct flock out{};
    out.l_type = holder.type == LockType::Exclusive ? F_WRLCK : F_RDLCK;
    out.l_whence = SEEK_SET;
    out.l_start = static_cast<off_t>(holder.range.first);
    if (holder.range.last != LockRange::kToTheEnd) {
        out.l_len = static_cast<off_t>(holder.range.last - holder.range.first + 1);
    }
    out.l_pid = holder.pid;  // of another host: 0, which is nobody here
    return out;
}

LockRequest to_request(fuse_req_t request, const fuse_file_info* info, LockOwner::Kind kind,
                       LockType type) {
    LockRequest out;
    out.file = handle_of(adapter_of(request), info)->file->id();
    out.owner = FileLocks::owner(kind, info->lock_owner);
    out.type = type;
    out.charged_to = "uid " + std::to_string(fuse_req_ctx(request)->uid);
    return out;
}

void do_getlk(fuse_req_t request, fuse_ino_t, fuse_file_info* info, struct flock* lock) {
    MountAdapter& adapter = begin(request);
    const LockType type = lock->l_type == F_WRLCK ? LockType::Exclusive : LockType::Shared;
    LockRequest wanted = to_request(request, info, LockOwner::Kind::Range, type);
    wanted.range = to_range(*lock);
    struct flock answer = *lock;
    answer.l_type = F_UNLCK;
    if (const auto holder = adapter.files.locks().test(wanted)) answer = to_flock(*holder);
    fuse_reply_lock(request, &answer);
}

void unlock(MountAdapter& adapter, fuse_req_t request, const LockRequest& what) {
    const bool done = adapter.locks.unlock(what) == LockOutcome::Granted;
    fuse_reply_err(request, done ? 0 : ENOLCK);
}

void take_lock(MountAdapter& adapter, fuse_req_t request, const fuse_file_info* info,
               const LockRequest& wanted, bool waits) {
    const HandlePtr handle = handle_of(adapter, info);
    if (handle->file->is_reused()) return reply_error(request, fail(Errno::StaleHandle).value());
    adapter.locks.lock(request, handle, wanted, waits);
}

void do_setlk(fuse_req_t request, fuse_ino_t, fuse_file_info* info, struct flock* lock, int sleep) {
    MountAdapter& adapter = begin(request);
    const LockType type = lock->l_type == F_WRLCK ? LockType::Exclusive : LockType::Shared;
    LockRequest wanted = to_request(request, info, LockOwner::Kind::Range, type);
    wanted.range = to_range(*lock);
    wanted.pid = lock->l_pid;
    if (lock->l_type == F_UNLCK) return unlock(adapter, request, wanted);
    take_lock(adapter, request, info, wanted, sleep != 0);
}

void do_flock(fuse_req_t request, fuse_ino_t, fuse_file_info* info, int operation) {
    MountAdapter& adapter = begin(request);
    const LockType type = (operation & LOCK_EX) != 0 ? LockType::Exclusive : LockType::Shared;
    LockRequest wanted = to_request(request, info, LockOwner::Kind::WholeFile, type);
    wanted.pid = fuse_req_ctx(request)->pid;
    if ((operation & LOCK_UN) != 0) return unlock(adapter, request, wanted);
    take_lock(adapter, request, info, wanted, (operation & LOCK_NB) == 0);
}

}  // namespace

void add_lock_operations(fuse_lowlevel_ops& operations) {
    // With these libfuse tells the kernel that locks are ours (FUSE_CAP_POSIX_LOCKS, _FLOCK_LOCKS).
    operations.getlk = Callback<do_getlk>::run;
    operations.setlk = Callback<do_setlk>::run;
    operations.flock = Callback<do_flock>::run;
}

}  // namespace cfsgate::gateway::fuse
