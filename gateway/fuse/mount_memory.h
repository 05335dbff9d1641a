// SPDX-License-Identifier: Apache-2.0
// What must outlive the daemon while its mount stays: memory (memfd_create(2)) that the next process maps as well.
// There it finds what this mount and the kernel have agreed on, which files are open, which locks are held, and how far
// each request had come.
//
// A process can be killed between any two instructions. So each slot has a number that is written last, and that is 0
// while the slot is free.
//
// The layout is an interface between releases. Whoever changes it changes kLayout as well: the next daemon then mounts
// anew, as after a stop, instead of going on with a mount that it does not understand.
#pragma once

#include <linux/fuse.h>
#include <sys/types.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::fuse {

/// The kernel's INIT and our answer.
struct Greeting {
    fuse_in_header header;
    fuse_init_in request;
    fuse_init_out answer;
    std::atomic<std::uint32_t> answered;
    std::uint32_t padding;
};

/// The mount: where it is, what it shows, and who serves it.
struct MountName {
    std::uint64_t file_system;     ///< FileSystem::id()
    std::array<char, 4096> place;  ///< as the table of mounts has it, ended by 0
    // Process ids. 0: nobody has asked for the mount.
    std::atomic<std::int32_t> served_by;
    std::atomic<std::int32_t> successor;
    std::atomic<std::int64_t>
        unserved_since;  ///< milliseconds of the steady clock; 0: it is served
};

/// A request that the kernel has handed out, until it is answered.
struct RequestSlot {
    /// In `version`: a state transfer may have discarded the change. Releases before 0.5.0 take it for
    /// a change that was never committed.
    static constexpr std::uint64_t kDiscarded = UINT64_MAX;

    std::atomic<std::uint64_t> number;   ///< the kernel's, the same when it comes again
    std::atomic<std::uint64_t> version;  ///< that its change gives the tree; 0: it has made none
    std::uint64_t file;                  ///< the entry that it has changed, or is about
    std::uint32_t bytes;                 ///< that it has written
    std::uint32_t operation;             ///< FUSE_MKDIR and so on
    std::uint64_t since;  ///< version of the tree when its first process ended; 0: it is the first
    std::atomic<std::uint32_t> ends;     ///< of processes that had it, and may have ended by it
    std::atomic<std::uint32_t> is_left;  ///< 0 once it has come to this process
};
static_assert(sizeof(RequestSlot) == 48);

/// A time in which no process served the mount, by the tree's versions.
struct Gap {
    std::uint64_t ended_at;
    std::uint64_t began_at;
};

/// A file that the kernel has open.
struct HandleSlot {
    enum Flag : std::uint32_t {
        kRead = 1,
        kWrite = 2,
        kCached = 4,
        kSilentClose = 8,
        kFollowed = 16,
        // Releases before 0.4.0 ignore these.
        kDisplaced = 32,  ///< OpenFile::is_displaced()
        kEarly = 64,      ///< early_readers.h
        // Releases before 0.5.0 ignore these.
        /// Since the last flush, a state transfer has discarded a write to the file.
        kDiscarded = 128,
        kReused = 256  ///< OpenFile::is_reused()
    };

    std::atomic<std::uint64_t> number;  ///< by which the kernel names it
    std::uint64_t node;
    std::uint64_t version;    ///< that was opened
    std::uint64_t opened_by;  ///< the request's number
    std::atomic<std::uint32_t> flags;
    std::uint32_t uid;
    std::uint32_t gid;
    std::int32_t pid;
    std::atomic<std::uint32_t>
        hold;  ///< of a truncation (held_truncations.h), until it is published
    std::uint32_t padding;
    /// With kFollowed, the kernel's node. `node` then names the file, which older releases reopen.
    std::uint64_t bound_node;
};
static_assert(sizeof(HandleSlot) == 64);

/// An advisory lock of a program on this host.
struct LockSlot {
    std::atomic<std::uint64_t> number;  ///< 1 while it is held
    std::uint64_t file;
    std::uint64_t handle;  ///< through which it was made
    std::uint64_t owner;   ///< the kernel's name
    std::uint64_t first;
    std::uint64_t last;
    std::uint32_t uid;
    std::int32_t pid;
    std::uint32_t is_whole_file;
    std::uint32_t is_exclusive;
};
static_assert(sizeof(LockSlot) == 64);

