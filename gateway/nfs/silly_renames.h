// SPDX-License-Identifier: Apache-2.0
// NFSv3 has no open files. Before Linux deletes or replaces a file that is open on the same mount,
// it therefore renames the file to `.nfsFILEIDCOUNTER` (a silly rename), and removes that name at
// the last close. Such a name must not reach the tree, its history or other nodes.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/file_system/file_system.h"
#include "gateway/nfs/recent_creates.h"

namespace cfsgate::gateway::nfs {

/// The file that a silly name refers to; none for any other name.
std::optional<FileId> file_of_silly_name(std::string_view name);

/// Opens the file on the client's behalf, so that its content outlives its name. The content then
/// lives in memory, and is lost if the daemon restarts.
///
/// The request does not say whether a rename onto the old name follows, and a rename whose process
/// is killed sends exactly what an unlink sends. One rule therefore applies to every client:
///
/// - If the client has created `NAME.tmp.PID` or `NAME.new` within the last minute, and that file
///   still exists, nothing changes. A save thus replaces NAME atomically, or leaves it as it was.
/// - Otherwise NAME is deleted before the reply.
///
/// Threads: any.
class SillyRenames {
public:
    /// Borrows the first two.
    SillyRenames(FileSystem& files, const RecentCreates& creates, Logger log)
        : files_(files), creates_(creates), log_(std::move(log)) {}

    /// Handles the rename of `name`, which is the file `id`, to a silly name. `client` is the
    /// address that sent it.
    void hold(Order order, const std::string& client, FileId directory, const std::string& name,
              FileId id) CFSGATE_EXCLUDES(mutex_);
    /// Handles the removal of a silly name. Returns false if `id` is not held.
    bool release(const Caller& caller, FileId id) CFSGATE_EXCLUDES(mutex_);
    /// The address for which the file is held.
    std::optional<std::string> holder_of(FileId id) const CFSGATE_EXCLUDES(mutex_);

private:
    struct Held {
        std::shared_ptr<OpenFile> file;
        std::string client;
        std::chrono::steady_clock::time_point since;
    };

    Result<bool> is_being_saved(const Caller& caller, const std::string& client, FileId directory,
                                const std::string& name) const;

    FileSystem& files_;
    const RecentCreates& creates_;
    const Logger log_;
    mutable Mutex mutex_;
    std::map<FileId, Held> held_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::nfs
