// SPDX-License-Identifier: Apache-2.0
// Only the holder of its lock may touch a state directory.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::store {

/// Holds two flocks: one on the directory itself, which outlasts the deletion of any file, and one
/// on `<directory>/.pmxcfs.lockfile`, the only one that pmxcfs and older cfsgate binaries take. Such
/// a process counts as a holder even if its lock file has been deleted (orphaned_lock.h).
/// The kernel drops both when the process ends; an executed program inherits neither.
class DirectoryLock {
public:
    /// Tries every second until `patience` has passed. Errors: Busy (detail says what to do);
    /// NoAccess where others could write to the directory; and what the system says.
    static Result<DirectoryLock> acquire(const std::string& directory,
                                         std::chrono::seconds patience);

    /// For reading alone: nothing is created, and several may read. Nothing if the directory does
    /// not exist. Errors: Busy, and what the system says.
    static Result<std::optional<DirectoryLock>> share(const std::string& directory);

    /// Whether the lock file's name still refers to the file that is locked.
    bool holds_lock_file() const;
    /// After acquire(): locks the current lock file, creating it if necessary, in place of one that
    /// was deleted or replaced. Errors: Busy; NotFound if the directory was deleted; system errors.
    Status relock_file();

private:
    DirectoryLock(std::string path, UniqueFd directory)
        : path_(std::move(path)), directory_(std::move(directory)) {}
    /// `mode`: LOCK_EX or LOCK_SH.
    static Result<DirectoryLock> try_lock(const std::string& directory, int mode);
    Status lock_file(int mode);

    std::string path_;
    UniqueFd directory_;
    UniqueFd file_;  ///< none for a reader that found no lock file
};

}  // namespace cfsgate::store
