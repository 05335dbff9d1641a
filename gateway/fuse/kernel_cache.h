// SPDX-License-Identifier: Apache-2.0
// The kernel's cached knowledge of each file, and how it hears of changes.
//
// NAMES. The kernel believes a name for kNameSeconds without asking. An open must reach the file that has
// the name now, but the request says only which file the kernel takes that to be. So KernelCache refuses an
// open with ESTALE if the name may have been taken away from the file since. The kernel then looks the name
// up again and opens once more.
//
// It does so only once, so the second open must succeed, whatever happens to the name meanwhile. Nothing in
// a request tells a second open from a first one; callers outside the daemon's PID namespace have not even a
// process id. So the look-up before it prepares for it. For some seconds after a refusal, a file that got its
// name lately
//
//   - is told with a name that holds for no time: each open by this name follows a look-up of its own, and
//     reaches what had the name at that moment;
//   - gets another node, if the kernel may still believe an older name of its present node. So an open says by
//     its node which of the two names it came by.
//
// This is enough: whoever finds another file than the refused one finds a file that got the name lately.
// Files that keep their names keep their nodes, because the kernel takes away what is mounted on a name whose
// node changes. For the same reason KernelCache never tells the kernel to forget a name.
//
// A new process does not know which opens its predecessor has refused, nor which files got their names lately.
// For the same few seconds it therefore refuses no open that can follow the path instead.
//
// A bind mount of a file comes back with the same node instead, so each thread is refused only once for a node
// (bound_files.h). The node keeps standing for its old path: a file with a new name gets another node.
//
// CONTENT. A reader can use the kernel's pages, which is fast, or direct I/O, which is always right. Pages
// are dangerous for two reasons: the kernel fills them one by one, so they can hold parts of two versions; and
// it cuts the content to the size that it was told, which may be half a second old. So a reader gets pages only
// if nobody writes and nobody has written for kQuietBeforeCaching, and the kernel is made to ask for the size
// first if it may have an old one.
//
// After a change `fuse-notify` tells the kernel to forget size and pages. A write of this mount needs no such
// message, and one for each write would cost a switch of threads. So `untold` counts the changes while writes
// of this mount are under way, and a write that succeeds takes its own one off. If any are left when the last
// write ends, others have changed the file too, and the kernel is told.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/fuse/node_names.h"
#include "store/base/mutex.h"

struct fuse_session;

namespace cfsgate::gateway::fuse {

/// The number by which the kernel names a file in its requests: the file's id, or one of the further
/// nodes of the same file.
using KernelNode = Id<struct KernelNodeTag, std::uint64_t>;

// A further node: the top bit, its number among those of the file, and the file's id.
inline constexpr std::uint64_t kFurtherNode = 1ULL << 63;
inline constexpr unsigned kFileIdBits = 44;  ///< files with a larger id have one node only

constexpr FileId file_of(KernelNode node) {
    if ((node.value() & kFurtherNode) == 0) return FileId(node.value());
    return FileId(node.value() & ((1ULL << kFileIdBits) - 1));
}

/// How an open file is to be read.
struct CacheDecision {
    bool direct_io = true;
    bool keep_cache = false;
};

/// The kernel's view of an entry.
struct Introduction {
    KernelNode node;
    double name_seconds = 0;       ///< for how long it may believe the name
    std::uint64_t generation = 1;  ///< a new one makes the kernel abandon its inode of this node
};

/// How the kernel learns of an entry.
struct Naming {
    NodeName name = {};
    std::optional<pid_t> looked_up_by = {};  ///< the calling thread of a LOOKUP
};

/// A node whose file may have lost its name.
struct Departure {
    bool was_looked_up = false;        ///< the caller has just found the node, by an uncached name
    bool is_name_cached = false;       ///< the kernel may still believe a name of the node
    bool may_have_other_name = false;  ///< the same, and the file was moved rather than removed
    bool was_followed = false;         ///< an open of the node has reached another file
};

/// Owns the thread "fuse-notify". Threads: any.
class KernelCache {
public:
    using Clock = std::chrono::steady_clock;

    /// The clock is a parameter for tests.
    explicit KernelCache(std::function<Clock::time_point()> now = Clock::now)
        : now_(std::move(now)) {}
    ~KernelCache() { stop(); }

    /// Borrows it, and restores the nodes in it. Before the first request.
    void keep_names_in(NodeNames& names);
    void start(fuse_session* session);
    /// Requests that an earlier process has left are about to be answered.
    void resume();
    /// A file that the kernel has open since before this process. What it remembers of it may be old.
    void restore(KernelNode node, bool writer, bool cached);
    /// Bounded, provided that the mount still answers or is cut.
    void stop();

    /// An entry goes to the kernel, which holds one more reference to the node.
    Introduction introduce(const Attributes& attributes, const Naming& naming = {});
    void forgotten(KernelNode node, std::uint64_t count);
    /// The kernel itself made this move: the name that it has is right.
    void renamed_here(FileId id, Version version, NodeName from = {}, NodeName to = {});
    /// Whether an open of this node is to be refused, since it may have come by a name that leads
    /// elsewhere by now. `thread` is 0 for callers outside the daemon's PID namespace.
    bool refuses_open(KernelNode node, pid_t thread = 0);
    /// An open is refused as stale for another reason; the second one is to succeed here as well.
    void refused();

