// SPDX-License-Identifier: Apache-2.0
// One open of a file, and the rules for what it reaches afterwards.
//
// It stays with its file through renames and after a removal, and never passes to another file by
// number. Once the number is reused (reused_numbers.h), reads and writes fail with StaleHandle.
//
// A removed file can still be read. What happens to a write depends on who removed the file:
//
//   the same mount    The write changes a private copy, as temporary files require.
//   a state transfer  StaleHandle, because the writer may have built on an outdated tree.
//   anyone else       A write that needs nothing of the old content goes to the file that has the
//                     path now, which it opens. Those are appends, and the first write after
//                     O_TRUNC. Reads follow it there, and locks do not. Other writes get StaleHandle.
//
// The first write after O_TRUNC replaces the content, even if the truncation was published long
// before. Two overwrites that overlap therefore do not combine. That holds at offset 0 and without
// O_APPEND, unless something has built on the content since:
//
//   anywhere       a write behind offset 0, or a resize to more than 0 bytes
//   on this node   also any other write through an open, except such a first one
//   same thread    also such a first one, as in `command >f 2>f`, which is no race
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "gateway/file_system/types.h"
#include "store/base/mutex.h"
#include "store/store.h"

namespace cfsgate::gateway {

class Entries;
class OpenFiles;
class OpenQuota;
class ReusedNumbers;

/// Ends with its last reference; a removed file's content then goes. Threads: any.
class OpenFile : public std::enable_shared_from_this<OpenFile> {
public:
    OpenFile() = default;
    ~OpenFile();
    OpenFile(const OpenFile&) = delete;
    OpenFile& operator=(const OpenFile&) = delete;

    /// The file that was opened, also after a write has followed the path.
    FileId id() const { return id_; }
    Sequence as_of() const { return as_of_; }
    OpenMode mode() const { return mode_; }
    Version opened_version() const { return opened_version_; }
    std::uint64_t opened_size() const { return opened_size_; }
    bool is_virtual() const { return to_virtual(id_).has_value(); }
    /// The content of the opened version, where it was asked for and the file is not larger.
    const std::optional<std::string>& as_opened() const { return as_opened_; }
    /// Whether its content must stay out of a cache that all descriptors share: the file is private,
    /// and a user who may have opened it before it became so still has it open.
    bool must_bypass_cache() const { return must_bypass_cache_; }

    /// Whether its number may name another file now.
    bool is_reused() const;
    /// Whether that is so, or a state transfer has removed the file.
    bool is_displaced() const;
    /// What reads and writes reach: this object, or the open of the file that a write has followed to.
    std::shared_ptr<OpenFile> current() CFSGATE_EXCLUDES(mutex_);
    std::shared_ptr<const OpenFile> current() const CFSGATE_EXCLUDES(mutex_);
    /// It was opened with O_TRUNC. The front end still performs the truncation.
    void overwrite() CFSGATE_EXCLUDES(mutex_);
    /// Whether its next write, if at offset 0, replaces the whole content.
    bool replaces_content() const CFSGATE_EXCLUDES(mutex_);

private:
    friend class Continuation;
    friend class FileSystem;
    void remember(Sequence sequence);
    Status charge(const std::shared_ptr<OpenQuota>& quota);
    Caller opener() const;
    /// Errors: StaleHandle, NoAccess. Call it after the view was taken.
    Status check_access(const Entries& entries, const store::ReadView& view) const;
    enum class WriteKind : std::uint8_t {
        Plain,
        First,      ///< at the start after O_TRUNC, and another open has built on the content since
        Replacing,  ///< the same, and none has
    };
    /// Call it for each write of data.
    WriteKind begin_write(bool is_at_start) CFSGATE_EXCLUDES(mutex_);
    bool is_removed_elsewhere() const;

    /// An opener other than this host's root. Its access is checked again on every use.
    struct RestrictedOpener {
        uid_t uid = 0;
        std::optional<Restriction> restriction;
        std::shared_ptr<OpenQuota> charged_to;  ///< null: not counted
        std::pair<uid_t, std::string> account;
    };

    FileId id_;
    Sequence as_of_;
    MountId mount_;
    pid_t thread_ = 0;  ///< that has opened it; 0: unknown
    std::unique_ptr<RestrictedOpener> restricted_;
    bool must_bypass_cache_ = false;
    // Shared, because a late answer may outlive the façade. Null for a virtual file.
    std::shared_ptr<OpenFiles> counted_in_;
    std::shared_ptr<const ReusedNumbers> reused_;
    // What had happened before a handover.
    bool was_reused_ = false;
    bool was_displaced_ = false;
    OpenMode mode_;
    Version opened_version_;
    std::uint64_t opened_size_ = 0;
    std::shared_ptr<const std::string> text_;  ///< of a virtual file, made at open
    std::optional<std::string> as_opened_;
    std::atomic<bool> written_{false};
    std::atomic<std::uint64_t> last_write_{0};  ///< journal sequence still to be made durable
    store::Origin origin_;                      ///< of each change: who has opened it

    mutable Mutex mutex_;
    std::shared_ptr<OpenFile> successor_ CFSGATE_GUARDED_BY(mutex_);
    /// OpenFiles::writes() at the truncation, until the first write.
    std::optional<std::uint64_t> writes_before_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway
