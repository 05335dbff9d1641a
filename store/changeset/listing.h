// SPDX-License-Identifier: Apache-2.0
// A tree by path, which is the form in which all trees are compared.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>

#include "store/model/operation.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

struct PastState;

struct ListedEntry {
    Inode inode;
    /// Borrowed from the listed view, which must outlive it, unless `storage` holds it.
    std::string_view content = {};
    bool is_purged = false;  ///< so `content` is not what the file held
    std::shared_ptr<const std::string> storage = {};

    bool is_directory() const { return inode.is_directory(); }
    ListedEntry with_content(std::string text) const;
};
/// Borrows `content`. An unbacked file gets the zeros that it reads as.
ListedEntry list_entry(const Inode& inode, std::string_view content);

using EntriesByInode = std::map<InodeNumber, ListedEntry>;
/// Without the root. A directory comes before its contents.
using PathListing = std::map<std::string, ListedEntry, std::less<>>;

Result<EntriesByInode> list_entries(const ReadView& view);
/// Omits entries that cannot be reached from the root.
PathListing list_by_path(const EntriesByInode& entries);
Result<PathListing> list_tree(const ReadView& view);
/// Also marks the purged contents.
Result<PathListing> list_tree(const PastState& state);

/// Null if there is none.
const ListedEntry* entry_at(const PathListing& listing, std::string_view path);
/// Empty if there is no such file.
std::string_view content_at(const PathListing& listing, std::string_view path);

/// The elements of a map by path that lie below `directory`.
template <class ByPath>
auto below(ByPath& map, const std::string& directory) {
    if (directory.empty()) return std::ranges::subrange(map.begin(), map.end());
    // '0' is the character after the slash.
    return std::ranges::subrange(map.lower_bound(directory + "/"),
                                 map.lower_bound(directory + "0"));
}

/// All paths at or below `top` in either tree.
std::set<std::string> paths_within(const PathListing& one, const PathListing& other,
                                   const std::string& top);
/// The file that has the place of one of the directories above `path`; empty if there is none.
std::string file_above(const PathListing& listing, const std::string& path);

/// The path of each guest's configuration, by VMID.
using GuestPaths = std::map<std::uint32_t, std::string>;
GuestPaths guest_paths_in(const PathListing& listing);

/// A file's content, or the constant for a directory. Times and writers do not count.
using Fingerprint = Digest;
inline constexpr Fingerprint kDirectoryFingerprint{};
/// None for null.
std::optional<Fingerprint> fingerprint_of(const ListedEntry* entry);

using Fingerprints = std::map<std::string, Fingerprint>;
Fingerprints fingerprints_of(const PathListing& listing);

}  // namespace cfsgate::store