/// A file that was removed and is still open. Its content lies in the same descriptor, behind the slots.
struct RemovedSlot {
    /// The values of `number`. Releases before 0.5.0 know only the first, and take the others for it.
    enum Removal : std::uint8_t { kThroughThisMount = 1, kElsewhere = 2, kByStateTransfer = 3 };

    std::atomic<std::uint64_t> number;
    std::uint64_t file;
    std::uint64_t version;
    std::uint64_t bytes;
    std::uint32_t mode;
    std::uint32_t gid;
    std::uint32_t mtime;
    std::uint32_t writes;  ///< so far: of two slots of a file the one with more counts
};
static_assert(sizeof(RemovedSlot) == 48);

/// A node that the kernel holds, and its name (nodes.h).
struct NameSlot {
    enum Flag : std::uint32_t {
        kFile = 1,
        kFollowed = 2,  ///< Nodes::State::is_shared
        kReused = 4,    ///< the number of the entry that it was made for
        /// No node, but a thread's pending retry (open_retries.h), with the node that it has found in
        /// `name_hash`. Releases before 0.5.0 take it for a node that the kernel never asks about.
        kRetry = 8,
        kDeletedHere = 16,      ///< Nodes::State::is_deleted_here; releases before 0.5.0 ignore it
        kGeneration = 1U << 16  ///< from this bit up, release 0.4.0 counts the node's generations
    };

    std::atomic<std::uint64_t> number;  ///< the node
    std::uint64_t parent;
    std::uint64_t name_hash;
    std::uint32_t references;  ///< the kernel's; saturates
    std::uint32_t flags;
};
static_assert(sizeof(NameSlot) == 32);

/// Takes and gives slots of one kind. Threads: one at a time.
template <class Slot>
class Slots {
public:
    /// `used`: how many were ever in use, from the first one on; in the same memory.
    Slots(Slot* first, std::uint32_t count, std::atomic<std::uint32_t>& used)
        : first_(first), count_(count), used_(used) {
        for (std::uint32_t i = 0; i < used_; ++i) {
            if (first_[i].number == 0) free_.push_back(i);
        }
    }

    /// Its number stays 0 until the caller has written all else. Null: all are taken.
    Slot* take() {
        if (!free_.empty()) {
            Slot* const slot = &first_[free_.back()];
            free_.pop_back();
            return slot;
        }
        return used_ < count_ ? &first_[used_++] : nullptr;
    }
    void give_back(Slot* slot) {
        slot->number = 0;
        free_.push_back(static_cast<std::uint32_t>(slot - first_));
    }
    template <class Visit>
    void for_each(const Visit& visit) const {
        for (std::uint32_t i = 0; i < used_; ++i) {
            if (first_[i].number != 0) visit(first_[i]);
        }
    }

private:
    Slot* const first_;
    const std::uint32_t count_;
    std::atomic<std::uint32_t>& used_;
    std::vector<std::uint32_t> free_;
};

/// Maps the memory; its users share it as they say.
class MountMemory {
public:
    static constexpr std::uint32_t kRequests = 4096;
    static constexpr std::uint32_t kHandles = 65536;
    static constexpr std::uint32_t kLocks = 65536;
    static constexpr std::uint32_t kRemoved = 1024;
    static constexpr std::uint32_t kGaps = 16;
    static constexpr std::uint32_t kNames = 262143;

    /// Errors: what the system says.
    static Result<std::unique_ptr<MountMemory>> create();
    /// That of another process. Errors: NotSupported for another layout; what the system says.
    static Result<std::unique_ptr<MountMemory>> open(UniqueFd descriptor);
    ~MountMemory();
    MountMemory(const MountMemory&) = delete;
    MountMemory& operator=(const MountMemory&) = delete;

