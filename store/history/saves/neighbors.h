// SPDX-License-Identifier: Apache-2.0
// Finds the edits that may belong to the same operation as a given one.
//
// History joins saves only on evidence, so one command can be several edits. An edit's *neighbors* are
// the same node's edits before and after it, chained by gaps of at most 2 s, whatever their process or
// path. They can be unrelated. Undo therefore names them, but neither reverses them nor refuses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/history/saves/edit_search.h"

namespace cfsgate::store {

inline constexpr std::size_t kNeighborsMax = 100;

struct Neighbor {
    struct File {
        EditKind kind = EditKind::Modify;
        std::string path;
        std::string moved_from;
    };

    Version version;
    std::uint32_t time = 0;
    Origin origin;
    std::vector<File> files = {};  ///< without routine ones
    bool has_other_files = false;  ///< that the given edit has not changed
};

struct Neighbors {
    std::vector<Neighbor> edits = {};  ///< newest first
    std::string why_incomplete = {};   ///< empty if there are no others
};

/// The type and content that a path has in the current tree; none if it is missing.
using CurrentEntry = std::function<Result<std::optional<SavedEntry>>(const std::string& path)>;

/// Omits edits of routine files, and those that have been reverted. A repair, such as an undo or a
/// restore, is no part of the mistake before it, so repairs are neighbors only of each other.
/// Errors: those of reading history.
Result<Neighbors> find_neighbors(const SaveSource& source, const Edit& edit,
                                 const CurrentEntry& current);

}  // namespace cfsgate::store
