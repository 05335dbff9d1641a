// SPDX-License-Identifier: Apache-2.0
// As measured with corosync 3.1.7. A change that it does not make is worse than one that it refuses: the new text
// is on every disk then, and the next node that restarts is alone with it.
#include "clients/cluster/formats/reload_rules.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "clients/cluster/formats/configuration.h"

namespace cfsgate::clients {
namespace {

using Reasons = std::vector<std::string>;

/// Read at the start only.
constexpr std::array kFixedKeys{"cluster_name", "ip_version", "netmtu", "transport"};
/// The same of a link.
constexpr std::array kFixedKeysOfLinks{"mcastport", "knet_transport"};

/// All keys of corosync.conf(5). For a misspelt one corosync silently takes its default.
const std::map<std::string, std::set<std::string, std::less<>>, std::less<>> kKnownKeys{
    {"totem",
     {"block_unlisted_ips",
      "cancel_token_hold_on_retransmit",
      "clear_node_high_bit",
      "cluster_name",
      "config_version",
      "consensus",
      "crypto_cipher",
      "crypto_hash",
      "crypto_model",
      "downcheck",
      "fail_recv_const",
      "heartbeat_failures_allowed",
      "hold",
      "ip_version",
      "join",
      "key",
      "keyfile",
      "knet_compression_level",
      "knet_compression_model",
      "knet_compression_threshold",
      "knet_mtu",
      "knet_pmtud_interval",
      "link_mode",
      "max_messages",
      "max_network_delay",
      "merge",
      "miss_count_const",
      "netmtu",
      "secauth",
      "send_join",
      "seqno_unchanged_const",
      "token",
      "token_coefficient",
      "token_retransmit",
      "token_retransmits_before_loss_const",
      "token_warning",
      "transport",
      "version",
      "window_size"}},
    {"quorum",
     {"allow_downscale", "auto_tie_breaker", "auto_tie_breaker_node", "expected_votes",
      "last_man_standing", "last_man_standing_window", "provider", "two_node", "votes",
      "wait_for_all"}},
};

void check_nodes(const std::vector<ListedNode>& members, Reasons& reasons) {
    if (members.empty()) {
        reasons.emplace_back("there is no node in the list of nodes");
        return;
    }
    std::set<std::string> addresses;
    std::set<std::uint32_t> ids;
    std::uint32_t votes = 0;
    for (const ListedNode& member : members) {
        if (links_in({member}) != links_in({members.front()})) {
            reasons.push_back(member.name + " has other links than " + members.front().name);
        }
        for (const auto& [number, address] : member.addresses) {
            if (!addresses.insert(std::to_string(number) + " " + address).second) {
                reasons.push_back("two nodes have the address " + address);
            }
        }
        if (member.id == 0 || !ids.insert(member.id).second) {
            reasons.push_back(member.name + " has no nodeid of its own");
        }
        votes += member.votes;
    }
    if (votes == 0) reasons.emplace_back("nobody has a vote");
}

/// The ring moves from one link to the other while both are there, so one has to stay as it is.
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
                              " is in use; 'cfsgate cluster link-address' changes it");
        }
    }
    if (!one_stays) {
        reasons.emplace_back(
            "none of today's links stays; 'cfsgate cluster link-add' adds one first");
    }
}

void check_keys(const ConfSection& before, const ConfSection& after, Reasons& reasons) {
    for (const auto& [section, known] : kKnownKeys) {
        for (const auto& value : after.section(section).values) {
            const bool is_new = before.section(section).value(value.key).empty();
            if (!is_new || known.contains(value.key)) continue;
            reasons.push_back("corosync does not know '" + value.key + "' in the section " +
                              section);
        }
    }
    for (const char* const key : kFixedKeys) {
        if (before.section("totem").value(key) == after.section("totem").value(key)) continue;
        reasons.push_back(std::string(key) + " cannot be changed while corosync runs");
    }
}

std::string value_of_link(const ConfSection& root, unsigned link, const char* key) {
    for (const ConfSection& one : root.section("totem").sections) {
        if (one.name == "interface" && one.number("linknumber", 0) == link) return one.value(key);
    }
    return "";
}

void check_fixed_keys_of_links(const ConfSection& before, const ConfSection& after,
                               Reasons& reasons) {
    const auto stay = links_in(members_of(after));
    for (const unsigned link : links_in(members_of(before))) {
        for (const char* const key : kFixedKeysOfLinks) {
            if (!stay.contains(link) ||
                value_of_link(before, link, key) == value_of_link(after, link, key)) {
                continue;
            }
            reasons.push_back(std::string(key) + " of link " + std::to_string(link) +
                              " cannot be changed while corosync runs");
        }
    }
}

/// corosync reloads these, and does not start with them.
void check_device(const ConfSection& root, const std::vector<ListedNode>& members,
                  Reasons& reasons) {
    const ConfSection& quorum = root.section("quorum");
    const ConfSection& device = quorum.section("device");
    if (device.name.empty()) return;
    for (const char* const key :
         {"two_node", "auto_tie_breaker", "last_man_standing", "allow_downscale"}) {
        if (quorum.number(key, 0) == 0) continue;
        reasons.push_back("corosync does not start with a quorum device and " + std::string(key));
    }
    const bool is_even = std::all_of(members.begin(), members.end(),
                                     [](const ListedNode& member) { return member.votes == 1; });
    if (!is_even && device.value("votes").empty()) {
        reasons.emplace_back("the quorum device needs 'votes' where not every node has one vote");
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
    check_keys(*old_root, *new_root, reasons);
    check_fixed_keys_of_links(*old_root, *new_root, reasons);
    check_device(*new_root, members, reasons);
    if (old_root->section("quorum").value("provider") !=
        new_root->section("quorum").value("provider")) {
        reasons.emplace_back("the provider of quorum cannot be changed while corosync runs");
    }
    return reasons;
}

}  // namespace cfsgate::clients
