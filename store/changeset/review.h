// SPDX-License-Identifier: Apache-2.0
// Decides which of the proposed paths change, by the rules in store/model/path_rules.h.
#pragma once

#include "store/changeset/change_set.h"
#include "store/changeset/plan.h"

namespace cfsgate::store {

/// The result is a valid tree in which each VMID exists once. Adds to `plan.left` what stays as it is,
/// and to `plan.effects` what gets another content than the source has.
ChangeSet review_proposal(const PathListing& now, const PathListing& source,
                          const Proposal& proposal, const ClusterFacts& facts, Plan& plan);

}  // namespace cfsgate::store
