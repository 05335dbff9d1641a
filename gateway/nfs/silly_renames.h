// SPDX-License-Identifier: Apache-2.0
// NFSv3 has no open files. Before Linux deletes or replaces a file that is open on the same mount,
// it therefore renames the file to `.nfsFILEIDCOUNTER` (a silly rename), and removes that name at
// the last close. Such a name must not reach the tree, its history or other nodes.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/file_system/file_system.h"
#include "gateway/net/served_as.h"
#include "store/base/log.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::nfs {

/// The file that a silly name refers to; none for any other name.
std::optional<FileId> file_of_silly_name(std::string_view name);

/// Turns a silly rename into what the client means: the server opens the file on the client's
/// behalf, and deletes it. The content then lives in memory, and is lost if the daemon restarts.
///
/// The request does not say whether a rename onto the old name follows. If one does, the deletion is
/// left to it, so that the name never disappears. For a local client, the kernel shows which it is
/// (silly_callers.h). Otherwise a `NAME.tmp.PID` next to the file suggests a rename, and the deletion
/// is deferred: if no rename arrives, it happens a moment later. Until then, calls whose result
/// depends on the outcome must wait. Threads: any.
class SillyRenames {
public:
    using Time = std::chrono::steady_clock::time_point;

    /// Borrows the file system.
    explicit SillyRenames(FileSystem& files) : files_(files) {}

    /// Handles the rename of `name`, which is the file `id`, to a silly name. `client` is the
    /// address that sent it.
    void hold(Order order, const ServedAsPtr& as, const std::string& client, FileId directory,
              const std::string& name, FileId id) CFSGATE_EXCLUDES(mutex_);
    /// Handles the removal of a silly name. Returns false, without a reply, if `id` is not held.
    bool release(const Order& order, FileId id) CFSGATE_EXCLUDES(mutex_);
    bool holds(FileId id) const CFSGATE_EXCLUDES(mutex_);
    bool holds_for(std::string_view client, FileId id) const CFSGATE_EXCLUDES(mutex_);

    /// A rename onto this name has arrived. If it fails, the old file stays.
    void cancel_deletion(FileId directory, std::string_view name) CFSGATE_EXCLUDES(mutex_);
    /// Waits until no deletion is deferred, for which the server must keep running. Gives up a
    /// few seconds after the last deferral.
    void await_decisions() CFSGATE_EXCLUDES(mutex_);
    bool has_deferred_deletions() const CFSGATE_EXCLUDES(mutex_);
    /// Whether the deletion of this name is deferred; without a name, of any in the directory.
    bool is_undecided(FileId directory, std::optional<std::string_view> name) const
        CFSGATE_EXCLUDES(mutex_);
    bool is_undecided(FileId id) const CFSGATE_EXCLUDES(mutex_);
    /// Deletes the files that no rename has replaced in time, and calls `decided` after each, on
    /// any thread. May wait for the disk.
    void delete_overdue(Time now, const Logger& log, const std::function<void()>& decided)
        CFSGATE_EXCLUDES(mutex_);

private:
    enum class Intent : std::uint8_t { Delete, Replace, Unknown };
    struct Held {
        std::shared_ptr<OpenFile> file;
        std::string client;
        Time since;
    };
    struct Deletion {
        ServedAsPtr as;
        FileId directory;
        std::string name;
        Version version;  ///< a file that another front end has written since is new to its writer
        Time due;         ///< Time::max() once it has begun
    };

    bool is_being_saved(const Caller& caller, FileId directory, const std::string& name) const;
    Result<Intent> find_intent(const Caller& caller, FileId directory,
                               const std::string& name) const;
    void delete_unless_changed(Order order, FileId id, const Deletion& deletion);

    FileSystem& files_;
    mutable Mutex mutex_;
    CondVar decided_;
    Time last_deferral_ CFSGATE_GUARDED_BY(mutex_);
    std::map<FileId, Held> held_ CFSGATE_GUARDED_BY(mutex_);
    std::map<FileId, Deletion> deferred_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::nfs
