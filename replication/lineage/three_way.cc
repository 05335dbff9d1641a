// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/three_way.h"

#include <utility>

#include "store/model/digest.h"
#include "store/model/path.h"

namespace cfsgate::replication {

Fingerprint fingerprint_of(const Inode& inode, std::string_view content) {
    if (inode.is_directory()) return kDirectoryFingerprint;
    return inode.unbacked ? Sha256::of(std::string(inode.size, '\0')) : Sha256::of(content);
}

Result<EntriesByInode> list_entries(const store::ReadView& view) {
    EntriesByInode entries;
    CFSGATE_TRY(view.for_each([&](const Inode& inode, std::string_view content) -> Status {
        entries.emplace(inode.number, ListedEntry{inode, fingerprint_of(inode, content)});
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
            const std::string below = join_path(path, inode.name);
            listing.emplace(below, *child->second);
            if (inode.is_directory()) directories.emplace_back(inode.number, below);
        }
    }
    return listing;
}

std::optional<Fingerprint> fingerprint_at(const PathListing& listing, const std::string& path) {
    const auto found = listing.find(path);
    if (found == listing.end()) return {};
    return found->second.fingerprint;
}

std::map<std::uint32_t, std::string> guest_paths_in(const PathListing& listing) {
    std::map<std::uint32_t, std::string> paths;
    for (const auto& [path, entry] : listing) {
        const auto guest = parse_guest_path(path);
        if (guest && !entry.inode.is_directory()) paths.emplace(guest->vmid, path);
    }
    return paths;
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

Fingerprints fingerprints_of(const PathListing& listing) {
    Fingerprints fingerprints;
    for (const auto& [path, entry] : listing) fingerprints.emplace(path, entry.fingerprint);
    return fingerprints;
}

ChangedPaths changes_missing_from(const PathListing& other, const PathListing& side,
                                  const Fingerprints& ancestor) {
    ChangedPaths changes;
    std::set<std::string> gone;
    const auto compare = [&](const std::string& path, const std::optional<Fingerprint>& was) {
        const auto is = fingerprint_at(side, path);
        if (!is && !other.contains(path)) gone.insert(path);
        if (is != was && is != fingerprint_at(other, path) && !is_routine_path(path))
            changes.emplace(path, was);
    };
    for (const auto& [path, was] : ancestor) compare(path, was);
    for (const auto& entry : side) {
        if (!ancestor.contains(entry.first)) compare(entry.first, {});
    }
    for (const auto& guest : deleted_guests_kept_in(other, side, gone))
        changes.emplace(guest.first, ancestor.at(guest.first));
    return changes;
}

ChangedPaths differences_between(const PathListing& one, const PathListing& other) {
    ChangedPaths differences;
    for (const PathListing* const side : {&one, &other}) {
        for (const auto& entry : *side) {
            const std::string& path = entry.first;
            if (fingerprint_at(one, path) != fingerprint_at(other, path) && !is_routine_path(path))
                differences.emplace(path, kUnknownAncestor);
        }
    }
    return differences;
}

Result<std::vector<Operation>> plan_merge(const std::set<std::string>& paths,
                                          const PathListing& target, const PathListing& source,
                                          const store::ReadView& view) {
    std::set<std::string, std::greater<>> deleted;
    std::set<std::string> written;
    for (const std::string& path : paths) {
        const auto is = target.find(path);
        const auto wanted = source.find(path);
        if (is != target.end() &&
            (wanted == source.end() || wanted->second.inode.type != is->second.inode.type)) {
            deleted.insert(path);
            const auto end = target.lower_bound(path + "0");  // the character after the slash
            for (auto below = target.lower_bound(path + "/"); below != end; ++below) {
                deleted.insert(below->first);
            }
        }
        if (wanted == source.end()) continue;
        written.insert(path);
        for (auto slash = path.find('/'); slash != std::string::npos;
             slash = path.find('/', slash + 1)) {
            written.insert(path.substr(0, slash));
        }
    }
    // Deletions come first, because a VMID can exist only once.
    std::vector<Operation> operations;
    operations.reserve(deleted.size());
    for (const std::string& path : deleted) operations.emplace_back(Delete{path});
    for (const std::string& path : written) {
        const Inode& inode = source.at(path).inode;
        const bool is_there = target.contains(path) && !deleted.contains(path);
        if (inode.is_directory()) {
            if (!is_there) operations.emplace_back(MakeDirectory{path});
            continue;
        }
        if (!is_there) operations.emplace_back(CreateFile{path});
        operations.emplace_back(
            WriteFile{path, std::string(CFSGATE_TRY(view.content(inode))), 0, true});
    }
    return operations;
}

}  // namespace cfsgate::replication
