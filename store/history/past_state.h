// SPDX-License-Identifier: Apache-2.0
// An earlier state, whether the journal or the condensed history supplies it.
#pragma once

#include <memory>
#include <optional>

#include "store/base/result.h"
#include "store/history/past_tree.h"
#include "store/history/purged.h"
#include "store/history/saves/save_log.h"

namespace cfsgate::store {

struct PastState {
    std::unique_ptr<PastTree> tree;
    Purged purged;  ///< ask it with the tree's record
    /// Set if the tree says nothing about these paths.
    std::optional<IgnoredPaths> omitted = {};
};

/// Adds the directories that `state` lacks above its entries.
Result<PastState> build_past_state(const PastSource& source, const SavedState& state);

}  // namespace cfsgate::store
