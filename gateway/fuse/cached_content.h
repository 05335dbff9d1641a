// SPDX-License-Identifier: Apache-2.0
// The kernel's copies of a node's attributes and pages: who may use them, and how they are dropped.
//
// A reader can use the kernel's pages, which is fast, or direct I/O, which is always right. Pages are
// dangerous for two reasons. The kernel fills them one by one, so they can hold parts of two versions,
// and it cuts the content to the size that it was last told. So a reader gets pages only if nobody
// writes, nobody has written for kQuietBeforeCaching, and the node has never stood for another file.
// If the kernel may have an old size, it is made to ask again first.
//
// A change drops the attributes before it is acknowledged, which waits for nothing in the kernel.
// Dropping pages waits for reads in progress, so the thread "fuse-notify" does that, and no write
// waits for it. The kernel knows the effect of its own writes, and is not told of those.
// Nor is it told of its own rename if that leaves the mode and the time unchanged, as in a save.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <thread>
#include <unordered_map>
#include <unordered_set>

#include "gateway/file_system/file_system.h"
#include "gateway/fuse/name_table.h"
#include "store/base/mutex.h"

struct fuse_session;

namespace cfsgate::gateway::fuse {

/// How an open file is to be read.
struct CacheDecision {
    bool direct_io = true;
    bool keep_cache = false;
};

/// Owns the thread "fuse-notify". Threads: any.
class CachedContent {
public:
    ~CachedContent() { stop(); }

    void start(fuse_session* session);
    /// Bounded, provided that the mount still answers or is cut.
    void stop() CFSGATE_EXCLUDES(mutex_);

    /// `is_shared`: the node serves, or has served, a file other than its own.
    CacheDecision open(KernelNode node, const OpenFile& file, bool is_shared)
        CFSGATE_EXCLUDES(mutex_);
    /// An open of the previous process. The kernel's copies may be old.
    void restore(KernelNode node, const OpenFile& file, bool is_cached) CFSGATE_EXCLUDES(mutex_);
    void close(KernelNode node, const OpenFile& file, bool is_cached) CFSGATE_EXCLUDES(mutex_);
    void forget(KernelNode node) CFSGATE_EXCLUDES(mutex_);

    /// The kernel gets the attributes of the node's own file.
    void told(KernelNode node, const Attributes& attributes) CFSGATE_EXCLUDES(mutex_);
    /// Asks whether it may get those of another file. False while a reader uses the node's pages, which
    /// the other size would cut. After true, nobody gets pages.
    bool admit_other_size(KernelNode node) CFSGATE_EXCLUDES(mutex_);
    /// Whether the size by which the kernel cuts what it reads is that of the version that was opened.
    bool has_size_of(KernelNode node, const OpenFile& file) const CFSGATE_EXCLUDES(mutex_);

    /// A write or rename through this mount is about to give the tree this version.
    void wrote(KernelNode node, Version version) CFSGATE_EXCLUDES(mutex_);
    /// The node's own file has changed. From the thread that published the change.
    /// `renamed`: its attributes after a rename, if they can be read.
    void changed(KernelNode node, const store::Change& change,
                 const std::optional<Attributes>& renamed) CFSGATE_EXCLUDES(mutex_);
    void drop_attributes(KernelNode node);

    std::uint64_t notifications() const { return sent_.load(std::memory_order_relaxed); }

private:
    using Clock = std::chrono::steady_clock;
    struct Copy {
        std::uint32_t opens = 0;
        std::uint32_t writers = 0;         ///< of the opens
        std::uint32_t cached_readers = 0;  ///< likewise
        bool had_other_size = false;
        Version told;   ///< of the newest attributes that went out; 0: the kernel counts by itself
        Version pages;  ///< that the kernel may hold; 0: the next open drops them
        Version own_write;
        Clock::time_point changed;
        std::optional<Attributes> shown;  ///< the last that went out

        bool shows(const Attributes& attributes) const;
        void count_open(const OpenFile& file, bool is_cached);
    };
    void drop_pages(KernelNode node) CFSGATE_REQUIRES(mutex_);
    void run(fuse_session* session) CFSGATE_EXCLUDES(mutex_);

    std::atomic<fuse_session*> session_{nullptr};  ///< null before start() and after stop()
    mutable Mutex mutex_;
    std::unordered_map<KernelNode, Copy> copies_ CFSGATE_GUARDED_BY(mutex_);
    std::deque<KernelNode> outdated_ CFSGATE_GUARDED_BY(mutex_);  ///< whose pages are to be dropped
    std::unordered_set<KernelNode> queued_ CFSGATE_GUARDED_BY(mutex_);  ///< the same nodes
    CondVar wanted_;
    std::atomic<std::uint64_t> sent_{0};
    std::thread thread_;
};

}  // namespace cfsgate::gateway::fuse
