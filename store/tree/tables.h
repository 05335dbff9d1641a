// SPDX-License-Identifier: Apache-2.0
// How the tree lies in LMDB: keys, records, and a reader and a writer over one transaction.
//
//   Meta    "head"                -> TreeState, "ids" -> StoreIds
//   Inode   inode                 -> header, name, and content where it is small
//   Content inode                 -> content, where it is not in the header's record
//   Dirent  parent ‖ name         -> inode, and the full name where the key holds its hash
//   Child   parent ‖ inode        -> type, name: the stable, resumable order of readdir
//   Child   parent ‖ 0            -> names version: when a name in this directory last changed
//
// Numbers in keys are big-endian, so that their order is numeric; in records little-endian.
#pragma once

#include <memory>
#include <string>

#include "store/lmdb/environment.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

/// Names longer than this are hashed in Dirent keys: LMDB keys end at 511 bytes.
inline constexpr std::size_t kNameBytesInKey = 400;
/// Content up to this size lies in the Inode record, so that a small file is one page.
inline constexpr std::size_t kInlineBytesMax = 1024;

/// The part of each commit that speaks for the whole tree.
struct TreeState {
    TreeHead head;
    Usage usage;
    Sequence journal;  ///< last applied journal record
};

struct StoreIds {
    std::uint64_t store = 0;        ///< in every journal segment and snapshot
    std::uint64_t file_system = 0;  ///< in file handles
};

std::string inode_key(InodeNumber inode);
std::string dirent_key(InodeNumber parent, std::string_view name);
std::string child_key(InodeNumber parent, InodeNumber inode);
Result<Inode> decode_inode_record(InodeNumber number, std::string_view record,
                                  std::string_view* inline_content, bool* is_inline);

/// A ReadView over a transaction that somebody owns.
class TreeReader : public virtual ReadView {
public:
    /// Reads the state; Corrupt where it is missing.
    static Result<std::unique_ptr<TreeReader>> make(std::unique_ptr<lmdb::Transaction> txn);

    TreeHead head() const override { return state_.head; }
    Usage usage() const override { return state_.usage; }
    Sequence journal() const override { return state_.journal; }
    Result<Inode> inode(InodeNumber number) const override;
    Result<std::string_view> stored_content(const Inode& inode) const override;
    Result<InodeNumber> lookup(InodeNumber parent, std::string_view name) const override;
    Status children(InodeNumber directory, InodeNumber after,
                    const std::function<bool(const Child&)>& sink) const override;
    Status headers(InodeNumber directory, InodeNumber after,
                   const std::function<bool(const Inode&)>& sink) const override;
    Result<Version> names_version(InodeNumber directory) const override;
    Status for_each(
        const std::function<Status(const Inode&, std::string_view content)>& sink) const override;
    Status for_each_header(const std::function<Status(const Inode&)>& sink) const override;

    const lmdb::Transaction& transaction() const { return *txn_; }

protected:
    explicit TreeReader(std::unique_ptr<lmdb::Transaction> txn) : txn_(std::move(txn)) {}
    Status read_state();

    std::unique_ptr<lmdb::Transaction> txn_;
    TreeState state_;

private:
    /// Every record but the root's, with what lies in it of the content.
    struct InodeRecord {
        Inode inode;
        std::string_view inline_content;
        bool is_inline = false;
    };
    Status scan_inodes(const std::function<Status(const InodeRecord&)>& sink) const;
    // Both tell the environment of damage.
    tl::unexpected<Error> damaged(InodeNumber number, const char* what) const override;
    Result<Inode> decode(InodeNumber number, std::string_view record,
                         std::string_view* inline_content, bool* is_inline) const;
};

/// Changes the tree. An error leaves the transaction unusable: drop it.
class TreeWriter final : public TreeReader, public WritableTree {
public:
    static Result<std::unique_ptr<TreeWriter>> make(std::unique_ptr<lmdb::Transaction> txn);
    /// For an environment without a tree: writes an empty one.
    static Result<std::unique_ptr<TreeWriter>> make_new(std::unique_ptr<lmdb::Transaction> txn,
                                                        const StoreIds& ids, const TreeHead& head);

    Status add(const Inode& inode, std::string_view content) override;
    Status update(const Inode& inode) override;
    Status replace_content(const Inode& before, const Inode& after,
                           std::string_view content) override;
    Status remove(const Inode& inode) override;
    Status take_out(const Inode& inode) override;
    Status put_in(const Inode& inode, std::string_view content) override;
    Status move(const Inode& before, const Inode& after) override;
    Status set_all_names_versions(Version version) override;
    void set_head(const TreeHead& head) override { state_.head = head; }
    void set_journal(Sequence sequence) override { state_.journal = sequence; }

    /// Whether a checkpoint has to bring to the file what is committed here.
    bool is_in_memory() const { return txn_->writes_memory(); }
    /// Writes the state and commits.
    Status commit();

private:
    using TreeReader::TreeReader;
    Status put_inode(const Inode& inode, std::string_view inline_content, bool is_inline);
    Status put_names(const Inode& inode);
    Status erase_names(const Inode& inode);
    Status put_names_version(InodeNumber directory, Version version);
};

Result<StoreIds> read_ids(const lmdb::Transaction& txn);

}  // namespace cfsgate::store
