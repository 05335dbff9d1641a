// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/separate_tree.h"

#include <algorithm>
#include <set>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/node_removal.h"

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

std::vector<std::string> names_below(const store::SavedTree& tree, const std::string& path) {
    std::vector<std::string> names;
    const auto directory = store::resolve(tree, path);
    if (!directory) return names;
    for (const Entry* entry : store::children_of(tree, *directory))
        names.push_back(entry->inode.name);
    return names;
}

void remove_path(store::SavedTree& tree, const std::string& path) {
    if (const Entry* entry = entry_at(tree, path)) remove_entry(tree, entry->inode.number);
}

void remove_others(store::SavedTree& tree, const std::string& node) {
    for (const std::string& name : names_below(tree, "nodes")) {
        if (name != node) remove_path(tree, "nodes/" + name);
    }
}

void remove_references(store::SavedTree& tree, const std::string& node) {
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
        Entry* const entry = entry_at(tree, edit.path);
        entry->content = removal.result.at(edit.path);
        entry->inode.size = static_cast<std::uint32_t>(entry->content.size());
        entry->inode.version = tree.head.version;
    }
    for (const std::string& path : removal.obsolete_files) remove_path(tree, path);
}

}  // namespace

void separate_tree(store::SavedTree& tree, const std::string& node) {
    tree.head.version = Version(tree.head.version.value() + 1);
    remove_references(tree, node);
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
