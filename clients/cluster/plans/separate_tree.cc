// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/separate_tree.h"

#include <algorithm>
#include <set>
#include <vector>

#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/plans/remove.h"

namespace cfsgate::clients {
namespace {

/// Also what is below it.
void remove_entry(store::SavedTree& tree, InodeNumber top) {
    std::set<InodeNumber> gone{top};
    for (bool found = true; found;) {
        found = false;
        for (const Entry& entry : tree.entries) {
            if (gone.contains(entry.inode.parent))
                found = gone.insert(entry.inode.number).second || found;
        }
    }
    std::erase_if(tree.entries,
                  [&](const Entry& entry) { return gone.contains(entry.inode.number); });
}

Entry* entry_at(store::SavedTree& tree, const std::string& path) {
    const auto number = store::resolve(tree, path);
    if (!number) return nullptr;
    const auto found =
        std::find_if(tree.entries.begin(), tree.entries.end(),
                     [&](const Entry& entry) { return entry.inode.number == *number; });
    return found == tree.entries.end() ? nullptr : &*found;
}

/// The names of the other nodes, whose directories go.
std::vector<std::string> remove_others(store::SavedTree& tree, const std::string& node) {
    std::vector<std::string> names;
    const auto nodes = store::resolve(tree, "nodes");
    if (!nodes) return names;
    std::vector<InodeNumber> others;
    for (const Entry* entry : store::children_of(tree, *nodes)) {
        if (entry->inode.name == node) continue;
        names.push_back(entry->inode.name);
        others.push_back(entry->inode.number);
    }
    for (const InodeNumber other : others) remove_entry(tree, other);
    return names;
}

}  // namespace

void separate_tree(store::SavedTree& tree, const std::string& node) {
    tree.head.version = Version(tree.head.version.value() + 1);
    const std::vector<std::string> others = remove_others(tree, node);
    for (const std::string& path :
         {std::string("corosync.conf"), std::string("cluster-id"), std::string("priv/lock"),
          std::string("ha/manager_status"), std::string("authkey.pub.old"),
          std::string(tree_keys::kLoginKey), std::string(tree_keys::kLoginPublic),
          std::string(tree_keys::kWebSecret), std::string(tree_keys::kAuthorityKey),
          std::string(tree_keys::kAuthority), std::string(tree_keys::kSerial),
          tree_keys::node_key(node), tree_keys::node_certificate(node)}) {
        if (const Entry* entry = entry_at(tree, path)) remove_entry(tree, entry->inode.number);
    }
    for (const std::string& path : files_that_name_nodes()) {
        Entry* const entry = entry_at(tree, path);
        if (entry == nullptr || entry->inode.is_directory()) continue;
        std::string text = entry->content;
        for (const std::string& other : others) text = without_node(path, text, other);
        if (text == entry->content) continue;
        entry->inode.size = static_cast<std::uint32_t>(text.size());
        entry->inode.version = tree.head.version;
        entry->content = std::move(text);
    }
}

}  // namespace cfsgate::clients
