// SPDX-License-Identifier: Apache-2.0
// What the kernel's inodes, which FUSE calls nodes, stand for.
//
// A node is made for one entry under one name. While the kernel holds it, a look-up of another entry
// or another name returns another node. Two files therefore never share a size or cached pages just
// because they had the same number. An entry that keeps its name keeps its node, since the kernel
// detaches whatever is mounted on a name whose node changes.
//
// A node means its path, which a request resolves again unless the tree is unchanged. Working directories
// and bind mounts therefore follow their path, and nothing here depends on having been told of a change.
// Only a rename through this mount changes a node's name, because the kernel then moves its own entry too.
//
// targets.h says when a request reaches the node's own file instead.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/fuse/name_table.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

struct NodeName {
    KernelNode parent;  ///< 0: unknown, as for the root, and after a release that kept no names
    std::string name;   ///< empty after a handover, which passes on only its hash
};

/// Threads: any.
class Nodes {
public:
    using Clock = std::chrono::steady_clock;

    struct State {
        bool is_file = false;
        bool is_shared = false;        ///< an open has reached a file other than its own
        bool is_deleted_here = false;  ///< by unlink or rmdir through this mount
        bool is_aside = false;         ///< the kernel has it as NAME~, while it stands for NAME
        bool is_uncached = false;      ///< the kernel was last told not to cache its name
        bool is_named = false;         ///< a caller may still come by its name, without a look-up
        /// The entry that it was made for. None once that number was reused.
        std::optional<FileId> own;
        FileId told;  ///< whose attributes the kernel got last from this process
    };
    struct Introduction {
        KernelNode node;
        std::uint64_t generation = 1;
    };

    /// Borrows both, and restores the nodes of the previous process.
    Nodes(const FileSystem& files, NameTable& table);

    /// The kernel gets one more reference to the node of this entry, which was found at `as_of`.
    Introduction introduce(const Attributes& entry, const NodeName& name, Sequence as_of,
                           bool is_uncached) CFSGATE_EXCLUDES(mutex_);
    /// True if that was the kernel's last reference.
    bool forget(KernelNode node, std::uint64_t count) CFSGATE_EXCLUDES(mutex_);
    void renamed_here(FileId id, const NodeName& from, const NodeName& to) CFSGATE_EXCLUDES(mutex_);
    void deleted_here(FileId id) CFSGATE_EXCLUDES(mutex_);
    /// Tells the next process which numbers a state transfer is about to reuse.
    void note_transfer() CFSGATE_EXCLUDES(mutex_);
    void told(KernelNode node, FileId id) CFSGATE_EXCLUDES(mutex_);
    /// An open of the node has reached a file other than its own.
    void share(KernelNode node) CFSGATE_EXCLUDES(mutex_);

    /// The entry at the node's path. Errors: NotFound; StaleHandle if it is of another kind; those of the
    /// store.
    Result<FileId> occupant(KernelNode node) CFSGATE_EXCLUDES(mutex_);
    State state(KernelNode node) const CFSGATE_EXCLUDES(mutex_);
    /// The nodes that were made for this number, also before it was reused.
    std::vector<KernelNode> of(FileId id) const CFSGATE_EXCLUDES(mutex_);

private:
    /// A path leads to the same entry as long as both stay the same.
    struct Moment {
        std::uint64_t publications = 0;
        std::uint64_t renames = 0;

        friend bool operator==(const Moment&, const Moment&) = default;
    };
    struct Node {
        NodeName name;
        std::uint64_t hash = 0;  ///< of the name
        std::uint64_t references = 0;
        std::uint32_t flags = 0;  ///< of NameSlot
        bool is_aside = false;
        bool is_uncached = false;
        Sequence as_of;
        Clock::time_point named_until;
        FileId told;
        FileId occupant;  ///< at `resolved`
        Moment resolved;
        NameSlot* slot = nullptr;  ///< null if the table is full

        bool has(NameSlot::Flag flag) const { return (flags & flag) != 0; }
        void keep() const;
    };
    struct Step {
        KernelNode node;
        std::uint64_t hash = 0;
    };
    Node& add(KernelNode number) CFSGATE_REQUIRES(mutex_);
    bool is_reused(KernelNode number, const Node& node) const;
    std::vector<KernelNode> known_nodes(FileId id) const CFSGATE_REQUIRES(mutex_);
    KernelNode choose(const Attributes& entry, KernelNode parent, std::uint64_t hash) const
        CFSGATE_REQUIRES(mutex_);
    Result<FileId> resolve(KernelNode node) CFSGATE_EXCLUDES(mutex_);
    Result<FileId> find_by_path(KernelNode node) CFSGATE_EXCLUDES(mutex_);
    Result<FileId> find_by_hash(FileId directory, const Step& step) CFSGATE_EXCLUDES(mutex_);

    const FileSystem& files_;
    NameTable& table_;
    mutable Mutex mutex_;
    std::unordered_map<KernelNode, Node> nodes_ CFSGATE_GUARDED_BY(mutex_);
    std::unordered_multimap<FileId, KernelNode> further_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t renames_ CFSGATE_GUARDED_BY(mutex_) = 1;  ///< of nodes; no Moment has 0
};

}  // namespace cfsgate::gateway::fuse
