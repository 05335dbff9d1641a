// SPDX-License-Identifier: Apache-2.0
// The cluster-wide locks that Proxmox VE holds while it changes a file.
#pragma once

#include <chrono>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/model/operation.h"

namespace cfsgate::gateway::daemon {

class TreeAccess;

/// Names of directories in priv/lock.
using LockNames = std::set<std::string>;

/// The locks that guard the files that `operations` change.
LockNames locks_for(const std::vector<Operation>& operations);

/// Holds all of a set of locks or none, so that it cannot deadlock with a process that nests them.
/// Without the directory priv/lock no Proxmox VE service is using locks, and none is taken.
/// Threads: one.
class FileLocks {
public:
    FileLocks(TreeAccess& tree, std::stop_token stop) : tree_(tree), stop_(std::move(stop)) {}
    ~FileLocks() { release(); }
    FileLocks(const FileLocks&) = delete;
    FileLocks& operator=(const FileLocks&) = delete;

    bool holds(const LockNames& names) const;
    /// False if another process holds one of them.
    Result<bool> try_take(const LockNames& names);
    /// Errors: Busy, naming the lock, if it is still held after `wait`.
    Status take(const LockNames& names, std::chrono::seconds wait);
    /// Call between operations: others may break a lock that was not renewed for two minutes.
    Status renew_if_due();

private:
    void release();

    TreeAccess& tree_;
    std::stop_token stop_;
    LockNames held_;
    LockNames unneeded_;
    std::string contended_;
    std::chrono::steady_clock::time_point renewed_;
};

}  // namespace cfsgate::gateway::daemon
