// SPDX-License-Identifier: Apache-2.0
#include "store/model/tree_shape.h"

#include <algorithm>
#include <map>
#include <utility>

#include "store/model/limits.h"
#include "store/model/name.h"
#include "store/model/path.h"

namespace cfsgate {
namespace {

using FaultKind = TreeFault::Kind;

std::string inode_text(InodeNumber inode) { return std::to_string(inode.value()); }

}  // namespace

void TreeShape::add(const Inode& inode, bool content_fits) {
    if (inode.number == kRootInode) return;
    positions_.emplace(inode.number, entries_.size());
    entries_.push_back({inode, content_fits});
}

Status TreeShape::check() const {
    std::vector<TreeFault> found;
    find_place_faults(found);
    if (found.empty()) return {};
    const TreeFault& first = found.front();
    return fail(Errno::BadMessage,
                "inode " + inode_text(inode(first.entry).number) + ": " + first.what);
}

std::vector<TreeFault> TreeShape::faults(Version head) const {
    std::vector<TreeFault> found;
    for (std::size_t i = 0; i < entries_.size(); ++i) find_entry_faults(i, head, found);
    find_place_faults(found);
    find_duplicates(found);
    std::ranges::stable_sort(
        found, {}, [](const TreeFault& fault) { return std::pair(fault.kind, fault.entry); });
    return found;
}

std::string TreeShape::path_of(const Inode& inode) const {
    std::string path = inode.name;
    InodeNumber at = inode.parent;
    for (std::size_t depth = 0; at != kRootInode; ++depth) {
        const auto found = positions_.find(at);
        if (found == positions_.end() || depth > entries_.size() ||
            path.size() > limits::kPathBytesMax) {
            return "?/" + path;
        }
        const Inode& parent = entries_[found->second].inode;
        path = join_path(parent.name, path);
        at = parent.parent;
    }
    return path;
}

void TreeShape::find_entry_faults(std::size_t entry, Version head,
                                  std::vector<TreeFault>& found) const {
    const auto say = [&](FaultKind kind, std::string what) {
        found.push_back({kind, entry, std::move(what)});
    };
    const Inode& one = inode(entry);
    const bool fits = entries_[entry].content_fits;
    if (one.is_directory()) {
        if (one.size != 0 || one.unbacked || !fits)
            say(FaultKind::DirectoryContent, "is a directory with content");
    } else if (one.type != EntryType::File) {
        say(FaultKind::Content, "is neither a file nor a directory");
    } else if (!fits) {
        say(FaultKind::Content, "size does not match the content");
    } else if (one.size > limits::kFileBytesMax) {
        say(FaultKind::Content, "exceeds the maximum file size");
    }
    if (find_name_fault(one.name)) say(FaultKind::Name, "has an invalid name");
    if (one.number.value() > head.value()) {
        say(FaultKind::AboveHead,
            "has an inode number above the store's version " + std::to_string(head.value()));
    }
    if (one.version > head) {
        say(FaultKind::AboveHead, "is newer than the store: version " +
                                      std::to_string(one.version.value()) + " is above " +
                                      std::to_string(head.value()));
    }
}

/// Walks up from each entry until it meets the root, a fault, or an entry that was judged before.
void TreeShape::find_place_faults(std::vector<TreeFault>& found) const {
    enum class Place : std::uint8_t { Unknown, OnTheWay, Connected, Lost };
    std::vector<Place> places(entries_.size(), Place::Unknown);
    const auto parent_fault = [&](InodeNumber number) -> std::string {
        const auto at = positions_.find(number);
        if (at == positions_.end()) return "its parent " + inode_text(number) + " does not exist";
        if (!inode(at->second).is_directory()) return "its parent is a file";
        return "its parent " + inode_text(number) +
               " is the entry itself or one of its descendants";
    };
    std::vector<std::size_t> way;
    for (std::size_t start = 0; start < entries_.size(); ++start) {
        Place end = Place::Lost;
        std::size_t blamed = 1;  // of the last entries on the way
        way.clear();
        for (std::size_t at = start;;) {
            if (places[at] != Place::Unknown) {
                if (places[at] == Place::Connected) end = Place::Connected;
                blamed = static_cast<std::size_t>(way.end() - std::ranges::find(way, at));
                break;
            }
            places[at] = Place::OnTheWay;
            way.push_back(at);
            if (inode(at).parent == kRootInode) {
                end = Place::Connected;
                break;
            }
            const auto parent = positions_.find(inode(at).parent);
            if (parent == positions_.end() || !inode(parent->second).is_directory()) break;
            at = parent->second;
        }
        for (std::size_t i = way.size(); i-- > 0;) {
            places[way[i]] = end;
            if (end == Place::Connected) continue;
            if (i + blamed >= way.size()) {
                found.push_back({FaultKind::Place, way[i], parent_fault(inode(way[i]).parent)});
            } else {
                found.push_back({FaultKind::Place, way[i], "is unreachable from the root", true});
            }
        }
    }
}

void TreeShape::find_duplicates(std::vector<TreeFault>& found) const {
    std::map<InodeNumber, std::size_t> numbers;
    std::map<std::pair<InodeNumber, std::string_view>, std::size_t> names;
    std::map<std::uint32_t, std::size_t> guests;
    for (std::size_t i = 0; i < entries_.size(); ++i) {
        // Of two entries with one key, the newer one keeps it.
        const auto claim = [&](auto& holders, const auto& key, FaultKind kind, const auto& what) {
            const auto [holder, is_first] = holders.emplace(key, i);
            if (is_first) return;
            std::size_t older = i;
            if (inode(i).version >= inode(holder->second).version) std::swap(older, holder->second);
            std::string text(what);
            if (kind != FaultKind::Number)
                text += " (also inode " + inode_text(inode(holder->second).number) + ")";
            found.push_back({kind, older, std::move(text)});
        };
        const Inode& one = inode(i);
        claim(numbers, one.number, FaultKind::Number, "duplicate inode");
        claim(names, std::pair(one.parent, std::string_view(one.name)), FaultKind::DuplicateName,
              "duplicate name");
        // Most entries are ruled out by name, before their path is put together.
        if (one.is_directory() || !parse_guest_file_name(one.name)) continue;
        const std::string path = path_of(one);
        if (const auto guest = parse_guest_path(path)) {
            claim(guests, guest->vmid, FaultKind::DuplicateGuest,
                  "guest " + std::to_string(guest->vmid) + " is configured twice");
        }
    }
}

}  // namespace cfsgate
