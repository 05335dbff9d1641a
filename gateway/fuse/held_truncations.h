// SPDX-License-Identifier: Apache-2.0
// Makes one change of an open with O_TRUNC and the write that follows it.
//
// open(O_TRUNC) arrives as OPEN and then SETATTR(size 0). If the truncation were published at once, others
// would see an empty file until the first write, and a program that dies in between would leave one. So the
// truncation is held with its handle. It ends in one of these ways:
//
//   write on the handle             truncation and data are published as one operation
//   read, fsync, RELEASE            the truncation is published alone, unless others have written since, by whatever way:
//                                   it came before that
//   truncate(2) by the same thread  the same: there was no open(O_TRUNC)
//   close, and the process still    the truncation waits for a write through another descriptor, at most
//   has the file open               kAfterFlush, and on a busy machine until all requests were taken: the write
//                                   may be among them. A shell does this: `echo x > f` opens the file, copies
//                                   the descriptor, closes the first one, and writes
//
// While a truncation waits after a close, its caller believes that the file is empty. So others wait too when
// they look the file up or open it: they would see the old content after the close of a program that has
// truncated the file. `waiting_` has them.
//
// SETATTR does not say to which open it belongs. The kernel sends both requests from the thread that called
// open(), within moments. So `last_opened_` remembers the last handle of each thread, and hold() takes a
// SETATTR for the second half if it comes from that thread, for that file, within kBetweenHalves.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <unordered_map>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/fuse/mount_memory.h"
#include "gateway/fuse/name_table.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

/// The state of one FUSE handle.
struct Handle {
    std::shared_ptr<OpenFile> file;
    KernelNode node;
    Caller opener;
    bool cached = false;       ///< what is read goes through the kernel's pages
    bool is_restored = false;  ///< an earlier process has opened it
    std::uint64_t number = 0;  ///< by which the kernel names it
    HandleSlot* slot =
        nullptr;  ///< what the next process is told of it; none where there is no room
    /// The state of a truncation that is held back. Guarded by HeldTruncations' mutex.
    enum class Hold : std::uint8_t {
        None,
        Held,       ///< nothing was written or closed yet: others see the old content
        Flushed,    ///< a close left it pending: others wait for its end, which comes soon
        Overtaken,  ///< for the next process: held, and others have written since
    } hold = Hold::None;
    bool overtaken = false;  ///< others have written since the truncation; guarded likewise
    bool missed = false;     ///< a request has found no hold since it was taken; guarded likewise
    bool refused =
        false;  ///< as on a full disk: it comes with the next write, or never; guarded likewise

    /// Also for the next process, for which a truncation is held until it is published.
    void set_hold(Hold now) {
        hold = now;
        if (now != Hold::None) keep_hold(now);
    }
    void keep_hold(Hold now) const {
        // After the close the slot may be another handle's.
        if (slot != nullptr && slot->number == number) slot->hold = static_cast<std::uint32_t>(now);
    }
};
using HandlePtr = std::shared_ptr<Handle>;

/// Owns the thread "fuse-held". Threads: any.
class HeldTruncations {
public:
    /// `publish` performs a truncation whose hold was taken.
    using Done = std::function<void(Status)>;
    using Publish = std::function<void(const HandlePtr&)>;
    /// `has_more`: whether there are requests that nobody has taken yet.
    HeldTruncations(Publish publish, std::function<bool()> has_more);
    ~HeldTruncations() { stop(); }

    /// Publishes what a close left pending and lets go who waits. No request may come any more.
    void stop() CFSGATE_EXCLUDES(mutex_);

