// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/mending.h"

#include <algorithm>
#include <utility>

#include "store/model/entry_codec.h"
#include "store/model/limits.h"
#include "store/model/tree_shape.h"

namespace cfsgate::store {
namespace {

/// A name with the entry's own number, which no other renamed entry gets.
std::string name_for_duplicate(const Inode& inode) {
    const std::string number = std::to_string(inode.number.value());
    const std::string suffix = ".duplicate-" + number;
    std::string name = inode.name.substr(0, limits::kNameBytesStoredMax - suffix.size()) + suffix;
    return name == inode.name ? "inode-" + number : name;
}

void mend_entry(MemoryTree& tree, const TreeFault& fault, const TreeShape& shape, Mending& done) {
    Inode inode = shape.inode(fault.entry);
    const std::string path = shape.path_of(inode);
    MemoryTree::Content content = tree.nodes().at(inode.number).content;
    if (fault.kind == TreeFault::Kind::DirectoryContent) {
        done.taken_out.push_back({path, "content of a directory", {inode, *content}});
        done.changed.push_back({path, "directory had content, which was removed"});
        inode.size = 0;
        inode.unbacked = false;
        content = std::make_shared<const std::string>();
    } else if (fault.kind == TreeFault::Kind::Name) {
        inode.name = "inode-" + std::to_string(inode.number.value());
        done.changed.push_back({shape.path_of(inode), "renamed because its name was invalid"});
    } else if (fault.kind >= TreeFault::Kind::DuplicateName) {
        inode.name = name_for_duplicate(inode);
        done.changed.push_back({path, fault.what + "; renamed to " + shape.path_of(inode)});
    } else {
        done.taken_out.push_back({path, fault.what, {inode, *content}});
        return tree.erase(inode.number);
    }
    tree.put(inode, std::move(content));
}

/// Resolves the faults of the first kind that the tree has. Returns false if it has none.
bool mend_first_faults(MemoryTree& tree, Mending& done) {
    TreeShape shape;
    for (const auto& [number, node] : tree.nodes())
        shape.add(node.inode, content_fits(node.inode, *node.content));
    const std::vector<TreeFault> faults = shape.faults(Version(UINT64_MAX));
    for (const TreeFault& fault : faults) {
        if (fault.kind == faults.front().kind) mend_entry(tree, fault, shape, done);
    }
    return !faults.empty();
}

}  // namespace

Mending mend_tree(MemoryTree& tree) {
    Mending done;
    while (mend_first_faults(tree, done)) {
    }
    TreeHead head = tree.head();
    std::uint64_t newest = std::max<std::uint64_t>(head.version.value(), 1);
    for (const auto& [number, node] : tree.nodes())
        newest = std::max({newest, number.value(), node.inode.version.value()});
    if (newest == head.version.value()) return done;
    done.changed.push_back({"the store", "its version was " + std::to_string(head.version.value()) +
                                             ", but an entry has version " +
                                             std::to_string(newest)});
    head.version = Version(newest);
    tree.set_head(head);
    return done;
}

}  // namespace cfsgate::store
