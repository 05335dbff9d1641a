// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "store/base/log.h"
#include "store/base/worker.h"
#include "store/files/directory_lock.h"

namespace cfsgate::gateway::daemon {

/// Holds the state directory's lock while the daemon runs, and restores the lock file if it is
/// deleted: pmxcfs and older cfsgate binaries check nothing else before they write.
/// Owns the thread "lock-file".
class LockKeeper {
public:
    /// `lock` must be exclusive.
    LockKeeper(store::DirectoryLock lock, std::string directory, Logger log);

private:
    void restore_if_lost();

    store::DirectoryLock lock_;
    const std::string directory_;
    const Logger log_;
    bool failure_logged_ = false;
    DirectoryWorker worker_;  ///< last: its thread uses the other members
};

}  // namespace cfsgate::gateway::daemon
