// SPDX-License-Identifier: Apache-2.0
// Keeps a program from saving what it has opened before its node caught up.
//
// `sed -i` and `cp` open their input first, and then wait for the state sync to open their output. A
// descriptor keeps its file, so they would write the outdated content over a confirmed save. Failing
// their read would be too late, because `cp` has truncated its output by then. Instead, the process's
// first open for writing after the sync fails if such an input has changed.
#pragma once

#include <sys/types.h>

#include <map>

#include "gateway/fuse/held_truncations.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

/// The read-only handles that were opened while this node showed no quorum. A flag in their slots passes
/// them on to the next daemon. Threads: any.
class EarlyReaders {
public:
    /// Borrows it.
    explicit EarlyReaders(const FileSystem& files) : files_(files) {}

    /// Call it before the open, because the sync can end at any moment.
    bool is_early() const;
    void add(const HandlePtr& handle, Version opened) CFSGATE_EXCLUDES(mutex_);
    /// Call it before the handle gives up its slot.
    void remove(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);

    /// Whether this thread may open a file for writing. Each input refuses at most one open.
    /// Errors: Busy; after StaleHandle, the kernel would retry by itself.
    Status check_inputs_of(pid_t thread) CFSGATE_EXCLUDES(mutex_);

private:
    const FileSystem& files_;
    Mutex mutex_;
    std::map<HandlePtr, Version> opened_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::fuse
