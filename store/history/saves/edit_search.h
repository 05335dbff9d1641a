// SPDX-License-Identifier: Apache-2.0
// Finds edits in the journal and in the condensed history.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/history/saves/edits.h"
#include "store/history/saves/save_log.h"

namespace cfsgate::store {

/// What a search covers. Hold a HistoryPin while using it.
struct SaveSource {
    PastSource files;
    IgnoredPaths ignored;
    Sequence current;  ///< the last journal record
};

struct EditQuery {
    std::string path = {};  ///< with everything below it; "" is everything
    /// Only this guest's configuration and firewall rules, on any node.
    std::optional<std::uint32_t> guest = {};
    /// The remaining conditions apply to an edit's last save.
    std::uint32_t since = 0;
    std::uint32_t until = UINT32_MAX;
    Sequence after = {};
    Sequence before = Sequence(UINT64_MAX);
    std::function<bool(const Edit&)> accept = {};
    /// The edits of one record are never split, so the result can exceed it.
    std::size_t most = 100;
};

struct FoundEdits {
    std::vector<Edit> edits;  ///< newest first
    bool more = false;        ///< repeat with `before` set to the last edit's record
    /// Why parts of the searched history could not be read.
    std::vector<std::string> gaps = {};  ///< only those that can hide one of the requested edits
};

/// Reads only as far back as the result needs, and returns fewer edits if their contents are large.
Result<FoundEdits> find_edits(const SaveSource& source, const EditQuery& query);

/// What reverts the last edit of a path.
struct UndoTarget {
    Edit edit;
    /// The entry as it was before, at the path where it belongs now. For a deleted directory, also
    /// the entries that were deleted with it. Empty if the edit created the entry.
    PathTree tree;
    Sequence position;  ///< the last record before the edit
};

/// Skips moves, and follows a guest across nodes. Errors: NotFound if there is no edit; Corrupt if
/// a later part of the history cannot be read.
Result<UndoTarget> find_undo_target(const SaveSource& source, const std::string& path);

}  // namespace cfsgate::store
