// SPDX-License-Identifier: Apache-2.0
#include "store/pve/file_table.h"

#include "store/pve/ceph_config.h"
#include "store/pve/ha_config.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "store/pve/user_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::pve {
namespace {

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
        {kStorageFile, Sections, {nodes, {Object::Storage, List, "base", Keep}}},
        {kJobsFile, Sections, job},
        {kCronFile, VzdumpCron, job},
        {kReplicationFile, Sections, {{kNode, List, "target", DeleteEntry},
                                      {kNode, List, "source", DeleteEntry},
                                      {kGuest, JobId, "", DeleteEntry}}},
        {kUserFile, Syntax::UserConfig},
        {"ha/groups.cfg", Sections, {nodes}},
        {"ha/rules.cfg", Sections, {nodes,
                                    {kGuest, ResourceList, "resources", DeleteEntry}}},
        {kHaResourcesFile, Sections, {{kGuest, SectionName, "", DeleteEntry},
                                      {Object::HaGroup, List, "group", DeleteKey}}},
        {"ha/fence.cfg", FenceConfig},
        // The HA manager rewrites this file from memory, so it must be stopped during an edit.
        {kHaManagerFile, ManagerStatus},
        // VNets depend on their zone, so a zone outlives its last node.
        {"sdn/zones.cfg", Sections, {{kNode, List, "nodes", Keep},
                                     {kNode, List, "exitnodes", DeleteKey},
                                     {kNode, List, "exitnodes-primary", DeleteKey}}},
        {"sdn/controllers.cfg", Sections, {{kNode, List, "node", DeleteEntry},
                                           {kNode, List, "nodes", Keep}}},
        {"sdn/fabrics.cfg", Sections, {{kNode, FabricNodeId, "", DeleteEntry},
                                       {kNode, Property, "peers", DeleteKey, "node"}}},
        {"sdn/.running-config", SdnRunningConfig},
        {"sdn/pve-ipam-state.json", IpamState},
        {"priv/wg-keys.cfg", Opaque},
        {"mapping/pci.cfg", MappingSections, {map}},
        {"mapping/usb.cfg", MappingSections, {map}},
        {"mapping/directory.cfg", MappingSections, {map}},
        {kCephFile, Syntax::CephConfig},
        {kAuthorizedKeysFile, AuthorizedKeys},
        {"priv/known_hosts", KnownHosts},
        {"nodes/*/ssh_known_hosts", KnownHosts},
    };
    // clang-format on
}

std::string path_for_node(std::string_view pattern, std::string_view node) {
    std::string path(pattern);
    const std::size_t star = path.find('*');
    return star == std::string::npos ? path : path.replace(star, 1, node);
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

}  // namespace cfsgate::pve
