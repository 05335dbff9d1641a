// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/separate_tree.h"

#include "clients/cluster/formats/guests.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/node_removal.h"

namespace cfsgate::clients {
namespace {

/// Also what is below it.
void remove_path(store::MemoryTree& tree, const std::string& path) {
    for (const std::string& name : names_below(tree, path))
        remove_path(tree, join_path(path, name));
    if (const auto* entry = tree.find(path)) tree.erase(entry->inode.number);
}

void remove_others(store::MemoryTree& tree, const std::string& node) {
    pve::NameSet others;
    pve::GuestsByNode guests;
    for (const std::string& name : names_below(tree, "nodes")) {
        guests[name] = guests_in(tree, name);
        if (name != node) others.insert(name);
    }
    pve::Files files;
    for (const std::string& path : pve::referring_files(node)) files[path] = text_in(tree, path);
    const pve::NodeRemoval removal = pve::plan_node_removal(others, files, guests);
    for (const pve::FileEdit& edit : removal.edits) {
        const std::string& content = removal.result.at(edit.path);
        Inode inode = tree.find(edit.path)->inode;
        inode.size = static_cast<std::uint32_t>(content.size());
        inode.version = tree.head().version;
        tree.put(inode, content);
    }
    for (const std::string& path : removal.obsolete_files) remove_path(tree, path);
    for (const std::string& name : others) remove_path(tree, "nodes/" + name);
}

}  // namespace

void separate_tree(store::MemoryTree& tree, const std::string& node) {
    TreeHead head = tree.head();
    head.version = Version(head.version.value() + 1);
    tree.set_head(head);
    remove_others(tree, node);
    for (const std::string& directory :
         {std::string(), std::string("priv"), std::string("ha"), "nodes/" + node}) {
        for (const std::string& name : names_below(tree, directory)) {
            const std::string path = join_path(directory, name);
            if (has_trait(path, PathTrait::OfCluster)) remove_path(tree, path);
        }
    }
}

}  // namespace cfsgate::clients
