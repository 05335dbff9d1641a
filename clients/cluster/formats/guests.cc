// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/guests.h"

#include <string_view>

#include "store/pve/firewall.h"
#include "store/rescue/saved_tree.h"

namespace cfsgate::clients {

std::string text_in(const store::SavedTree& tree, const std::string& path) {
    const auto number = store::resolve(tree, path);
    const Entry* const entry = number ? store::find_entry(tree, *number) : nullptr;
    return entry == nullptr ? "" : entry->content;
}

std::vector<Guest> guests_in(const store::SavedTree& tree, const std::string& node) {
    constexpr std::string_view kEnd = ".conf";
    std::vector<Guest> guests;
    for (const char* const folder : {pve::kVmDirectory, pve::kContainerDirectory}) {
        const auto directory = store::resolve(tree, "nodes/" + node + "/" + folder);
        if (!directory) continue;
        for (const Entry* const entry : store::children_of(tree, *directory)) {
            const std::string& name = entry->inode.name;
            if (entry->inode.is_directory() || !name.ends_with(kEnd)) continue;
            const std::string id = name.substr(0, name.size() - kEnd.size());
            guests.push_back(
                {id, folder, entry->content, text_in(tree, pve::firewall_file_of(id))});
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
