// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/guests.h"

#include "store/model/path.h"
#include "store/pve/firewall.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

std::string text_in(const store::MemoryTree& tree, const std::string& path) {
    const auto* const file = tree.find(path);
    return file == nullptr ? "" : *file->content;
}

std::vector<std::string> names_below(const store::MemoryTree& tree, const std::string& path) {
    std::vector<std::string> names;
    const auto directory = tree.resolve(path);
    if (!directory) return names;
    const std::vector<Inode> children = tree.children_by_name(*directory).value();
    for (const Inode& child : children) names.push_back(child.name);
    return names;
}

std::vector<Guest> guests_in(const store::MemoryTree& tree, const std::string& node) {
    std::vector<Guest> guests;
    for (const char* const folder : {pve::kVmDirectory, pve::kContainerDirectory}) {
        const std::string directory = "nodes/" + node + "/" + folder + "/";
        for (const std::string& name : names_below(tree, directory)) {
            const auto& [inode, content] = *tree.find(directory + name);
            const auto vmid = parse_guest_file_name(name);
            if (inode.is_directory() || !vmid) continue;
            const std::string id = std::to_string(*vmid);
            guests.push_back({id, folder, *content, text_in(tree, pve::firewall_file_of(id))});
        }
    }
    return guests;
}

std::string ids_of(const std::vector<Guest>& guests) {
    constexpr std::size_t kListedMax = 20;
    std::string text;
    for (std::size_t i = 0; i < std::min(guests.size(), kListedMax); ++i)
        text += (i == 0 ? "" : ", ") + guests[i].id;
    if (guests.size() <= kListedMax) return text;
    return text + " and " + std::to_string(guests.size() - kListedMax) + " more";
}

}  // namespace cfsgate::clients
