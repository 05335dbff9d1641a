// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/cluster_facts.h"

#include <algorithm>
#include <string>

#include "clients/cluster/formats/configuration.h"
#include "clients/terminal/json_fields.h"
#include "store/base/json.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {

bool enables_firewall(std::string_view cluster_fw) {
    return pve::parse_firewall_config(cluster_fw).is_enabled;
}

std::string firewall_advice(const std::string& protocol, const std::string& port) {
    return "allow " + protocol + "/" + port +
           " between the hosts; on Proxmox VE, add 'IN ACCEPT -p " + protocol + " -dport " + port +
           "' to the [RULES] section of /etc/pve/" + kClusterFirewallFile;
}

std::set<std::uint64_t> vmids_in_vmlist(std::string_view vmlist) {
    std::set<std::uint64_t> vmids;
    const nlohmann::json list = parse_json(vmlist);
    const nlohmann::json& guests = field(list, {"ids"});
    if (!guests.is_object()) return vmids;
    for (const auto& guest : guests.items()) {
        if (const auto vmid = parse_number(guest.key())) vmids.insert(*vmid);
    }
    return vmids;
}

std::set<std::string> online_in_members(std::string_view members) {
    std::set<std::string> online;
    const nlohmann::json file = parse_json(members);
    const nlohmann::json& nodes = field(file, {"nodelist"});
    if (!nodes.is_object()) return online;
    for (const auto& node : nodes.items()) {
        if (number_field(node.value(), {"online"}) == 1U) online.insert(node.key());
    }
    return online;
}

bool has_member(std::string_view configuration, std::string_view name) {
    const auto parsed = parse_corosync_conf(configuration);
    return parsed && find_member(members_of(*parsed), name) != nullptr;
}

bool lists_member(std::string_view configuration, std::string_view name, std::string_view address) {
    const auto parsed = parse_corosync_conf(configuration);
    if (!parsed) return false;
    const auto members = members_of(*parsed);
    const ListedNode* const member = find_member(members, name);
    return member != nullptr &&
           std::any_of(member->addresses.begin(), member->addresses.end(),
                       [&](const auto& link) { return link.second == address; });
}

}  // namespace cfsgate::clients
