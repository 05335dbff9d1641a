// SPDX-License-Identifier: Apache-2.0
// Executes a recovery plan: loads its base and replays its records.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "store/base/result.h"
#include "store/change/replay.h"
#include "store/lmdb/environment.h"
#include "store/recovery/plan.h"

namespace cfsgate::store {

/// Loads a snapshot, or the empty tree if `snapshot` is null, into an environment without a tree.
/// If the snapshot is unusable, its `fault` is set and nothing is loaded. Errors: those of writing.
Status load_base(const PastSource& source, SurveyedSnapshot* snapshot,
                 lmdb::Environment& environment);

/// Plans, and loads the base. An unusable snapshot is recorded in `survey`, and the plan is made
/// again. Returns the last plan; nothing is loaded if it has a refusal. `survey` has no tree.mdb.
Result<RecoveryPlan> load_planned_base(const PastSource& source, Survey& survey,
                                       const RecoveryGoal& goal, lmdb::Environment& environment);

/// Called after each record, with the entry that replay_record() returns.
using ReplayWatch = std::function<Status(const TreeReader&, Sequence, std::string_view payload,
                                         std::optional<InodeNumber> entry)>;

/// Applies the records up to `upto` that the tree of `replay` lacks, and commits. Errors: those of
/// read_records() and Replay::add().
Status replay_records(const PastSource& source, const JournalSurvey& journal, Sequence upto,
                      Replay& replay, const ReplayWatch& watch = {});

/// Verifies the checksums of the base and of every record that a rebuild up to `upto` would use.
/// Errors: Corrupt if there is no such rebuild; those of reading.
Status verify_rebuild(const PastSource& source, Survey survey, Sequence upto);

}  // namespace cfsgate::store
