// SPDX-License-Identifier: Apache-2.0
// The cluster-wide locks that Proxmox VE holds while it changes a file.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "gateway/changes/tree_writer.h"

namespace cfsgate::gateway::daemon {

/// Names of directories in priv/lock.
using LockNames = std::set<std::string>;

/// The files whose content or name the steps change.
std::set<std::string> changed_files(const std::vector<store::Step>& steps);
/// The cluster locks that guard them.
LockNames locks_for(const std::vector<store::Step>& steps);

/// Holds all of a set of locks or none, so that it cannot deadlock with a process that nests them.
/// Without the directory priv/lock no Proxmox VE service is using locks, and none is taken.
/// Threads: one.
class FileLocks {
public:
    /// Borrows `writer`.
    explicit FileLocks(TreeWriter& writer) : writer_(writer) {}
    ~FileLocks();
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

    TreeWriter& writer_;
    LockNames held_;
    bool is_unneeded_ = false;
    std::string contended_;
    std::chrono::steady_clock::time_point renewed_;
};

}  // namespace cfsgate::gateway::daemon
