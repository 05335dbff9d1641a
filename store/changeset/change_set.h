// SPDX-License-Identifier: Apache-2.0
// The differences between the live tree and the one that a plan leads to.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "store/changeset/listing.h"

namespace cfsgate::store {

struct ChangeSet {
    const PathListing& now;
    /// The new entry of each path that changes; none for a deletion.
    std::map<std::string, std::optional<ListedEntry>, std::less<>> targets = {};
    std::map<std::string, std::uint32_t> times = {};  ///< to set afterwards
    /// Targets that change only because another one does. A repeated command would miss them if they
    /// were written after it.
    std::set<std::string> companions = {};

    /// Null if the path is absent afterwards.
    const ListedEntry* after(std::string_view path) const {
        const auto found = targets.find(path);
        if (found == targets.end()) return entry_at(now, path);
        return found->second ? &*found->second : nullptr;
    }
    std::string_view content_after(std::string_view path) const {
        const ListedEntry* const entry = after(path);
        return entry == nullptr ? "" : entry->content;
    }
    PathListing tree_after() const {
        PathListing tree = now;
        for (const auto& [path, target] : targets) {
            tree.erase(path);
            if (target) tree.emplace(path, *target);
        }
        return tree;
    }
};

}  // namespace cfsgate::store
