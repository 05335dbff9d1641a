// SPDX-License-Identifier: Apache-2.0
// Which inodes are open, and what removed ones held: an open handle keeps its file.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "gateway/api/responses_frontends.h"
#include "gateway/file_system/types.h"
#include "store/base/mutex.h"
#include "store/model/operation.h"

namespace cfsgate::gateway {

/// A removed file goes on living here for those who have it open.
///
/// The last few removed files stay although nobody has them open: a look-up may have found one just
/// before, and the open that follows it is then as good as one before the removal.
///
/// The order closes the race between opening and removing: a removal pins the entry before it is
/// published, whether it is open or not, and settles afterwards; an open counts itself before it
/// looks the entry up. Threads: any.
class OpenFiles {
public:
    using Pinned = RemovedFile;
    enum class Opener : std::uint8_t { Root, Restricted };
    /// Where a removed file was, and until when.
    struct Removal {
        Attributes attributes;
        std::string path;
        std::chrono::steady_clock::time_point time;
        bool is_displaced = false;
        std::optional<MountId> removed_through;
    };

    /// Borrows it: told of the removed files that are open. Null: nobody.
    void use(RemovedFileKeeper* keeper) CFSGATE_EXCLUDES(mutex_);
    void add(InodeNumber inode, bool writes, Opener opener = Opener::Root) CFSGATE_EXCLUDES(mutex_);
    void remove(InodeNumber inode, bool writes, Opener opener = Opener::Root)
        CFSGATE_EXCLUDES(mutex_);
    /// Until many other opens have been announced, the keeper treats this file as open.
    void expect_open(InodeNumber inode) CFSGATE_EXCLUDES(mutex_);
    bool has_restricted_opener(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    bool has_writer(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);

    void pin(InodeNumber inode, Pinned pinned) CFSGATE_EXCLUDES(mutex_);
    /// The removals so far are published: drops those that nobody has open, but for the last few.
    void settle() CFSGATE_EXCLUDES(mutex_);

    /// For a removal that is pinned and not published yet.
    void set_removed_through(InodeNumber inode, const MountId& mount) CFSGATE_EXCLUDES(mutex_);
    /// Forgets these removed files, whose numbers are about to name other files.
    void drop_removed(const std::function<bool(FileId)>& which) CFSGATE_EXCLUDES(mutex_);
    /// Whether a state transfer has removed it.
    bool is_displaced(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);

    /// Counts a change that builds on the content of an open file.
    void count_edit(InodeNumber inode) CFSGATE_EXCLUDES(mutex_);
    /// Counts the first write of an open with O_TRUNC by `opener`, which is 0 if unknown.
    void count_overwrite(InodeNumber inode, pid_t opener) CFSGATE_EXCLUDES(mutex_);
    /// How many of both were counted.
    std::uint64_t writes(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    /// Whether only overwrites were counted after the first `writes`, the last not by `opener`.
    bool is_only_overwritten(InodeNumber inode, std::uint64_t writes, pid_t opener) const
        CFSGATE_EXCLUDES(mutex_);

    std::optional<Attributes> attributes(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    std::optional<Removal> removal(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    /// Errors: StaleHandle.
    Result<std::string> read(InodeNumber inode, std::uint64_t offset, std::size_t count) const
        CFSGATE_EXCLUDES(mutex_);
    /// Into the pinned content alone. Errors: StaleHandle, also if the file is displaced.
    Result<std::uint32_t> write(InodeNumber inode, const WriteFile& write, const WriteMode& mode)
        CFSGATE_EXCLUDES(mutex_);

    responses::Files totals() const CFSGATE_EXCLUDES(mutex_);

private:
    struct Record {
        std::uint32_t opens = 0;
        std::uint32_t writers = 0;
        std::uint32_t restricted = 0;  ///< of the opens
        std::uint64_t writes = 0;
        std::uint64_t last_edit = 0;  ///< `writes` after it
        pid_t last_overwriter = 0;
        std::optional<Pinned> pinned;
        std::chrono::steady_clock::time_point pinned_at;
        std::optional<std::uint64_t> restricted_bytes;  ///< if it was pinned for such opens
        bool recent = false;  ///< in recent_: stays even if nobody has it open
    };
    void drop_pin(Record& record) CFSGATE_REQUIRES(mutex_);
    bool is_expected(InodeNumber inode) const CFSGATE_REQUIRES(mutex_);
    void keep(const Record& record) const CFSGATE_REQUIRES(mutex_);
    /// These two can erase the record of any file that nobody has open.
    void resize_recent(InodeNumber inode, std::uint64_t bytes) CFSGATE_REQUIRES(mutex_);
    void trim_recent() CFSGATE_REQUIRES(mutex_);

    mutable Mutex mutex_;
    RemovedFileKeeper* keeper_ CFSGATE_GUARDED_BY(mutex_) = nullptr;
    std::map<InodeNumber, Record> records_ CFSGATE_GUARDED_BY(mutex_);
    std::vector<InodeNumber> unsettled_ CFSGATE_GUARDED_BY(mutex_);
    std::deque<InodeNumber> expected_ CFSGATE_GUARDED_BY(mutex_);  ///< oldest first
    struct Recent {
        InodeNumber inode;
        std::uint64_t bytes = 0;
    };
    std::deque<Recent> recent_ CFSGATE_GUARDED_BY(mutex_);  ///< oldest first
    std::uint64_t recent_bytes_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t opens_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t pinned_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t pinned_bytes_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t restricted_pins_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t restricted_bytes_ CFSGATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace cfsgate::gateway
