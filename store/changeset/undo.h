// SPDX-License-Identifier: Apache-2.0
// Proposes the reverse of one edit, or says why files alone cannot reverse it.
#pragma once

#include "store/base/result.h"
#include "store/changeset/plan.h"
#include "store/history/saves/edit_search.h"

namespace cfsgate::store {

/// All files of the edit get their earlier state, or none does. Those that have it already are
/// skipped, so that an interrupted undo can be finished. `is_chosen`: the administrator has named the
/// edit, which settles any doubt about where it begins.
/// Errors: Invalid or Busy, with the reason and what to run instead; NotFound for purged content.
Result<Plan> plan_undo(const PathListing& now, const Edit& edit, bool is_chosen,
                       const ClusterFacts& facts);

/// Refuses the plan of an edit that `query` has found, if it deletes a guest with volumes that the
/// query does not select. A script may have created that guest along with an unrelated change.
void protect_unselected_guests(const Edit& edit, const EditQuery& query, Plan& plan);

}  // namespace cfsgate::store
