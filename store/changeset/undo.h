// SPDX-License-Identifier: Apache-2.0
// Proposes the reverse of one edit, or says why files alone cannot reverse it.
#pragma once

#include "store/base/result.h"
#include "store/changeset/plan.h"
#include "store/history/saves/edits.h"

namespace cfsgate::store {

/// All files of the edit get their earlier state, or none does. Those that have it already are
/// skipped, so that an interrupted undo can be finished. `is_chosen`: the administrator has named the
/// edit, which settles any doubt about where it begins.
/// Errors: Invalid or Busy, with the reason and what to run instead; NotFound for purged content.
Result<Plan> plan_undo(const PathListing& now, const Edit& edit, bool is_chosen,
                       const ClusterFacts& facts);

/// Refuses the plan of an edit that was found by `path` and `vmid`, if it deletes a guest with
/// volumes that those do not select. A script may have created it along with another change.
void protect_unselected_guests(const Edit& edit, const std::string& path,
                               std::optional<std::uint32_t> vmid, Plan& plan);

}  // namespace cfsgate::store
