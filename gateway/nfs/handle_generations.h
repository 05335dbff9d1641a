// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::nfs {

/// Keeps an old handle from naming a new file after the state directory was rolled back.
///
/// A file's ID is the version that created it, so a store that returns to an earlier version assigns
/// IDs again, while NFS mounts keep their handles. This class records the highest ID that a handle
/// was issued for. If the daemon starts at a lower version, the IDs in between, which no existing
/// file has, get the next generation. The record is in /run: it survives crashes and rollbacks, and
/// ends with the local mounts at a reboot. An ID that a state transfer may have given to another
/// entry gets the next generation too. Threads: any.
class HandleGenerations {
public:
    /// `version` is the store's before its first change in this process.
    HandleGenerations(std::string path, const FileSystem& files, Version version, Logger log);

    /// How often this ID was rolled back; usually 0.
    std::uint64_t generation_of(FileId id) const CFSGATE_EXCLUDES(mutex_);
    /// Call it before a handle of this file leaves the server.
    void record(FileId id) CFSGATE_EXCLUDES(mutex_);
    /// An InvalidationSink.
    void changed(const std::vector<store::Change>& changes) CFSGATE_EXCLUDES(mutex_);

private:
    void save() CFSGATE_REQUIRES(mutex_);

    const std::string path_;
    const std::uint64_t file_system_;
    const Logger log_;
    mutable Mutex mutex_;
    /// The first and last ID of each rollback.
    std::vector<std::pair<std::uint64_t, std::uint64_t>> rollbacks_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t highest_ CFSGATE_GUARDED_BY(mutex_) = 0;
    UniqueFd file_ CFSGATE_GUARDED_BY(mutex_);
    bool has_failed_ CFSGATE_GUARDED_BY(mutex_) = false;
};

}  // namespace cfsgate::gateway::nfs