    int descriptor() const { return descriptor_.get(); }
    MountName& name() const { return layout_->name; }
    Greeting& greeting() const { return layout_->greeting; }
    RequestSlot* requests() const { return layout_->requests; }
    /// Nobody serves the mount since the tree had this version. Returns that of the first call since end_gap().
    std::uint64_t begin_gap(std::uint64_t version) const;
    void end_gap(std::uint64_t version) const;
    bool is_in_gap() const { return layout_->gap_began_at != 0; }
    /// About the highest number of a request so far.
    std::atomic<std::uint64_t>& last_request() const { return layout_->last_request; }
    /// The last ones.
    template <class Found>
    bool any_gap(const Found& found) const {
        const std::uint32_t count = std::min<std::uint32_t>(layout_->gaps_count, kGaps);
        return std::any_of(layout_->gaps.begin(), layout_->gaps.begin() + count, found);
    }
    /// Handles get ascending numbers, so that none means another file after a restart.
    std::uint64_t next_handle() const { return ++layout_->last_handle; }
    Slots<HandleSlot> handles() const {
        return {layout_->handles, kHandles, layout_->handles_used};
    }
    Slots<LockSlot> locks() const { return {layout_->locks, kLocks, layout_->locks_used}; }
    Slots<RemovedSlot> removed() const {
        return {layout_->removed, kRemovedBeforeNames, layout_->removed_used};
    }
    /// For the process that is about to serve. Empties the table if another release has served since it
    /// was written. It has no slots if such a release has used the space for removed files.
    Slots<NameSlot> names() const;

    /// The content of a removed file. Errors: what the system says.
    Status write_content(const RemovedSlot& slot, std::string_view content) const;
    Result<std::string> read_content(const RemovedSlot& slot) const;
    /// Gives its memory back.
    void drop_content(const RemovedSlot& slot) const;

private:
    static constexpr std::uint64_t kMagic = 0x746e756f6d736663;  // "cfsmount"
    static constexpr std::uint32_t kLayout = 1;

    struct Layout {
        std::uint64_t magic;
        std::uint32_t layout;
        std::uint32_t padding;
        std::atomic<std::uint64_t> last_handle;
        std::atomic<std::uint32_t> handles_used;
        std::atomic<std::uint32_t> locks_used;
        std::atomic<std::uint32_t> removed_used;
        std::atomic<std::uint32_t> gaps_count;
        std::array<Gap, kGaps> gaps;
        std::atomic<std::uint64_t> gap_began_at;
        std::atomic<std::uint64_t> last_request;
        MountName name;
        Greeting greeting;
        alignas(64) RequestSlot requests[kRequests];
        alignas(64) HandleSlot handles[kHandles];
        alignas(64) LockSlot locks[kLocks];
        alignas(64) RemovedSlot removed[kRemoved];
    };
    /// Address space: memory is taken for what is written.
    static constexpr std::size_t kBytes = sizeof(Layout) + kRemoved * limits::kFileBytesMax;

    /// Layout 1 has a fixed size, so this table takes the place of the last removed files' content.
    /// Releases that do not know it can then still take the mount over.
    struct NameRegion {
        std::uint32_t format;
        std::uint32_t gaps_count;  ///< lags behind the layout's once such a release has served
        std::atomic<std::uint32_t> used;
        alignas(32) NameSlot slots[kNames];
    };
    static constexpr std::uint32_t kNameTableFormat = 1;
    static constexpr std::uint32_t kRemovedBeforeNames = 1016;
    static constexpr std::size_t kNameTableOffset = kBytes - sizeof(NameRegion);
    /// Where its mapping starts: a multiple of every page size.
    static constexpr std::size_t kNameMapOffset = kNameTableOffset / 65536 * 65536;
    static_assert(sizeof(NameRegion) == (kRemoved - kRemovedBeforeNames) * limits::kFileBytesMax);

    NameRegion* name_table() const;

    off_t place_of(const RemovedSlot& slot) const {
        const auto index = static_cast<std::size_t>(&slot - layout_->removed);
        return static_cast<off_t>(sizeof(Layout) + index * limits::kFileBytesMax);
    }

    MountMemory(UniqueFd descriptor, Layout* layout)
        : descriptor_(std::move(descriptor)), layout_(layout) {}
    static Result<std::unique_ptr<MountMemory>> map(UniqueFd descriptor);

    UniqueFd descriptor_;
    Layout* const layout_;
    void* name_map_ = nullptr;
    mutable std::atomic<std::uint32_t> no_names_{0};
};

}  // namespace cfsgate::gateway::fuse
