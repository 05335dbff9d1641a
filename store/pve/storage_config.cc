// SPDX-License-Identifier: Apache-2.0
#include "store/pve/storage_config.h"

#include <algorithm>
#include <array>

#include "store/pve/section_config.h"
#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

struct StorageType {
    std::string_view name;
    bool is_shared;
    std::string_view default_content;
};
// GlusterFS was dropped in Proxmox VE 9.
constexpr std::array<StorageType, 16> kStorageTypes{{{"btrfs", false, "images,rootdir"},
                                                     {"cephfs", true, "backup"},
                                                     {"cifs", true, "images"},
                                                     {"dir", false, "images,rootdir"},
                                                     {"drbd", true, "images"},
                                                     {"esxi", false, "import"},
                                                     {"glusterfs", true, "images"},
                                                     {"iscsi", true, "images"},
                                                     {"iscsidirect", true, "images"},
                                                     {"lvm", false, "images"},
                                                     {"lvmthin", false, "images,rootdir"},
                                                     {"nfs", true, "images"},
                                                     {"pbs", true, "backup"},
                                                     {"rbd", true, "images"},
                                                     {"zfs", true, "images"},
                                                     {"zfspool", false, "images,rootdir"}}};
constexpr const char* kLocalPath = "/var/lib/vz";

template <std::size_t Size>
bool is_listed(const std::array<std::string_view, Size>& keys, std::string_view key) {
    return std::find(keys.begin(), keys.end(), key) != keys.end();
}

std::set<std::string> list_as_set(std::string_view list) {
    const auto items = split_list(list);
    return {items.begin(), items.end()};
}

/// Empty if the value is the default.
std::string normalized_setting(const Property& property) {
    constexpr std::array<std::string_view, 7> kFalseByDefault{
        "krbd",   "nowritecache", "saferemove", "skip-cert-verification",
        "sparse", "fuse",         "tagged_only"};
    constexpr std::array<std::string_view, 3> kTrueByDefault{"mkdir", "create-base-path",
                                                             "create-subdirs"};
    constexpr std::array<std::string_view, 5> kUnordered{"monhost", "content-dirs", "options",
                                                         "prune-backups", "bwlimit"};
    std::string value(property.value.empty() ? "1" : property.value);
    if (is_listed(kUnordered, property.key)) {
        std::string sorted;
        for (const std::string& item : list_as_set(value)) sorted += item + ",";
        return property.key == "prune-backups" && sorted == "keep-all=1," ? "" : sorted;
    }
    const bool is_off = value == "0" && (is_listed(kFalseByDefault, property.key) ||
                                         property.key == "snapshot-as-volume-chain");
    if (is_off || (value == "1" && is_listed(kTrueByDefault, property.key))) return "";
    while (value.size() > 1 && value.starts_with('/') && value.ends_with('/')) value.pop_back();
    return property.key == "fingerprint" || property.key == "server" ? to_lower(value) : value;
}

Storage storage_of_section(const Section& section) {
    constexpr std::array<std::string_view, 6> kNotSettings{"nodes",   "content", "shared",
                                                           "disable", "comment", "digest"};
    Storage storage;
    storage.name = section.name;
    storage.type = section.type;
    storage.is_shared = section.is_set("shared");
    storage.is_disabled = section.is_set("disable");
    storage.is_unclear = !section.stray_header.empty();
    storage.nodes = list_as_set(section.value("nodes"));
    storage.content = list_as_set(section.value("content"));
    for (const StorageType& type : kStorageTypes) {
        if (type.name != section.type) continue;
        // These types have no such flag; Proxmox VE ignores it with a warning.
        const bool is_never_shared = type.name == "lvmthin" || type.name == "zfspool";
        storage.is_shared = !is_never_shared && (storage.is_shared || type.is_shared);
        if (storage.content.empty()) storage.content = list_as_set(type.default_content);
    }
    for (const Property& property : section.properties) {
        if (is_listed(kNotSettings, property.key)) continue;
        storage.settings.emplace(property.key, normalized_setting(property));
    }
    if (section.type == "nfs" || section.type == "cifs" || section.type == "cephfs") {
        storage.settings.emplace("path", "/mnt/pve/" + storage.name);
    }
    std::erase_if(storage.settings, [](const auto& setting) { return setting.second.empty(); });
    return storage;
}

}  // namespace

bool Storage::is_available_on(const std::string& node) const {
    return !is_disabled && (nodes.empty() || nodes.contains(node));
}

std::string Storage::setting(const std::string& key) const {
    const auto found = settings.find(key);
    return found == settings.end() ? "" : found->second;
}

std::string Storage::base_storage() const {
    const std::string volume = setting("base");
    return volume.substr(0, volume.find(':'));
}

bool Storage::uses_own_ceph() const {
    return (type == "rbd" || type == "cephfs") && !settings.contains("monhost");
}

std::vector<std::string> Storage::credential_files() const {
    if (type == "rbd" || type == "cephfs") {
        const std::string stem = "priv/ceph/" + name;
        return {stem + (type == "rbd" ? ".keyring" : ".secret"), stem + ".conf"};
    }
    if (type == "zfs") {
        const std::string key = "priv/zfs/" + setting("portal") + "_id_rsa";
        return {key, key + ".pub"};
    }
    const std::string stem = "priv/storage/" + name;
    return {stem + ".pw", stem + ".enc", stem + ".master.pem"};
}

Storages parse_storages(std::string_view text) {
    Storages storages;
    for (const Section& section : parse_section_config(text).sections) {
        storages.insert_or_assign(std::string(section.name), storage_of_section(section));
    }
    Storage& local = storages[kLocalStorage];
    local.settings.emplace("path", kLocalPath);
    if (local.type != "dir" || local.setting("path") != kLocalPath) {
        local = {};
        local.name = kLocalStorage;
        local.type = "dir";
        local.content = list_as_set("backup,images,iso,rootdir,snippets,vztmpl");
        local.settings.emplace("path", kLocalPath);
    }
    local.nodes.clear();
    return storages;
}

std::vector<std::string> storage_differences(const Storage& own, const Storage& other,
                                             const std::set<std::string>& content) {
    if (own.type != other.type) return {"type"};
    constexpr std::array<std::string_view, 3> kRetention{"prune-backups", "maxfiles",
                                                         "max-protected-backups"};
    std::set<std::string> keys;
    for (const Storage* const storage : {&own, &other}) {
        for (const auto& [key, value] : storage->settings) {
            const bool matters = content.contains("backup") || !is_listed(kRetention, key);
            if (matters && own.setting(key) != other.setting(key)) keys.insert(key);
        }
    }
    if (own.is_shared != other.is_shared) keys.insert("shared");
    if (other.is_disabled && !own.is_disabled) keys.insert("disable");
    for (const std::string& type : content) {
        if (own.content.contains(type) && !other.content.contains(type)) {
            keys.insert("content " + type);
        }
    }
    return {keys.begin(), keys.end()};
}

std::vector<std::string> shared_storages_of(const std::string& node, std::string_view text) {
    std::vector<std::string> names;
    for (const auto& [name, storage] : parse_storages(text)) {
        // A third-party plugin may share its volumes without the flag, and here the cautious
        // assumption is that it does.
        const bool is_known = std::any_of(
            kStorageTypes.begin(), kStorageTypes.end(),
            [&type = storage.type](const StorageType& one) { return one.name == type; });
        if ((storage.is_shared || !is_known) && storage.is_available_on(node) &&
            storage.nodes.size() != 1) {
            names.push_back(name);
        }
    }
    return names;
}

}  // namespace cfsgate::pve
