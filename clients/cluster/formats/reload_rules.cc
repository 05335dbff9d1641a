// SPDX-License-Identifier: Apache-2.0
// Based on corosync 3.1.7 and 3.1.9. A change that corosync accepts but does not apply is worse than
// one that it rejects: the file is then on every node, and the next node to restart is isolated.
#include "clients/cluster/formats/reload_rules.h"

#include <algorithm>
#include <array>
#include <set>

#include "clients/cluster/formats/configuration.h"
#include "clients/host/corosync_settings.h"

namespace cfsgate::clients {
namespace {

using Reasons = std::vector<std::string>;

/// Read only at startup, and must match on all nodes.
constexpr std::array kFixedKeys{"cluster_name", "ip_version", "netmtu", "transport", "version"};
constexpr std::array kFixedKeysOfLinks{"mcastport", "knet_transport"};
/// Read only at startup, but nodes can be restarted one at a time.
constexpr std::array kQuorumKeysReadAtStart{"allow_downscale",       "auto_tie_breaker",
                                            "auto_tie_breaker_node", "expected_votes_tracking",
                                            "last_man_standing",     "last_man_standing_window",
                                            "wait_for_all"};

void check_nodes(const std::vector<ListedNode>& members, Reasons& reasons) {
    if (members.empty()) {
        reasons.emplace_back("the node list is empty");
        return;
    }
    std::set<std::string> addresses;
    std::set<std::uint32_t> ids;
    std::uint32_t votes = 0;
    for (const ListedNode& member : members) {
        if (links_in({member}) != links_in({members.front()})) {
            reasons.push_back(member.name + " does not have the same links as " +
                              members.front().name);
        }
        for (const auto& [number, address] : member.addresses) {
            if (!addresses.insert(std::to_string(number) + " " + address).second) {
                reasons.push_back("two nodes have the address " + address);
            }
        }
        if (member.id == 0 || !ids.insert(member.id).second) {
            reasons.push_back(member.name + " has a missing or duplicate nodeid");
        }
        votes += member.votes;
    }
    if (votes == 0) reasons.emplace_back("no node has a vote");
}

/// Traffic can move to a new link only while an existing one stays unchanged.
void check_links(const std::vector<ListedNode>& before, const std::vector<ListedNode>& after,
                 Reasons& reasons) {
    bool one_stays = false;
    for (const ListedNode& old : before) {
        const ListedNode* const now = find_member(after, old.name);
        if (now == nullptr) continue;
        for (const auto& [number, address] : old.addresses) {
            const auto same = now->addresses.find(number);
            if (same == now->addresses.end()) continue;
            one_stays = true;
            if (same->second == address) continue;
            reasons.push_back("the address of " + old.name + " on link " + std::to_string(number) +
                              " is in use; change it with 'cfsgate cluster link-address'");
        }
    }
    if (!one_stays) {
        reasons.emplace_back(
            "no existing link remains; add the new link first with 'cfsgate cluster link-add'");
    }
}

/// `place` follows the key in a reason.
void check_fixed_keys(const auto& keys, const ConfSection& before, const ConfSection& after,
                      const std::string& place, Reasons& reasons) {
    for (const char* const key : keys) {
        if (before.value(key) == after.value(key)) continue;
        reasons.push_back(key + place + " cannot be changed while corosync runs");
    }
}

/// corosync accepts these combinations in a reload, but does not start with them.
void check_device(const ConfSection& root, const std::vector<ListedNode>& members,
                  Reasons& reasons) {
    const ConfSection& quorum = root.section("quorum");
    const ConfSection& device = quorum.section("device");
    if (device.name.empty()) return;
    for (const char* const key :
         {"two_node", "auto_tie_breaker", "last_man_standing", "allow_downscale"}) {
        if (quorum.number(key, 0) == 0) continue;
        reasons.push_back("corosync does not start with a QDevice and " + std::string(key));
    }
    const bool is_even = std::all_of(members.begin(), members.end(),
                                     [](const ListedNode& member) { return member.votes == 1; });
    if (!is_even && device.value("votes").empty()) {
        reasons.emplace_back("the QDevice needs 'votes' unless every node has exactly one vote");
    }
    const std::uint64_t expected = quorum.number("expected_votes", 0);
    if (expected == 0) return;
    if (device.value("votes").empty()) {
        reasons.emplace_back("the QDevice needs 'votes' if expected_votes is set");
    } else if (device.number("votes", 0) > 0 && expected < device.number("votes", 0) + 2) {
        reasons.emplace_back("expected_votes must exceed the QDevice's votes by at least 2");
    }
}

void check_tie_breaker(const ConfSection& quorum, const std::vector<ListedNode>& members,
                       Reasons& reasons) {
    const auto is_set = [&](const char* key) { return quorum.number(key, 0) != 0; };
    std::uint64_t votes = 0;
    for (const ListedNode& member : members) votes += member.votes;
    if (votes % 2 == 1 && is_set("auto_tie_breaker") && is_set("last_man_standing") &&
        !is_set("wait_for_all")) {
        reasons.emplace_back(
            "with an odd number of votes, corosync does not start with auto_tie_breaker and "
            "last_man_standing unless wait_for_all is set");
    }
}

}  // namespace

Reasons impossible_changes(std::string_view before, std::string_view after) {
    Reasons reasons;
    const auto old_root = parse_corosync_conf(before);
    const auto new_root = parse_as_corosync(after);
    if (!new_root) return {new_root.error().detail};
    const auto members = members_of(*new_root);
    check_nodes(members, reasons);
    if (!old_root || members.empty()) return reasons;
    check_links(members_of(*old_root), members, reasons);
    check_fixed_keys(kFixedKeys, old_root->section("totem"), new_root->section("totem"), "",
                     reasons);
    for (const unsigned link : links_in(members_of(*old_root))) {
        if (!links_in(members).contains(link)) continue;
        check_fixed_keys(kFixedKeysOfLinks, link_settings(before, link), link_settings(after, link),
                         " of link " + std::to_string(link), reasons);
    }
    check_device(*new_root, members, reasons);
    check_tie_breaker(new_root->section("quorum"), members, reasons);
    if (old_root->section("quorum").value("provider") !=
        new_root->section("quorum").value("provider")) {
        reasons.emplace_back("the quorum provider cannot be changed while corosync runs");
    }
    return reasons;
}

std::vector<std::string> reload_warnings(std::string_view before, std::string_view after) {
    const auto old_root = parse_corosync_conf(before);
    const auto new_root = parse_as_corosync(after);
    if (!old_root || !new_root) return {};
    std::vector<std::string> warnings;
    if (corosync_settings(*old_root).encrypted && !corosync_settings(*new_root).encrypted) {
        warnings.emplace_back("this change disables encryption and authentication in corosync");
    }
    const auto warn_if = [&](bool changed, const std::string& what) {
        if (!changed) return;
        warnings.push_back("the change to " + what +
                           " takes effect only after you restart corosync on each node");
    };
    const ConfSection& old_quorum = old_root->section("quorum");
    const ConfSection& new_quorum = new_root->section("quorum");
    for (const char* const key : kQuorumKeysReadAtStart) {
        warn_if(old_quorum.value(key) != new_quorum.value(key), key);
    }
    warn_if(
        old_root->section("totem").value("ip_dscp") != new_root->section("totem").value("ip_dscp"),
        "ip_dscp");
    warn_if(to_text(old_root->section("system")) != to_text(new_root->section("system")),
            "the system section");
    return warnings;
}

}  // namespace cfsgate::clients
