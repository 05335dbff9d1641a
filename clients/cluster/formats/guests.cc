// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/guests.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/section_text.h"
#include "store/rescue/saved_tree.h"

namespace cfsgate::clients {
namespace {

constexpr std::array kFolders{"qemu-server", "lxc"};
constexpr std::string_view kEnd = ".conf";
/// The disks of a guest are lines such as "scsi0: STORAGE:vm-100-disk-0,size=32G".
constexpr std::array<std::string_view, 9> kDisks{"scsi",     "virtio", "ide",    "sata", "efidisk",
                                                 "tpmstate", "unused", "rootfs", "mp"};
/// Storages of these types are the node's own, unless they say "shared 1".
constexpr std::array<std::string_view, 5> kOwnTypes{"dir", "lvm", "lvmthin", "zfspool", "btrfs"};

bool is_disk(std::string_view key) {
    const std::size_t end = key.find_last_not_of("0123456789");
    key = key.substr(0, end == std::string_view::npos ? 0 : end + 1);
    return std::find(kDisks.begin(), kDisks.end(), key) != kDisks.end();
}

/// The volume ID or path in a value such as "local:100/a.raw,size=8G" or "size=8G,file=...".
std::string volume_in(std::string_view properties) {
    while (!properties.empty()) {
        std::string_view part = properties.substr(0, properties.find(','));
        properties.remove_prefix(std::min(part.size() + 1, properties.size()));
        part.remove_prefix(std::min(part.find_first_not_of(" \t"), part.size()));
        part = part.substr(0, part.find_last_not_of(" \t\r") + 1);
        const std::size_t equals = part.find('=');
        const std::string_view key = part.substr(0, equals);
        if (equals == std::string_view::npos && !part.empty()) return std::string(part);
        if (key == "file" || key == "volume") return std::string(part.substr(equals + 1));
    }
    return "";
}

/// ISO images, empty drives, passed-through devices and bind mounts have no owner. A path can
/// still lead to a volume of the guest.
bool is_owned_volume(const std::string& volume, const std::string& id) {
    if (volume.starts_with('/')) {
        return volume.find("-" + id + "-disk-") != std::string::npos ||
               volume.find("/images/" + id + "/") != std::string::npos;
    }
    const std::size_t colon = volume.find(':');
    return colon != std::string::npos && !volume.substr(colon + 1).starts_with("iso/");
}

std::set<std::string> own_storages(const std::string& text) {
    // Every node has this one, also if no file names it.
    std::set<std::string> own{"local"};
    for (const TextSection& section : read_sections(text)) {
        const bool is_own =
            std::find(kOwnTypes.begin(), kOwnTypes.end(), section.type) != kOwnTypes.end();
        if (is_own && !section.is_set("shared")) {
            own.insert(section.name);
        } else {
            own.erase(section.name);
        }
    }
    return own;
}

}  // namespace

std::string firewall_file_of(const std::string& id) { return "firewall/" + id + ".fw"; }

std::string text_in(const store::SavedTree& tree, const std::string& path) {
    const auto number = store::resolve(tree, path);
    const Entry* const entry = number ? store::find_entry(tree, *number) : nullptr;
    return entry == nullptr ? "" : entry->content;
}

std::vector<Guest> guests_in(const store::SavedTree& tree, const std::string& node) {
    std::vector<Guest> guests;
    for (const char* const folder : kFolders) {
        const auto directory = store::resolve(tree, "nodes/" + node + "/" + folder);
        if (!directory) continue;
        for (const Entry* const entry : store::children_of(tree, *directory)) {
            const std::string& name = entry->inode.name;
            if (entry->inode.is_directory() || !name.ends_with(kEnd)) continue;
            const std::string id = name.substr(0, name.size() - kEnd.size());
            guests.push_back({id, folder, entry->content, text_in(tree, firewall_file_of(id))});
        }
    }
    return guests;
}

std::vector<std::string> storages_of(const Guest& guest) {
    std::set<std::string> found;
    std::string_view text = guest.configuration;
    while (!text.empty()) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        if (line.starts_with('[')) break;  // snapshots follow
        const std::size_t colon = line.find(": ");
        if (colon == std::string_view::npos || !is_disk(line.substr(0, colon))) continue;
        if (line.find("media=cdrom") != std::string_view::npos) continue;
        const std::string_view disk = line.substr(colon + 2);
        found.emplace(disk.substr(0, std::min(disk.find(':'), disk.find(','))));
    }
    return {found.begin(), found.end()};
}

std::vector<std::string> volumes_of(const Guest& guest) {
    std::set<std::string> found;
    std::string_view text = guest.configuration;
    while (!text.empty()) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        const std::size_t colon = line.find(':');
        if (colon == std::string_view::npos) continue;
        const std::string_view key = line.substr(0, colon);
        if (!is_disk(key) && key != "vmstate" && key != "fleecing-images") continue;
        std::string volume = volume_in(line.substr(colon + 1));
        if (is_owned_volume(volume, guest.id)) found.insert(std::move(volume));
    }
    return {found.begin(), found.end()};
}

std::vector<std::string> local_storages_of(const Guest& guest, const std::string& storages) {
    const std::set<std::string> own = own_storages(storages);
    std::vector<std::string> found = storages_of(guest);
    std::erase_if(found, [&](const std::string& name) { return !own.contains(name); });
    return found;
}

std::vector<std::string> shared_storages_of(const std::string& node, const std::string& storages) {
    const std::set<std::string> own = own_storages(storages);
    std::vector<std::string> shared;
    for (const TextSection& section : read_sections(storages)) {
        if (section.name.empty() || own.contains(section.name) || section.is_set("disable"))
            continue;
        const auto nodes = list_items(section.value("nodes"));
        if (nodes.empty() || (nodes.size() > 1 && contains(nodes, node)))
            shared.push_back(section.name);
    }
    return shared;
}

std::string ids_of(const std::vector<Guest>& guests) {
    std::string text;
    for (const Guest& guest : guests) text += (text.empty() ? "" : ", ") + guest.id;
    return text;
}

}  // namespace cfsgate::clients
