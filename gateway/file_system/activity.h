// SPDX-License-Identifier: Apache-2.0
// What is happening in the file system right now, for those who follow its changes.
#pragma once

#include "gateway/file_system/change_signal.h"
#include "gateway/file_system/file_system.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/operation_times.h"

namespace cfsgate::gateway {

/// Threads: any.
class Activity {
public:
    /// Borrows it.
    explicit Activity(const FileSystem& files) : files_(files) {}

    /// Raised after each published change.
    ChangeSignal& changes() const { return *files_.change_signal_; }
    /// The same, but not for runtime state such as the heartbeats of HA.
    ChangeSignal& edits() const { return *files_.edit_signal_; }
    /// Whether a client of this node has the file open for writing. NFS clients open nothing.
    bool has_writer(InodeNumber file) const { return files_.open_files_->has_writer(file); }
    /// Which operation each calling process is in.
    Origins& origins() const { return *files_.origins_; }
    std::vector<responses::OperationCounts> operation_counts() const {
        return files_.times_->read();
    }

private:
    const FileSystem& files_;
};

}  // namespace cfsgate::gateway
