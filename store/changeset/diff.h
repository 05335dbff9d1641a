// SPDX-License-Identifier: Apache-2.0
// Compares two trees by path, with or without their common ancestor.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/changeset/listing.h"

namespace cfsgate::store {

/// By kind and content; null is an absent entry. Purged content equals nothing.
bool is_same_entry(const ListedEntry* one, const ListedEntry* other);
/// The paths at or below `top` at which the trees differ, parents first.
std::set<std::string> differing_paths(const PathListing& one, const PathListing& other,
                                      const std::string& top = {});

/// For each path that one side has changed: the ancestor's fingerprint, if it existed.
using ChangedPaths = std::map<std::string, std::optional<Fingerprint>>;
/// The changes of `side` since `ancestor` that `other` lacks, without routine ones.
ChangedPaths changes_missing_from(const PathListing& other, const PathListing& side,
                                  const Fingerprints& ancestor);
/// Equals no file and no directory, so a merge finds that both sides have changed the path.
inline constexpr Fingerprint kUnknownAncestor{0xff};
/// For sides without a known ancestor: all paths that differ, except routine ones.
ChangedPaths differences_between(const PathListing& one, const PathListing& other);

/// Of the files that are `gone` on both sides: the guests that `side` has deleted and `other` has
/// moved, each with its new path.
std::map<std::string, std::string> deleted_guests_kept_in(const PathListing& other,
                                                          const PathListing& side,
                                                          const std::set<std::string>& gone);

}  // namespace cfsgate::store
