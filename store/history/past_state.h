// SPDX-License-Identifier: Apache-2.0
// A state that a query reads or a restore starts from: a tree, and what that tree does not know.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "store/base/result.h"
#include "store/history/purged.h"
#include "store/history/saves/save_log.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

/// The current state and that of a backup have only a tree.
struct PastState {
    std::unique_ptr<const ReadView> tree;
    Purged purged = {};
    /// Set for a state from the condensed history, which says nothing about these paths.
    std::optional<IgnoredPaths> omitted = {};

    bool omits(const std::string& path) const { return omitted && omitted->contains(path); }
    /// Errors: NotFound if it omits the path.
    Status require_kept(const std::string& path) const;
    /// If so, the content in `tree` is not what the file held.
    bool is_purged(const Inode& inode) const {
        return !inode.is_directory() && purged.has(inode.number, tree->journal());
    }
    HistoryPoint point() const {
        return {tree->journal(), tree->head().version, tree->head().mtime};
    }
};

/// Adds the directories that `state` lacks above its entries.
Result<PastState> build_past_state(const SavedState& state);

}  // namespace cfsgate::store
