// SPDX-License-Identifier: Apache-2.0
#include "store/model/tree_shape.h"

#include <string>

namespace cfsgate {
namespace {

tl::unexpected<Error> refuse(InodeNumber inode, const std::string& what) {
    return fail(Errno::BadMessage, "inode " + std::to_string(inode.value()) + ": " + what);
}

}  // namespace

void TreeShape::add(const Inode& inode) {
    if (inode.number == kRootInode) return;
    entries_.emplace_back(inode.number, inode.parent);
    if (inode.is_directory()) parents_.emplace(inode.number, inode.parent);
}

Status TreeShape::check() const {
    for (const auto& [inode, parent] : entries_) {
        if (parent == kRootInode || parents_.contains(parent)) continue;
        return refuse(inode, "its parent " + std::to_string(parent.value()) +
                                 " is missing or not a directory");
    }
    std::unordered_map<InodeNumber, bool> reached{{kRootInode, true}};  // false: on the way up
    for (const auto& directory : parents_) {
        std::vector<InodeNumber> way;
        InodeNumber at = directory.first;
        for (; reached.try_emplace(at, false).second; at = parents_.at(at)) way.push_back(at);
        if (!reached.at(at)) return refuse(at, "its parent directories form a cycle");
        for (const InodeNumber passed : way) reached[passed] = true;
    }
    return {};
}

}  // namespace cfsgate
