// SPDX-License-Identifier: Apache-2.0
#include "store/files/directory_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <thread>

#include "store/base/directories.h"
#include "store/files/orphaned_lock.h"

namespace cfsgate::store {
namespace {

constexpr const char* kLockFileName = ".pmxcfs.lockfile";

tl::unexpected<Error> refuse_held(const std::string& path, const std::string& holder) {
    return fail(Errno::Busy, "cannot lock " + path + ": held by " + holder +
                                 "; stop the daemon that uses this state directory first. "
                                 "Deleting the lock file does not release the lock");
}

Status try_flock(const UniqueFd& fd, int mode, const std::string& path) {
    if (::flock(fd.get(), mode | LOCK_NB) == 0) return {};
    if (errno != EWOULDBLOCK && errno != EINTR) return fail_posix(errno, "cannot lock " + path);
    return refuse_held(path, "another process");
}

}  // namespace

/// The lock file comes last, so that a refused attempt does not create it.
Result<DirectoryLock> DirectoryLock::try_lock(const std::string& directory, int mode) {
    UniqueFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, directory);
    CFSGATE_TRY(try_flock(fd, mode, directory));
    if (const auto holder = find_orphaned_lock(directory, kLockFileName)) {
        return refuse_held(directory, "process " + std::to_string(*holder));
    }
    DirectoryLock lock(directory, std::move(fd));
    CFSGATE_TRY(lock.lock_file(mode));
    return lock;
}

Status DirectoryLock::lock_file(int mode) {
    const std::string file = path_ + "/" + kLockFileName;
    const int flags = mode == LOCK_EX ? O_RDWR | O_CREAT | O_NOFOLLOW : O_RDONLY;
    UniqueFd fd(::openat(directory_.get(), kLockFileName, flags | O_CLOEXEC, 0600));
    if (!fd.valid() && errno == ENOENT && mode == LOCK_SH) return {};
    if (!fd.valid()) return fail_posix(errno, file);
    CFSGATE_TRY(try_flock(fd, mode, file));
    file_ = std::move(fd);
    return {};
}

Result<DirectoryLock> DirectoryLock::acquire(const std::string& directory,
                                             std::chrono::seconds patience) {
    CFSGATE_TRY(check_only_root_writes(directory));
    for (std::chrono::seconds waited{0};; waited += std::chrono::seconds(1)) {
        auto lock = try_lock(directory, LOCK_EX);
        if (lock || lock.error().code != Errno::Busy || waited >= patience) return lock;
        std::this_thread::sleep_for(std::chrono::seconds(1));
    }
}

Result<std::optional<DirectoryLock>> DirectoryLock::share(const std::string& directory) {
    auto lock = try_lock(directory, LOCK_SH);
    if (!lock && lock.error().code == Errno::NotFound) return std::optional<DirectoryLock>();
    return std::optional(CFSGATE_TRY(std::move(lock)));
}

bool DirectoryLock::holds_lock_file() const {
    struct stat named{};
    struct stat held{};
    return ::fstatat(directory_.get(), kLockFileName, &named, AT_SYMLINK_NOFOLLOW) == 0 &&
           ::fstat(file_.get(), &held) == 0 && named.st_dev == held.st_dev &&
           named.st_ino == held.st_ino;
}

Status DirectoryLock::relock_file() { return holds_lock_file() ? Status() : lock_file(LOCK_EX); }

}  // namespace cfsgate::store
