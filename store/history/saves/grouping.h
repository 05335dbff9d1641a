// SPDX-License-Identifier: Apache-2.0
// Decides which saves belong to one operation.
//
// A save with an operation mark belongs to that operation. Two marks are joined only on evidence in
// the journal: a lock, a temporary file, or a pending change that the next save applies. A save
// without a mark (from pmxcfs, NFS or an earlier release) is placed by the sequences that Proxmox VE
// and the editors are recorded to write. Where those allow two readings, the group names the other
// one, and `undo` asks. So it does if the state before a group may have been a passing one.
// docs/internals/history.md lists the rules. related_saves.h must know which saves they can join.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/history/saves/digested_save.h"

namespace cfsgate::store {

/// Another state of a file at which an edit could be said to begin.
struct OtherBeginning {
    std::string path;
    Version version;
    bool has_file = true;  ///< in that state
    std::string_view why;  ///< a constant that follows the path in a sentence
};

struct SaveGroup {
    std::vector<std::size_t> saves;  ///< their indexes, ascending
    /// No save before this time can belong to the group, if its own saves have marks.
    std::int64_t earliest = 0;
    std::vector<OtherBeginning> other_beginnings = {};
    /// The same for the earlier groups at which it may have begun.
    std::int64_t earliest_other = INT64_MAX;
    /// The same for its saves without a mark, which need not show that an operation was in progress.
    std::int64_t earliest_inferred = INT64_MAX;
    std::vector<std::size_t> other_groups = {};  ///< the indexes of those earlier groups
};

/// `saves` are oldest first, and without jumps. Each is in one group. The groups are
/// ordered by their last save.
std::vector<SaveGroup> group_saves(const std::vector<DigestedSave>& saves);

/// Removes the writes in the middle of each run that group_saves() is certain to join. The groups keep
/// their first and last states, and no longer need memory for each write.
void fold_writes(std::vector<Save>& saves);

/// For how many seconds after the save that left `entry` the next one is likely to follow,
/// if the operation has not ended.
std::uint32_t continuation_seconds(const std::optional<SavedEntry>& entry,
                                   const ContentFacts& facts);

}  // namespace cfsgate::store
