// SPDX-License-Identifier: Apache-2.0
#include "store/pve/file_table.h"

#include <algorithm>

#include "store/pve/ceph_config.h"
#include "store/pve/guest_config.h"
#include "store/pve/ha_config.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "store/pve/user_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::pve {
namespace {

constexpr std::string_view kHaLock = "domain-ha";
constexpr std::string_view kSdnLock = "domain-sdn";

std::vector<FileRule> make_file_rules() {
    using enum Field::Form;
    using enum Field::IfLast;
    using enum Syntax;
    constexpr Object kNode = Object::Node;
    constexpr Object kGuest = Object::Guest;
    const std::vector<Field> job{{kNode, List, "node", DeleteEntry},
                                 {kGuest, List, "vmid", DeleteEntry},
                                 {kGuest, List, "exclude", DeleteKey},
                                 {Object::Storage, List, "storage", Keep},
                                 {Object::Storage, Property, "fleecing", Keep, "storage"}};
    const Field nodes{kNode, List, "nodes", DeleteEntry};
    const Field map{kNode, Property, "map", DeleteEntry, "node"};
    // clang-format off
    return {
        {kStorageFile, Sections, "", {nodes, {Object::Storage, List, "base", Keep}}},
        {kJobsFile, Sections, "", job},
        {kCronFile, VzdumpCron, "", job},
        {kReplicationFile, Sections, "", {{kNode, List, "target", DeleteEntry},
                                          {kNode, List, "source", DeleteEntry},
                                          {kGuest, JobId, "", DeleteEntry}}},
        {kUserFile, Syntax::UserConfig, ""},
        {"ha/groups.cfg", Sections, kHaLock, {nodes}},
        {"ha/rules.cfg", Sections, kHaLock, {nodes,
                                             {kGuest, ResourceList, "resources", DeleteEntry}}},
        {kHaResourcesFile, Sections, kHaLock, {{kGuest, SectionName, "", DeleteEntry},
                                               {Object::HaGroup, List, "group", DeleteKey}}},
        {"ha/fence.cfg", FenceConfig, kHaLock},
        // The HA manager rewrites this file from memory, so it must be stopped during an edit.
        {kHaManagerFile, ManagerStatus, kHaLock},
        // VNets depend on their zone, so a zone outlives its last node.
        {"sdn/zones.cfg", Sections, kSdnLock, {{kNode, List, "nodes", Keep},
                                               {kNode, List, "exitnodes", DeleteKey},
                                               {kNode, List, "exitnodes-primary", DeleteKey}}},
        {"sdn/controllers.cfg", Sections, kSdnLock, {{kNode, List, "node", DeleteEntry},
                                                     {kNode, List, "nodes", Keep}}},
        {"sdn/fabrics.cfg", Sections, kSdnLock, {{kNode, FabricNodeId, "", DeleteEntry},
                                                 {kNode, Property, "peers", DeleteKey, "node"}}},
        {"sdn/.running-config", SdnRunningConfig, kSdnLock},
        {"sdn/pve-ipam-state.json", IpamState, "file-sdn_pve-ipam-state_json"},
        {"priv/wg-keys.cfg", Opaque, kSdnLock},
        {"mapping/pci.cfg", MappingSections, "", {map}},
        {"mapping/usb.cfg", MappingSections, "", {map}},
        {"mapping/directory.cfg", MappingSections, "", {map}},
        {kCephFile, Syntax::CephConfig, ""},
        {kAuthorizedKeysFile, AuthorizedKeys, ""},
        {"priv/known_hosts", KnownHosts, ""},
        {"nodes/*/ssh_known_hosts", KnownHosts, ""},
    };
    // clang-format on
}

std::string path_for_node(std::string_view pattern, std::string_view node) {
    std::string path(pattern);
    const std::size_t star = path.find('*');
    return star == std::string::npos ? path : path.replace(star, 1, node);
}

/// The VMID in a name such as "100.conf"; empty if the name has another form.
std::string vmid_in_name(std::string_view name, std::string_view extension) {
    if (!name.ends_with(extension)) return "";
    name.remove_suffix(extension.size());
    return std::string(is_digits(name) ? name : "");
}

}  // namespace

std::string_view text_of(const Files& files, std::string_view path) {
    const auto found = files.find(path);
    return found == files.end() ? std::string_view() : found->second;
}

const std::vector<FileRule>& file_rules() {
    static const std::vector<FileRule> rules = make_file_rules();
    return rules;
}

const FileRule* find_file_rule(std::string_view path) {
    const auto parts = split_fields(path, '/');
    for (const FileRule& rule : file_rules()) {
        if (path_for_node(rule.path, parts.size() > 1 ? parts[1] : "") == path) return &rule;
    }
    return nullptr;
}

std::vector<std::string> referring_files(std::string_view node) {
    std::vector<std::string> paths;
    for (const FileRule& rule : file_rules()) paths.push_back(path_for_node(rule.path, node));
    return paths;
}

Lock lock_of(std::string_view path) {
    const FileRule* const rule = find_file_rule(path);
    if (rule != nullptr && !rule->lock.empty()) return {std::string(rule->lock), ""};
    const auto parts = split_fields(path, '/');
    if (parts.size() == 4 && parts[0] == "nodes") {
        const std::string vmid = vmid_in_name(parts[3], ".conf");
        if (!vmid.empty() && parts[2] == kVmDirectory) {
            return {"", "/var/lock/qemu-server/lock-" + vmid + ".conf"};
        }
        if (!vmid.empty() && parts[2] == kContainerDirectory) {
            return {"", "/run/lock/lxc/pve-config-" + vmid + ".lock"};
        }
    }
    if (parts.size() == 3 && parts[0] == "nodes" && parts[2] == "host.fw") {
        return {"firewall-host-" + std::string(parts[1]), ""};
    }
    if (parts.size() == 2 && parts[0] == "firewall") {
        if (parts[1] == "cluster.fw") return {"firewall-cluster", ""};
        const std::string vmid = vmid_in_name(parts[1], ".fw");
        if (!vmid.empty()) return {"firewall-vm-" + vmid, ""};
    }
    if (parts.size() == 2 && parts[0] == "ha") return {std::string(kHaLock), ""};
    if (parts.size() == 2 && parts[0] == "sdn" && path.ends_with(".cfg")) {
        return {std::string(kSdnLock), ""};
    }
    std::string name = "file-" + std::string(path);
    std::replace_if(
        name.begin(), name.end(), [](char letter) { return letter == '.' || letter == '/'; }, '_');
    return {name, ""};
}

}  // namespace cfsgate::pve
