// SPDX-License-Identifier: Apache-2.0
// Proposes the reverse of one edit, or says why files alone cannot reverse it.
#pragma once

#include "store/base/result.h"
#include "store/changeset/plan.h"
#include "store/history/saves/edits.h"

namespace cfsgate::store {

/// Whether the administrator has asked for this path. Empty if they have named the whole edit, which
/// also settles any doubt about where it begins.
using UndoSelection = std::function<bool(const std::string& path)>;

/// All files of the edit get their earlier state, or none does. Those that have it already are
/// skipped, so that an interrupted undo can be finished.
/// Errors: Invalid or Busy, with the reason and what to run instead; NotFound for purged content.
Result<Plan> plan_undo(const PathListing& now, const Edit& edit, const UndoSelection& selects,
                       const ClusterFacts& facts);

}  // namespace cfsgate::store
