// SPDX-License-Identifier: Apache-2.0
// Whether a store takes changes, and why not.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "store/base/mutex.h"
#include "store/base/result.h"

namespace cfsgate::store {

/// Two degrees. *Trouble*: the last change could not be stored, and the next one may be. *Failure*: no change
/// is taken until the store has recovered. Threads: any.
class Health {
public:
    /// False: changes are refused already.
    bool fail(std::string why, Errno cause) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        if (failure_) return false;
        failure_ = std::move(why);
        refusal_ = cause == Errno::NoSpace ? Errno::NoSpace : Errno::ReadOnly;
        return true;
    }
    /// Like fail(), but supersedes an earlier failure. False: this is the failure already.
    bool replace_failure(const std::string& why) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        refusal_ = Errno::ReadOnly;
        return std::exchange(failure_, why) != why;
    }
    void recover() CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        failure_.reset();
    }
    std::optional<std::string> failure() const CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        return failure_;
    }
    /// The error for a change after a failure: NoSpace if a full disk caused it, else ReadOnly.
    Status check_writable() const CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        if (failure_) return cfsgate::fail(refusal_, *failure_);
        return {};
    }

    /// False: the change before could not be stored either.
    bool begin_trouble(std::string why) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        trouble_ = std::move(why);
        return !in_trouble_.exchange(true);
    }
    /// A change was stored. False: so was the one before. Cheap, since every change asks.
    bool end_trouble() CFSGATE_EXCLUDES(mutex_) {
        if (!in_trouble_ || !in_trouble_.exchange(false)) return false;
        const MutexLock lock(mutex_);
        trouble_.reset();
        return true;
    }
    std::optional<std::string> trouble() const CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        return trouble_;
    }

private:
    mutable Mutex mutex_;
    std::optional<std::string> failure_ CFSGATE_GUARDED_BY(mutex_);
    Errno refusal_ CFSGATE_GUARDED_BY(mutex_) = Errno::ReadOnly;
    std::optional<std::string> trouble_ CFSGATE_GUARDED_BY(mutex_);
    std::atomic<bool> in_trouble_{false};
};

}  // namespace cfsgate::store
