// SPDX-License-Identifier: Apache-2.0
// Detects that another program has replaced the files of a running store.
//
// Restore scripts unpack an archive over the state directory, or roll its file system back, without
// stopping the daemon. The files are then the administrator's restored state. Anything that the
// daemon wrote afterwards would either undo the restore or be lost at the next start.
//
// Two files tell: `state`, which names the store and its last segment, and that segment, which has
// the newest change. An earlier or foreign copy of the directory differs in at least one of them.
// tar and rsync give the name to a new file, which shows in the inode number. cp and a rollback keep
// the inode, which shows in the last bytes that the store wrote.
//
// The verdict is final, because a restore that is still in progress can look intact for a moment.
// Nothing is stored: the next start examines the directory as it does after an offline restore.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/files/file_io.h"

namespace cfsgate::store {

/// Threads: any, from begin() on.
class OwnFiles {
public:
    enum class Role : std::uint8_t { State, Segment };
    using OnReplaced = std::function<void(const std::string& why)>;

    /// Identifies the directory. `on_replaced` is called by each check that finds a replacement.
    Status begin(const std::string& directory, OnReplaced on_replaced);

    /// The file at `path` is the store's, and its bytes before `end` will not change.
    Status watch(Role role, const std::string& path, std::uint64_t end) CFSGATE_EXCLUDES(mutex_);
    /// The store has written `bytes` to that file. Empty: its content is uncertain from now on.
    void note_write(Role role, std::uint64_t offset, std::string_view bytes)
        CFSGATE_EXCLUDES(mutex_);
    /// The store is about to replace the file.
    void forget(Role role) CFSGATE_EXCLUDES(mutex_);

    /// Errors: ReadOnly if a file was replaced. A missing or unreadable file is a fault from which
    /// the store recovers, and passes.
    Status check_files() const CFSGATE_EXCLUDES(mutex_);
    /// Errors: the path no longer leads to the directory. That ends when it is moved back.
    Status check_directory() const;
    /// Both checks. To be called before any file is written by its path.
    Status check() const CFSGATE_EXCLUDES(mutex_);

private:
    struct Watched {
        std::string path;
        UniqueFd file;  ///< also keeps the inode number from being reused
        FileIdentity identity;
        std::uint64_t offset = 0;
        std::string bytes;

        void expect_end_of(std::uint64_t at, std::string_view written);
        bool is_replaced() const;
    };

    std::string directory_;
    UniqueFd pinned_directory_;
    FileIdentity directory_identity_;
    OnReplaced on_replaced_;

    mutable Mutex mutex_;
    std::array<std::optional<Watched>, 2> watched_ CFSGATE_GUARDED_BY(mutex_);
    mutable std::optional<Error> replaced_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::store
