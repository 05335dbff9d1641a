// SPDX-License-Identifier: Apache-2.0
// Says whether an inode number still names the entry that it named at an earlier moment.
//
// An entry's number is the version that created it. Two trees that have diverged therefore give the
// same numbers to different entries, and so does a tree that returns to an earlier version. When a
// state transfer replaces this node's tree, these numbers count as reused:
//
//   - that of a new entry, if the old tree had already reached that version;
//   - that of an entry with another path, unless both trees are known to have created it;
//   - all above the new tree's version, up to the old one's, because the new tree will assign them.
//
// A front end keeps each number with the moment at which it was found, as a journal sequence. A
// transfer is recorded here before its tree is published, so a check that follows a read of the tree
// cannot miss it.
//
// NFS clients keep their numbers across restarts, so their handles carry a generation instead: how
// often the number was reused after a handle had been issued for it. Generations are kept in a file
// in /run, which survives crashes and rollbacks, and ends with the local mounts at a reboot.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/file_system/file_id.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/unique_fd.h"
#include "store/store.h"

namespace cfsgate::gateway {

/// Threads: any.
class ReusedNumbers {
public:
    /// Borrows the store, which must not have changed in this process yet. `path` names the file of
    /// the generations; if it is empty, they end with this object.
    ReusedNumbers(const store::Store& store, std::string path, Logger log);

    /// The moment to keep with the numbers that are found after this call.
    Sequence now() const;
    /// Whether a number that was found at `as_of` may name another entry in the tree of `upto`. By
    /// default, that includes a transfer whose tree is about to be published.
    bool is_reused(FileId id, Sequence as_of, Sequence upto = Sequence(UINT64_MAX)) const
        CFSGATE_EXCLUDES(mutex_);

    /// Usually 0.
    std::uint64_t generation_of(FileId id) const CFSGATE_EXCLUDES(mutex_);
    /// The generation for a handle that is about to leave the server. None if the number was reused.
    std::optional<std::uint64_t> issue(FileId id, Sequence as_of) CFSGATE_EXCLUDES(mutex_);

    void record(const store::ImminentTakeover& takeover) CFSGATE_EXCLUDES(mutex_);

private:
    struct Range {
        std::uint64_t first = 0;
        std::uint64_t last = 0;
    };
    /// The numbers that one transfer or rollback has reused.
    struct Reuse {
        Sequence at;                ///< 0: before this process
        std::uint64_t issued = 0;   ///< `highest_issued_` of that time
        std::vector<Range> ranges;  ///< ascending, without overlap

        bool contains(std::uint64_t number) const;
    };
    void load(Version version) CFSGATE_REQUIRES(mutex_);
    void save() CFSGATE_REQUIRES(mutex_);
    bool is_reused_locked(FileId id, Sequence as_of, Sequence upto) const CFSGATE_REQUIRES(mutex_);
    std::uint64_t generation_locked(FileId id) const CFSGATE_REQUIRES(mutex_);

    const store::Store& store_;
    const std::string path_;
    const std::uint64_t file_system_;
    const Logger log_;
    std::atomic<std::uint64_t> last_reuse_{0};  ///< its sequence; spares most callers the mutex
    mutable Mutex mutex_;
    std::vector<Reuse> reuses_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t highest_issued_ CFSGATE_GUARDED_BY(mutex_) = 0;
    UniqueFd file_ CFSGATE_GUARDED_BY(mutex_);
    bool has_failed_ CFSGATE_GUARDED_BY(mutex_) = false;
};

}  // namespace cfsgate::gateway
