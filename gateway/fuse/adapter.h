// SPDX-License-Identifier: Apache-2.0
// The state that the callbacks of one mount share.
#pragma once

#include "gateway/fuse/cached_content.h"
#include "gateway/fuse/connection.h"
#include "gateway/fuse/early_readers.h"
#include "gateway/fuse/file_locks.h"
#include "gateway/fuse/held_truncations.h"
#include "gateway/fuse/nodes.h"
#include "gateway/fuse/open_retries.h"
#include "gateway/fuse/repeats.h"
#include "gateway/fuse/reply.h"

namespace cfsgate::gateway::fuse {

/// Supplementary groups of a caller, from the kernel's record of its thread.
class ProcGroups final : public GroupSource {
public:
    std::vector<gid_t> groups_of(const Caller& caller) const override;
};

/// The files that the kernel has open, until RELEASE; a mount that is cut sends none. The kernel knows them by
/// numbers, which mean the same to another process that has the table. Threads: any.
class Handles {
public:
    explicit Handles(const MountMemory& memory) : memory_(memory), slots_(memory.handles()) {}

    /// Returns its number, which is never 0.
    std::uint64_t add(HandlePtr handle, const RequestName& opened_by) CFSGATE_EXCLUDES(mutex_);
    /// The one that this request made before the daemon was replaced; null if there is none. If the request comes again, the
    /// kernel has never heard of it.
    HandlePtr find_opened_by(std::uint64_t request) const CFSGATE_EXCLUDES(mutex_);
    /// Those that the process before has left. `make` opens the file.
    using Make = std::function<HandlePtr(const HandleSlot&)>;
    std::vector<HandlePtr> restore(const Make& make) CFSGATE_EXCLUDES(mutex_);
    /// Throws std::out_of_range for a number that was not given: the request then fails (callback.h).
    HandlePtr find(std::uint64_t number) const CFSGATE_EXCLUDES(mutex_);
    bool knows(std::uint64_t number) const CFSGATE_EXCLUDES(mutex_);
    std::vector<HandlePtr> open_on(KernelNode node) const CFSGATE_EXCLUDES(mutex_);
    /// Records for the next process which handles a state transfer is about to displace.
    void note_transfer() CFSGATE_EXCLUDES(mutex_);
    /// The same for a handle whose write has followed its path to this file.
    void note_successor(const Handle& handle, const OpenFile& file) CFSGATE_EXCLUDES(mutex_);
    /// A state transfer is about to discard the changes after this version. Records for the next
    /// process which handles may have written one.
    void note_discard(const FileSystem& files, Version kept) CFSGATE_EXCLUDES(mutex_);
    /// Whether that has happened to the handle since the last call.
    bool take_discard(const Handle& handle) CFSGATE_EXCLUDES(mutex_);
    void remove(std::uint64_t number) CFSGATE_EXCLUDES(mutex_);

private:
    const MountMemory& memory_;
    mutable Mutex mutex_;
    Slots<HandleSlot> slots_ CFSGATE_GUARDED_BY(mutex_);
    std::unordered_map<std::uint64_t, HandlePtr> handles_ CFSGATE_GUARDED_BY(mutex_);
};

/// Removed files that are open, in the mount's memory. Threads: one at a time.
class KeptRemovedFiles final : public RemovedFileKeeper {
public:
    KeptRemovedFiles(const MountMemory& memory, Logger log)
        : memory_(memory), slots_(memory.removed()), log_(std::move(log)) {}

    void keep(const RemovedFile& file) override;
    void drop(FileId id) override;
    /// Those that the process before has left.
    std::vector<RemovedFile> take_left();

private:
    void free(RemovedSlot* slot);

    const MountMemory& memory_;
    Slots<RemovedSlot> slots_;
    std::unordered_map<FileId, RemovedSlot*> kept_;
    Logger log_;
};

/// Threads: any.
class MountAdapter {
public:
    /// Borrows both.
    MountAdapter(FileSystem& file_system, Connection& to_kernel, Logger logger);
    ~MountAdapter() { Continuation(files).keep_removed_files(nullptr); }

    /// Goes on with what was open and locked when the process before ended. After the cache has started.
    void restore();
    /// The kernel gives up references to a node.
    void forget(KernelNode node, std::uint64_t count);
    /// From the thread that published the changes.
    void changed(const std::vector<store::Change>& changes);
    /// Performs a truncation whose hold has been taken, alone; then whoever waited for it goes on.
    void publish_truncation(const HandlePtr& handle, HeldTruncations::Done then);

    FileSystem& files;
    Connection& connection;
    Logger log;
    ProcGroups groups;
    KeptRemovedFiles removed;
    Handles handles;
    EarlyReaders early{files};
    Repeats repeats;
    Interrupts interrupts;
    NameTable names;
    Nodes nodes{files, names};
    OpenRetries retries{names};
    CachedContent cache;
    HeldTruncations held;
    FileLocks locks;
    std::atomic<std::uint64_t> requests{0};
};

/// The callbacks for fuse_session_new(); their user data is a MountAdapter.
const fuse_lowlevel_ops& operations();

}  // namespace cfsgate::gateway::fuse