    /// Empty if the node is not a file, its name is unknown, or the file certainly still has it.
    std::optional<Departure> departure(KernelNode node, pid_t thread) const;
    NodeName name_of(KernelNode node) const;
    /// The node's file was found under the node's name.
    void verified(KernelNode node);
    /// Whether the kernel's directory is one that a state transfer has displaced, such as an old working
    /// directory. Its number may name another directory now, which gets the next generation.
    bool is_displaced(KernelNode directory) const;
    /// An open of the node reaches another file.
    void followed(KernelNode node);

    /// A reader opens this version of a file.
    CacheDecision open_for_reading(KernelNode node, const OpenFile& file);
    /// The newest attributes that went to the kernel, without a name. False: it must not cache them,
    /// because the node stands for several files.
    bool told(KernelNode node, const Attributes& attributes);
    /// The size by which the kernel cuts what it reads is that of the version that was opened.
    bool has_size_of(KernelNode node, const OpenFile& file) const;
    void writer_opened(KernelNode node);
    void writer_released(KernelNode node);
    /// Around each write of this mount: of its effect the kernel knows by itself, so it is not told,
    /// which would cost a switch of threads and have it ask for all attributes again.
    void write_begins(KernelNode node);
    void write_ended(KernelNode node, bool written);

    /// From the thread that published the changes; never blocks.
    void changed(const std::vector<store::Change>& changes);

    std::uint64_t notifications() const { return sent_.load(std::memory_order_relaxed); }

private:
    using Time = Clock::time_point;
    struct Node {
        std::uint64_t references = 0;
        std::uint32_t writers = 0;
        std::uint32_t writes = 0;  ///< of this mount, under way
        std::uint32_t untold = 0;  ///< changes since the first of them began, theirs included
        Version told;              ///< of the newest attributes that went out; 0: it writes
        Version cached;            ///< version of the pages that the kernel may hold; 0: none
        Time changed;
        Time named_until;  ///< the kernel may believe a name of this node
        /// Since when such a name may lead elsewhere; none: it leads here.
        std::optional<Time> left_at;
        std::optional<Time> left_before;  ///< the same, before the last move
        bool removed = false;
        bool unverified = false;  ///< restored: the file may have lost its name while no daemon ran
        NameSlot* slot = nullptr;
        std::vector<pid_t> refused;       ///< threads whose open was refused
        std::vector<pid_t> looked_up_by;  ///< threads that got an uncached name, until:
        Time looked_up_until;

        bool was_followed() const {
            return slot != nullptr && (slot->flags & NameSlot::kFollowed) != 0;
        }
        bool is_unknown() const { return references == 0 && writers == 0 && writes == 0; }
    };
    /// For files that have further nodes.
    struct Nodes {
        std::vector<KernelNode> further;
        std::uint64_t last = 0;      ///< number of the newest
        KernelNode current;          ///< that the next look-up gets
        KernelNode before_the_move;  ///< what that was before the last move
    };
    /// The last change of a file's name.
    struct Arrival {
        Time at;
        Version version;
    };
    struct Shard {
        mutable Mutex mutex;
        std::unordered_map<KernelNode, Node> nodes CFSGATE_GUARDED_BY(mutex);
        std::unordered_map<FileId, Nodes> files CFSGATE_GUARDED_BY(mutex);
        std::unordered_map<FileId, Arrival> arrivals CFSGATE_GUARDED_BY(mutex);
    };
    static constexpr std::size_t kShards = 16;

    Shard& shard(FileId id) { return shards_[id.value() % kShards]; }
    Shard& shard(KernelNode node) { return shard(file_of(node)); }
    const Shard& shard(KernelNode node) const { return shards_[file_of(node).value() % kShards]; }
    static KernelNode current_node(const Shard& at, FileId id) CFSGATE_REQUIRES(at.mutex);
    static KernelNode further_node(Shard& at, FileId id) CFSGATE_REQUIRES(at.mutex);
    /// Calls `visit` with each node of the file that the kernel knows, and its number.
    template <class Visit>
    static void for_each_node(Shard& at, FileId id, const Visit& visit) CFSGATE_REQUIRES(at.mutex);
    static Node& restore_node(Shard& at, KernelNode number) CFSGATE_REQUIRES(at.mutex);
    void keep_name(KernelNode number, Node& node, NodeName name, FileKind kind);
    void drop_if_unknown(Shard& at, KernelNode node) CFSGATE_REQUIRES(at.mutex);
    static void note_arrival(Shard& at, const store::Change& change, Time now)
        CFSGATE_REQUIRES(at.mutex);
    static bool note_change(Node& node, const store::Change& change, Time now);
    CacheDecision decide(KernelNode node, const OpenFile& file, bool& may_have_old_size);
    void notify(KernelNode node);
    void run();

    std::function<Time()> now_;
    std::array<Shard, kShards> shards_;
    fuse_session* session_ = nullptr;
    NodeNames* names_ = nullptr;
    std::atomic<Clock::rep> contested_until_{0};  ///< some seconds after the last refusal
    Time resuming_until_;                         ///< constant once requests come
    Mutex mutex_;
    CondVar wanted_;
    std::deque<KernelNode> queue_ CFSGATE_GUARDED_BY(mutex_);
    std::unordered_set<KernelNode> queued_ CFSGATE_GUARDED_BY(mutex_);
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    std::atomic<std::uint64_t> sent_{0};
    std::thread thread_;
};

}  // namespace cfsgate::gateway::fuse
