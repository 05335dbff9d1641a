// SPDX-License-Identifier: Apache-2.0
// systemd keeps open files for the next process of a unit (sd_pid_notify_with_fds(3), FDSTORE=1). Where
// the daemon is not a unit's, nothing is kept.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {

// The names of what outlives the process.
inline constexpr const char* kTreeDescriptor = "tree.mdb";
inline constexpr const char* kMountDescriptor = "fuse";
inline constexpr const char* kMountMemoryDescriptor = "fuse-memory";
inline constexpr const char* kProgramDescriptor = "program";
inline constexpr const char* kIpcDescriptor = "ipc";  ///< listens for clients of the IPC service

/// Open files with their names; borrowed.
using KeptFiles = std::vector<std::pair<std::string, int>>;

/// Open files with names. Threads: any, after the constructor; one at a time for take().
class DescriptorStore {
public:
    /// Takes over what systemd has passed to this process. Before any other thread, since it changes
    /// the environment.
    DescriptorStore();

    /// Whether anybody keeps files for this process.
    bool works() const { return works_; }
    /// Whether an earlier process has passed any file to this one. A stop leaves none.
    bool has_inherited() const { return !taken_.empty(); }
    /// The file that the process before has kept; invalid if there is none. systemd keeps it all the same, until drop().
    UniqueFd take(const std::string& name);
    /// The same file, still there for left() and take(); -1 if there is none.
    int look_at(const std::string& name) const;
    /// Files that nobody has taken.
    KeptFiles left() const;
    /// Keeps a copy of it for the next process, in the place of the one before.
    void keep(const std::string& name, int fd) const;
    void drop(const std::string& name) const;

    /// Passes files to the program that this process is about to execute, as systemd does: from number 3 on, and below
    /// kBehind. False if that is impossible.
    static bool pass_on(const KeptFiles& files);
    static constexpr int kBehind = 64;

private:
    bool works_ = false;
    std::map<std::string, UniqueFd> taken_;
};

}  // namespace cfsgate::gateway::daemon
