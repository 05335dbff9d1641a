// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/listing.h"

#include <utility>
#include <vector>

#include "store/history/past_state.h"
#include "store/model/digest.h"
#include "store/model/path.h"

namespace cfsgate::store {

ListedEntry ListedEntry::with_content(std::string text) const {
    auto kept = std::make_shared<const std::string>(std::move(text));
    ListedEntry entry{inode, *kept, false, kept};
    entry.inode.size = static_cast<std::uint32_t>(kept->size());
    return entry;
}

ListedEntry list_entry(const Inode& inode, std::string_view content) {
    const ListedEntry entry{inode, content};
    return inode.unbacked ? entry.with_content(std::string(inode.size, '\0')) : entry;
}

Result<EntriesByInode> list_entries(const ReadView& view) {
    EntriesByInode entries;
    CFSGATE_TRY(view.for_each([&](const Inode& inode, std::string_view content) -> Status {
        entries.emplace(inode.number, list_entry(inode, content));
        return {};
    }));
    return entries;
}

PathListing list_by_path(const EntriesByInode& entries) {
    std::multimap<InodeNumber, const ListedEntry*> children;
    for (const auto& [number, entry] : entries) {
        if (number != kRootInode) children.emplace(entry.inode.parent, &entry);
    }
    PathListing listing;
    std::vector<std::pair<InodeNumber, std::string>> directories{{kRootInode, ""}};
    while (!directories.empty()) {
        const auto [number, path] = std::move(directories.back());
        directories.pop_back();
        for (auto [child, end] = children.equal_range(number); child != end; ++child) {
            const Inode& inode = child->second->inode;
            const std::string child_path = join_path(path, inode.name);
            listing.emplace(child_path, *child->second);
            if (inode.is_directory()) directories.emplace_back(inode.number, child_path);
        }
    }
    return listing;
}

Result<PathListing> list_tree(const ReadView& view) {
    return list_by_path(CFSGATE_TRY(list_entries(view)));
}

Result<PathListing> list_tree(const PastState& state) {
    PathListing listing = CFSGATE_TRY(list_tree(*state.tree));
    for (auto& [path, entry] : listing) entry.is_purged = state.is_purged(entry.inode);
    return listing;
}

const ListedEntry* entry_at(const PathListing& listing, std::string_view path) {
    const auto found = listing.find(path);
    return found == listing.end() ? nullptr : &found->second;
}

std::string_view content_at(const PathListing& listing, std::string_view path) {
    const ListedEntry* const entry = entry_at(listing, path);
    return entry == nullptr ? "" : entry->content;
}

std::set<std::string> paths_within(const PathListing& one, const PathListing& other,
                                   const std::string& top) {
    std::set<std::string> paths;
    for (const PathListing* const side : {&one, &other}) {
        if (side->contains(top)) paths.insert(top);
        for (const auto& entry : below(*side, top)) paths.insert(entry.first);
    }
    return paths;
}

std::string file_above(const PathListing& listing, const std::string& path) {
    for (auto slash = path.find('/'); slash != path.npos; slash = path.find('/', slash + 1)) {
        const ListedEntry* const above = entry_at(listing, std::string_view(path).substr(0, slash));
        if (above != nullptr && !above->is_directory()) return path.substr(0, slash);
    }
    return {};
}

std::map<std::uint32_t, std::string> guest_paths_in(const PathListing& listing) {
    std::map<std::uint32_t, std::string> paths;
    for (const auto& [path, entry] : listing) {
        const auto guest = parse_guest_path(path);
        if (guest && !entry.is_directory()) paths.emplace(guest->vmid, path);
    }
    return paths;
}

std::optional<Fingerprint> fingerprint_of(const ListedEntry* entry) {
    if (entry == nullptr) return {};
    return entry->is_directory() ? kDirectoryFingerprint : Sha256::of(entry->content);
}

Fingerprints fingerprints_of(const PathListing& listing) {
    Fingerprints fingerprints;
    for (const auto& [path, entry] : listing)
        fingerprints.emplace(path, fingerprint_of(&entry).value());
    return fingerprints;
}

}  // namespace cfsgate::store
