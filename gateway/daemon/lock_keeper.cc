// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/lock_keeper.h"

#include <chrono>
#include <thread>
#include <utility>

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::milliseconds kLockFilePause{500};
constexpr std::chrono::milliseconds kLockFileIdle{30'000};
/// Lets `rm -r` of the whole directory finish, which a new file would cause to fail.
constexpr std::chrono::milliseconds kLockFileRestoreDelay{200};

}  // namespace

LockKeeper::LockKeeper(store::DirectoryLock lock, std::string directory, Logger log)
    : lock_(std::move(lock)), directory_(std::move(directory)), log_(std::move(log)) {
    worker_.repeat("lock-file", "checking the lock file", directory_, {}, [this] {
        restore_if_lost();
        return DirectoryWorker::Next{kLockFilePause,
                                     failure_logged_ ? kLockFilePause : kLockFileIdle};
    });
}

void LockKeeper::restore_if_lost() {
    if (lock_.holds_lock_file()) return;
    std::this_thread::sleep_for(kLockFileRestoreDelay);
    const Status restored = lock_.relock_file();
    if (restored) {
        log_->warn("lock file restored in {}: it was deleted or replaced while in use", directory_);
    } else if (!failure_logged_) {
        log_->error("lock file lost, retrying: {}", restored.error().detail);
    }
    failure_logged_ = !restored;
}

}  // namespace cfsgate::gateway::daemon
