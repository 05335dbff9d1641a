// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/config_db/edits.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

/// What the copy needs to catch up with a tree.
struct CopyUpdate {
    TreeHead head;
    std::vector<Entry> changed;  ///< ascending by inode, as are the other lists
    std::vector<InodeNumber> removed;
    std::vector<InodeNumber> runtime;  ///< those of `changed` that are runtime state
    bool has_configuration = false;    ///< something other than runtime state differs
    bool is_empty = true;
    std::string lineage = {};  ///< of the tree at `head`; set by the caller of diff()

    std::uint64_t bytes() const;
};

/// A summary of the rows that the daemon wrote to config.db, so that finding the differences from
/// the tree does not touch the file.
class CopiedRows {
public:
    CopiedRows() = default;
    explicit CopiedRows(const CopyContents& copy);

    /// Makes the next diff() compare contents as well. A state transfer can change a file's content
    /// and nothing else.
    void distrust_versions() { compares_contents_ = true; }
    Result<CopyUpdate> diff(const ReadView& tree);
    /// Whether `update` would overwrite or delete a row that the administrator edited.
    bool overlaps_edits(const CopyUpdate& update) const;
    /// Call when `update` is committed.
    void apply(const CopyUpdate& update);

    bool has_edits() const { return !edited_.empty(); }
    /// Whether a start must look at the file: it has edits, or its version was changed.
    bool was_modified() const { return has_edits() || has_other_version_; }

private:
    struct Row {
        InodeNumber inode;
        std::uint64_t header = 0;  ///< a hash; for an edited row, only of its place and type
        std::uint64_t digest = 0;
        bool is_runtime = false;
    };

    Result<bool> is_current(Row& row, const Inode& inode, const ReadView& tree) const;

    std::vector<Row> rows_;  ///< ascending by inode
    std::set<InodeNumber> edited_;
    Version version_;
    bool has_other_version_ = false;
    bool compares_contents_ = true;
};

}  // namespace cfsgate::store
