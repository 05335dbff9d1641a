// SPDX-License-Identifier: Apache-2.0
// Executes a recovery plan: loads its base and replays its records.
#pragma once

#include <functional>

#include "store/base/result.h"
#include "store/lmdb/environment.h"
#include "store/recovery/plan.h"

namespace cfsgate::store {

/// Fills an empty tree from a snapshot. If the snapshot is unusable, its `fault` is set, and the tree
/// must be dropped. Errors: those of writing.
Status load_snapshot(const PastSource& source, SurveyedSnapshot& snapshot, WritableTree& tree);

/// Begins a tree with this snapshot, or an empty one if it is null, as load_snapshot() does.
using BaseLoader = std::function<Status(SurveyedSnapshot*)>;
/// For an environment without a tree. Borrows both.
BaseLoader loader_into(const PastSource& source, lmdb::Environment& environment);

/// Plans, and loads the base. An unusable snapshot is recorded in `survey`, and the plan is made
/// again. Returns the last plan; nothing is loaded if it has a refusal. `survey` has no tree.mdb.
Result<RecoveryPlan> load_planned_base(const PastSource& source, Survey& survey,
                                       const RecoveryGoal& goal, const BaseLoader& load);

/// Verifies the checksums of the base and of every record that a rebuild up to `upto` would use.
/// Errors: Corrupt if there is no such rebuild; those of reading.
Status verify_rebuild(const PastSource& source, Survey survey, Sequence upto);

}  // namespace cfsgate::store