    /// A handle was opened for writing by this thread of the caller's.
    void opened(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// SETATTR(size 0) without a handle: true if it is the second half of an open by this thread;
    /// it is then held.
    bool hold(const Caller& caller, FileId id) CFSGATE_EXCLUDES(mutex_);
    /// Ends the hold; true if there was one: the caller publishes it now, by itself or with its
    /// write. What waits for it goes on.
    bool take(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// The same for a write, which also does what was refused before.
    bool take_for_write(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// take() of what other handles of this file have: their truncations came before the change that this one is about to
    /// make. `handle` is null for a change by path.
    std::vector<HandlePtr> take_others(FileId id, const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// Told of all changes of the tree.
    void changed(const std::vector<store::Change>& changes) CFSGATE_EXCLUDES(mutex_);
    /// Whether the truncation that was held for this handle has no effect any more.
    bool is_overtaken(const HandlePtr& handle) const CFSGATE_EXCLUDES(mutex_);
    /// take() of what this very thread has pending on an inode; empty if nothing.
    HandlePtr take_own(const Caller& caller, FileId id) CFSGATE_EXCLUDES(mutex_);
    /// Whether this very thread has a truncation of the file that is not taken yet.
    bool is_held_by(pid_t thread, FileId id) const CFSGATE_EXCLUDES(mutex_);
    bool held(const HandlePtr& handle) const CFSGATE_EXCLUDES(mutex_);
    /// A close that may be followed by a write through another descriptor (a shell's redirect):
    /// published within moments if nothing comes.
    void flushed(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// True if a truncation of this inode ends soon: `then` runs after it. False: go on at once.
    bool wait(FileId id, std::function<void()> then) CFSGATE_EXCLUDES(mutex_);
    /// Whether wait() would be true; for callers who can go on without a closure.
    bool pending(FileId id) const CFSGATE_EXCLUDES(mutex_);
    /// The truncation that was taken from this handle is done: those who waited go on.
    void published(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// It could not be done, and its caller may not know: the next write does it. Without one the file stays as it was.
    void refused(const HandlePtr& handle) CFSGATE_EXCLUDES(mutex_);
    /// For a handle of the process before, which held a truncation.
    void restore(const HandlePtr& handle, Handle::Hold hold) CFSGATE_EXCLUDES(mutex_);
    /// The next process goes on with what is held. It gets the unanswered writes again, so their
    /// truncations stay held for it, however they end here.
    void leave() CFSGATE_EXCLUDES(mutex_);

    std::uint64_t count() const { return count_.load(std::memory_order_relaxed); }

private:
    struct Pending {
        std::chrono::steady_clock::time_point deadline;
        std::chrono::steady_clock::time_point latest;
        std::weak_ptr<Handle> handle;
        bool had_no_requests = false;  ///< at the last look
    };
    struct Opened {
        std::chrono::steady_clock::time_point at;
        std::weak_ptr<Handle> handle;
    };
    struct Waiting {
        std::uint32_t holds = 0;  ///< flushed ones
        std::vector<std::function<void()>> then;
    };
    bool take_hold(const HandlePtr& handle) CFSGATE_REQUIRES(mutex_);
    void count_hold(FileId id) CFSGATE_REQUIRES(mutex_);
    void let_go(FileId id) CFSGATE_EXCLUDES(mutex_);
    void add_holder(const HandlePtr& handle) CFSGATE_REQUIRES(mutex_);
    void drop_holder(const HandlePtr& handle) CFSGATE_REQUIRES(mutex_);
    std::vector<HandlePtr> holders_of(FileId id) const CFSGATE_REQUIRES(mutex_);
    bool may_wait(Pending& pending) const;
    void run() CFSGATE_EXCLUDES(mutex_);

    Publish publish_;
    const std::function<bool()> has_more_;
    mutable Mutex mutex_;
    CondVar changed_;
    std::unordered_map<pid_t, Opened> last_opened_ CFSGATE_GUARDED_BY(mutex_);
    /// Those with a truncation that is not published, by their file.
    std::unordered_multimap<FileId, std::weak_ptr<Handle>> holders_ CFSGATE_GUARDED_BY(mutex_);
    std::atomic<std::size_t> holders_count_{0};  ///< mostly 0, read unlocked
    std::deque<Pending> flushed_ CFSGATE_GUARDED_BY(mutex_);
    std::unordered_map<FileId, Waiting> waiting_ CFSGATE_GUARDED_BY(mutex_);
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    bool has_left_ CFSGATE_GUARDED_BY(mutex_) = false;
    std::atomic<std::size_t> inodes_waited_for_{0};  ///< size of waiting_: mostly 0, read unlocked
    std::atomic<std::uint64_t> count_{0};
    std::thread thread_;
};

}  // namespace cfsgate::gateway::fuse
