// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/diff.h"

#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {

bool is_same_entry(const ListedEntry* one, const ListedEntry* other) {
    if (one == nullptr || other == nullptr) return one == other;
    return one->inode.type == other->inode.type && !one->is_purged && !other->is_purged &&
           one->content == other->content;
}

std::set<std::string> differing_paths(const PathListing& one, const PathListing& other,
                                      const std::string& top) {
    std::set<std::string> paths = paths_within(one, other, top);
    std::erase_if(paths, [&](const std::string& path) {
        return is_same_entry(entry_at(one, path), entry_at(other, path));
    });
    return paths;
}

ChangedPaths changes_missing_from(const PathListing& other, const PathListing& side,
                                  const Fingerprints& ancestor) {
    ChangedPaths changes;
    for (const std::string& path : differing_paths(other, side)) {
        const auto found = ancestor.find(path);
        const auto was = found == ancestor.end() ? std::nullopt : std::optional(found->second);
        if (!is_routine_path(path) && fingerprint_of(entry_at(side, path)) != was)
            changes.emplace(path, was);
    }
    std::set<std::string> gone;
    for (const auto& [path, was] : ancestor) {
        if (was != kDirectoryFingerprint && !side.contains(path) && !other.contains(path))
            gone.insert(path);
    }
    for (const auto& guest : deleted_guests_kept_in(other, side, gone))
        changes.emplace(guest.first, ancestor.at(guest.first));
    return changes;
}

ChangedPaths differences_between(const PathListing& one, const PathListing& other) {
    ChangedPaths differences;
    for (const std::string& path : differing_paths(one, other)) {
        if (!is_routine_path(path)) differences.emplace(path, kUnknownAncestor);
    }
    return differences;
}

std::map<std::string, std::string> deleted_guests_kept_in(const PathListing& other,
                                                          const PathListing& side,
                                                          const std::set<std::string>& gone) {
    const auto in_other = guest_paths_in(other);
    const auto in_side = guest_paths_in(side);
    std::map<std::string, std::string> kept;
    for (const std::string& path : gone) {
        const auto guest = parse_guest_path(path);
        if (guest && !in_side.contains(guest->vmid) && in_other.contains(guest->vmid))
            kept.emplace(path, in_other.at(guest->vmid));
    }
    return kept;
}

}  // namespace cfsgate::store
