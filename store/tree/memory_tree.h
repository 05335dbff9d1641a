// SPDX-License-Identifier: Apache-2.0
// A whole tree in memory: what every state other than the live one is loaded into.
//
// Each source has one loader: a snapshot and the journal (history/past_tree.h), the condensed history
// (history/past_state.h), a backup (rescue/backup.h), a stopped store (rescue/salvage.h) and a
// directory (clients/history/plain_files.h). Readers see a ReadView, and journal records change it
// through the same apply() as the live tree. No query and no operation therefore depends on where a
// tree came from.
//
// Invariants:
// - Each inode number has one entry, and usage() is the sum over the entries.
// - A content is never changed in place. A copy of the tree, and a save that was taken from it,
//   therefore share its contents and cost only their headers.
// - It accepts entries that form no tree, as LMDB does. model/tree_shape.h judges them.
//
// It writes no file, so it works on a full or read-only disk, and a crash leaves nothing behind.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "store/tree/read_view.h"

namespace cfsgate::store {

/// Errors: only NotFound, as in ReadView. Threads: any may read while none writes.
class MemoryTree final : public WritableTree {
public:
    using Content = std::shared_ptr<const std::string>;

    struct Node {
        Inode inode;
        Content content;  ///< as stored; never null
    };

    MemoryTree() = default;
    explicit MemoryTree(const TreeHead& head, Sequence journal = {})
        : head_(head), journal_(journal) {}

    /// Adds the entry, or replaces the one with its number. Ignores the root.
    void put(const Inode& inode, Content content);
    void put(const Inode& inode, std::string content);
    /// Only this entry, if it exists, and not those below it.
    void erase(InodeNumber number);

    /// Every entry but the root.
    const std::map<InodeNumber, Node>& nodes() const { return nodes_; }
    /// Null for the root, and if nothing is there.
    const Node* find(std::string_view path) const;
    /// The checksum that `status --checksum` shows.
    Digest checksum() const;

    TreeHead head() const override { return head_; }
    Usage usage() const override { return {nodes_.size() + 1, content_bytes_}; }
    Sequence journal() const override { return journal_; }
    Result<Inode> inode(InodeNumber number) const override;
    Result<std::string_view> stored_content(const Inode& inode) const override;
    Result<InodeNumber> lookup(InodeNumber parent, std::string_view name) const override;
    Status children(InodeNumber directory, InodeNumber after,
                    const std::function<bool(const Child&)>& sink) const override;
    Status headers(InodeNumber directory, InodeNumber after,
                   const std::function<bool(const Inode&)>& sink) const override;
    /// No client caches this tree, so every directory counts as changed by its last change.
    Result<Version> names_version(InodeNumber) const override { return head_.version; }
    Status for_each(
        const std::function<Status(const Inode&, std::string_view content)>& sink) const override;
    Status for_each_header(const std::function<Status(const Inode&)>& sink) const override;

    Status add(const Inode& inode, std::string_view content) override {
        return put_in(inode, content);
    }
    Status update(const Inode& inode) override { return move(inode, inode); }
    Status replace_content(const Inode&, const Inode& after, std::string_view content) override {
        return put_in(after, content);
    }
    Status remove(const Inode& inode) override { return take_out(inode); }
    Status take_out(const Inode& inode) override;
    Status put_in(const Inode& inode, std::string_view content) override;
    Status move(const Inode& before, const Inode& after) override;
    Status set_all_names_versions(Version) override { return {}; }
    void set_head(const TreeHead& head) override { head_ = head; }
    void set_journal(Sequence sequence) override { journal_ = sequence; }

private:
    struct Directory {
        std::multimap<std::string, InodeNumber, std::less<>> names;
        std::set<InodeNumber> children;
    };

    TreeHead head_;
    Sequence journal_;
    std::uint64_t content_bytes_ = 0;
    std::map<InodeNumber, Node> nodes_;                       ///< without the root
    std::unordered_map<InodeNumber, Directory> directories_;  ///< those with children
};

}  // namespace cfsgate::store
