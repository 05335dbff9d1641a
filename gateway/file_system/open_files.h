// SPDX-License-Identifier: Apache-2.0
// Which inodes are open, and what removed ones held: an open handle keeps its file.
#pragma once

#include <chrono>
#include <deque>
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
    };

    /// Borrows it: told of the removed files that are open. Null: nobody.
    void use(RemovedFileKeeper* keeper) CFSGATE_EXCLUDES(mutex_);
    void add(InodeNumber inode, bool writes, Opener opener = Opener::Root) CFSGATE_EXCLUDES(mutex_);
    void remove(InodeNumber inode, bool writes, Opener opener = Opener::Root)
        CFSGATE_EXCLUDES(mutex_);
    bool has_restricted_opener(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    bool has_writer(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);

    void pin(InodeNumber inode, Pinned pinned) CFSGATE_EXCLUDES(mutex_);
    /// The removals so far are published: drops those that nobody has open, but for the last few.
    void settle() CFSGATE_EXCLUDES(mutex_);

    /// Records store::Change::is_displaced for the present openers of this inode.
    void displace(InodeNumber inode) CFSGATE_EXCLUDES(mutex_);
    /// A count of those calls. It does not change otherwise while the inode is open.
    std::uint32_t displacements(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);

    std::optional<Attributes> attributes(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    std::optional<Removal> removal(InodeNumber inode) const CFSGATE_EXCLUDES(mutex_);
    /// Errors: StaleHandle.
    Result<std::string> read(InodeNumber inode, std::uint64_t offset, std::size_t count) const
        CFSGATE_EXCLUDES(mutex_);
    /// Into the pinned content alone. Errors: StaleHandle, also if the file is displaced.
    Result<std::uint32_t> write(InodeNumber inode, const WriteFile& write, WriteMode mode)
        CFSGATE_EXCLUDES(mutex_);

    responses::Files totals() const CFSGATE_EXCLUDES(mutex_);

private:
    struct Record {
        std::uint32_t opens = 0;
        std::uint32_t writers = 0;
        std::uint32_t restricted = 0;  ///< of the opens
        std::uint32_t displacements = 0;
        std::optional<Pinned> pinned;
        std::chrono::steady_clock::time_point pinned_at;
        std::optional<std::uint64_t> restricted_bytes;  ///< if it was pinned for such opens
        bool recent = false;  ///< in recent_: stays even if nobody has it open
    };
    void drop_pin(Record& record) CFSGATE_REQUIRES(mutex_);
    void keep(const Record& record) const CFSGATE_REQUIRES(mutex_);

    mutable Mutex mutex_;
    RemovedFileKeeper* keeper_ CFSGATE_GUARDED_BY(mutex_) = nullptr;
    std::map<InodeNumber, Record> records_ CFSGATE_GUARDED_BY(mutex_);
    std::vector<InodeNumber> unsettled_ CFSGATE_GUARDED_BY(mutex_);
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
