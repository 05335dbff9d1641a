// SPDX-License-Identifier: Apache-2.0
// Loads an earlier tree from a snapshot and the journal.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/files/snapshot_list.h"
#include "store/recovery/survey.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::store {

/// The error for a state that cannot be reconstructed. `why` continues the sentence.
tl::unexpected<Error> not_in_history(Sequence at, const std::string& why = "");

/// The tree in a snapshot, or the empty tree if `base` is null. Errors: why it is unusable.
Result<MemoryTree> load_snapshot_tree(const PastSource& source, const SnapshotFile* base);

/// Called after each record, with the entry that replay_record() returns.
using ReplayWatch = std::function<Status(const ReadView&, Sequence, std::string_view payload,
                                         std::optional<InodeNumber> entry)>;

/// Applies the records up to `upto` that `tree` lacks. After an error, only tree.journal() is valid.
/// Errors: NotFound if records are missing; Corrupt.
Status advance_tree(const PastSource& source, const JournalSurvey& journal, MemoryTree& tree,
                    Sequence upto, const ReplayWatch& watch = {});

/// The tree after the record `at`, as the recovery planner finds it. It tries again if a purge or a
/// deletion changes the files meanwhile. Errors: NotFound if the history does not reach it.
Result<MemoryTree> load_past_tree(const PastSource& source, Sequence at);

}  // namespace cfsgate::store
