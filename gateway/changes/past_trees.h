// SPDX-License-Identifier: Apache-2.0
// Loads the trees that commands compare with, or restore from.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/changes/context.h"
#include "store/changeset/listing.h"
#include "store/history/history.h"
#include "store/history/saves/edit_search.h"

namespace cfsgate::gateway::daemon {

/// A tree that a command looks at; the present where `sequence` is not given. For those of the past
/// ChangeContext::past_mutex is held as long as the tree is in use.
struct TreeThen {
    std::unique_ptr<store::PastTree> past;
    std::unique_ptr<store::ReadView> view;
    std::optional<Sequence> sequence;
    store::Purged purged;
    /// Set for a tree from the condensed history, which says nothing about these paths.
    std::optional<store::IgnoredPaths> omitted;

    bool omits(const std::string& path) const { return omitted && omitted->contains(path); }
    /// Errors: NotFound if it omits the path.
    Status require_kept(const std::string& path) const;

    bool is_purged(const Inode& inode) const {
        return sequence && !inode.is_directory() && purged.has(inode.number, *sequence);
    }
    /// Borrows the contents, and marks the purged ones.
    Result<store::PathListing> list() const;
    store::HistoryPoint point() const;
};
Result<TreeThen> tree_at(const ChangeContext& context, const store::Position& position);
Result<TreeThen> present_tree(const ChangeContext& context);
/// The tree in an unencrypted backup, in which the content of the files `purged` is unknown.
Result<TreeThen> tree_in_backup(const ChangeContext& context, const std::string& file,
                                const std::vector<std::string>& purged);

/// Valid as long as `history` exists.
store::SaveSource save_source(const ChangeContext& context, const store::History& history);

/// "20260131T134500Z", now.
std::string time_suffix();

}  // namespace cfsgate::gateway::daemon
