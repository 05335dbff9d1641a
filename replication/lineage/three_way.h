// SPDX-License-Identifier: Apache-2.0
// Compares the two sides of a fork with their common ancestor, by path.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/lineage/configuration_change.h"
#include "store/model/operation.h"
#include "store/tree/read_view.h"

namespace cfsgate::replication {

/// A file's content, or the constant for a directory. Times and writers do not count.
using Fingerprint = Digest;
inline constexpr Fingerprint kDirectoryFingerprint{};
Fingerprint fingerprint_of(const Inode& inode, std::string_view content);

struct ListedEntry {
    Inode inode;
    Fingerprint fingerprint{};
};
using EntriesByInode = std::map<InodeNumber, ListedEntry>;
/// By path, without the root.
using PathListing = std::map<std::string, ListedEntry>;

Result<EntriesByInode> list_entries(const store::ReadView& view);
/// Omits entries that cannot be reached from the root.
PathListing list_by_path(const EntriesByInode& entries);
std::optional<Fingerprint> fingerprint_at(const PathListing& listing, const std::string& path);

/// By VMID.
std::map<std::uint32_t, std::string> guest_paths_in(const PathListing& listing);
/// Of the paths that are `gone` on both sides: the guests that `side` has deleted and `other` has
/// moved, each with its new path.
std::map<std::string, std::string> deleted_guests_kept_in(const PathListing& other,
                                                          const PathListing& side,
                                                          const std::set<std::string>& gone);

using Fingerprints = std::map<std::string, Fingerprint>;
Fingerprints fingerprints_of(const PathListing& listing);

/// For each path that one side has changed: the ancestor's fingerprint, if it existed.
using ChangedPaths = std::map<std::string, std::optional<Fingerprint>>;
/// The changes of `side` since `ancestor` that `other` lacks, without routine ones.
ChangedPaths changes_missing_from(const PathListing& other, const PathListing& side,
                                  const Fingerprints& ancestor);
/// Equals no file and no directory, so a merge finds that both sides have changed the path.
inline constexpr Fingerprint kUnknownAncestor{0xff};
/// For sides without a known ancestor: all paths that differ, except routine ones.
ChangedPaths differences_between(const PathListing& one, const PathListing& other);

/// Operations that give `paths` in `target` the state that they have in `source`, which `view` shows.
/// Creates missing parents, and deletes what lies below a deleted directory.
Result<std::vector<Operation>> plan_merge(const std::set<std::string>& paths,
                                          const PathListing& target, const PathListing& source,
                                          const store::ReadView& view);

}  // namespace cfsgate::replication
