// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/configuration.h"

#include <algorithm>
#include <cctype>
#include <set>

namespace cfsgate::clients {
namespace {

std::string address_key(unsigned link) { return "ring" + std::to_string(link) + "_addr"; }

ConfSection node_section(const std::string& name, std::uint32_t id, std::uint32_t votes,
                         const Links& links) {
    ConfSection node{
        "node",
        {{"name", name}, {"nodeid", std::to_string(id)}, {"quorum_votes", std::to_string(votes)}},
        {}};
    for (const auto& [number, link] : links) {
        node.values.push_back({address_key(number), link.address});
    }
    return node;
}

ConfSection interface_section(unsigned number, const Link& link) {
    ConfSection section;
    section.name = "interface";
    section.values.push_back({"linknumber", std::to_string(number)});
    if (link.priority > 0) {
        section.values.push_back({"knet_link_priority", std::to_string(link.priority)});
    }
    return section;
}

Result<std::string> next_version(ConfText conf) {
    const ConfSection& totem = conf.root().section("totem");
    const std::uint64_t version = totem.number("config_version", 0);
    if (version == 0) return fail(Errno::Invalid, "corosync.conf has no config_version");
    CFSGATE_TRY(conf.set(totem, "config_version", std::to_string(version + 1)));
    return conf.text();
}

std::string name_of(const ConfSection& node) {
    return node.value("name", node.value(address_key(0)));
}

/// Errors: NotFound.
Result<const ConfSection*> node_of(const ConfText& conf, const std::string& name) {
    for (const ConfSection& node : conf.root().section("nodelist").sections) {
        if (node.name == "node" && name_of(node) == name) return &node;
    }
    return fail(Errno::NotFound, name + " is not a member of the cluster");
}

std::string numbers_text(const std::set<unsigned>& numbers) {
    std::string text;
    for (const unsigned number : numbers)
        text += (text.empty() ? "" : ", ") + std::to_string(number);
    return text.empty() ? "none" : text;
}

Status check_links(const std::vector<ListedNode>& members, const Links& links) {
    for (const ListedNode& member : members) {
        for (const auto& [number, address] : member.addresses) {
            for (const auto& [own, link] : links) {
                if (link.address != address) continue;
                return fail(Errno::Exists, "the address " + address + " for link " +
                                               std::to_string(own) + " is already used by " +
                                               member.name + " on link " + std::to_string(number));
            }
        }
    }
    const std::set<unsigned> there = links_in(members);
    std::set<unsigned> given;
    for (const auto& [number, link] : links) given.insert(number);
    if (given == there) return {};
    return fail(Errno::Invalid, "the new node needs an address on each link of the cluster (" +
                                    numbers_text(there) + "); links given: " + numbers_text(given));
}

std::uint32_t free_id(const std::vector<ListedNode>& members) {
    std::uint32_t id = 1;
    const auto is_taken = [&](const ListedNode& member) { return member.id == id; };
    while (std::any_of(members.begin(), members.end(), is_taken)) ++id;
    return id;
}

/// A device whose votes corosync derives from the number of nodes.
Status check_device(const ConfSection& root, std::uint32_t votes) {
    const ConfSection& device = root.section("quorum").section("device");
    if (votes == 1 || device.name.empty() || !device.value("votes").empty()) return {};
    return fail(
        Errno::Invalid,
        "the QDevice has no 'votes' setting, so corosync would disable it unless every node "
        "has one vote; add the setting with 'cfsgate cluster edit' first");
}

/// With `lms` a single node and the device are enough, if it has as many votes as all nodes but one.
Status fit_device(ConfText& conf) {
    const ConfSection& device = conf.root().section("quorum").section("device");
    if (device.section("net").value("algorithm") != "lms" || device.value("votes").empty()) {
        return {};
    }
    std::uint32_t votes = 0;
    for (const ListedNode& member : members_of(conf.root())) votes += member.votes;
    return conf.set(device, "votes", std::to_string(std::max(votes, 2U) - 1));
}

}  // namespace

std::string make_configuration(const NewCluster& cluster) {
    ConfSection totem{"totem",
                      {{"version", "2"},
                       {"cluster_name", cluster.name},
                       {"config_version", "1"},
                       {"ip_version", "ipv4-6"},
                       {"link_mode", "passive"},
                       {"secauth", "on"},
                       {"token_coefficient", std::to_string(cluster.token_coefficient)}},
                      {}};
    for (const auto& [number, link] : cluster.links) {
        totem.sections.push_back(interface_section(number, link));
    }
    const ConfSection nodes{
        "nodelist", {}, {node_section(cluster.node, cluster.id, cluster.votes, cluster.links)}};
    const ConfSection quorum{"quorum", {{"provider", "corosync_votequorum"}}, {}};
    const ConfSection logging{"logging", {{"debug", "off"}, {"to_syslog", "yes"}}, {}};
    return to_text({"", {}, {totem, nodes, quorum, logging}});
}

Result<std::string> with_member(std::string_view text, const NewMember& member) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    const auto members = members_of(conf.root());
    if (members.empty()) return fail(Errno::Invalid, "corosync.conf has no node list");
    if (find_member(members, member.name) != nullptr) {
        return fail(Errno::Exists, member.name + " is already a member");
    }
    for (const ListedNode& other : members) {
        if (member.id && other.id == *member.id) {
            return fail(Errno::Exists, "node ID " + std::to_string(other.id) +
                                           " is already used by " + other.name);
        }
    }
    CFSGATE_TRY(check_links(members, member.links));
    CFSGATE_TRY(check_device(conf.root(), member.votes));
    const std::uint32_t id = member.id.value_or(free_id(members));
    CFSGATE_TRY(conf.add(conf.root().section("nodelist"),
                         node_section(member.name, id, member.votes, member.links)));
    return next_version(std::move(conf));
}

Result<std::string> without_member(std::string_view text, const std::string& name) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    const ConfSection* node = CFSGATE_TRY(node_of(conf, name));
    if (members_of(conf.root()).size() < 2) {
        return fail(Errno::Invalid, name + " is the only member");
    }
    CFSGATE_TRY(conf.remove(*node));
    CFSGATE_TRY(fit_device(conf));
    return next_version(std::move(conf));
}

Result<std::string> without_members(std::string text, const std::vector<std::string>& names) {
    for (const std::string& name : names) text = CFSGATE_TRY(without_member(text, name));
    return text;
}

Result<std::string> with_votes(std::string_view text, const std::string& name,
                               std::uint32_t votes) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    const ConfSection* node = CFSGATE_TRY(node_of(conf, name));
    CFSGATE_TRY(check_device(conf.root(), votes));
    CFSGATE_TRY(conf.set(*node, "quorum_votes", std::to_string(votes)));
    CFSGATE_TRY(fit_device(conf));
    return next_version(std::move(conf));
}

Result<std::string> with_name(std::string_view text, const std::string& from, const std::string& to,
                              const std::map<unsigned, std::string>& addresses) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    if (node_of(conf, to)) return fail(Errno::Exists, to + " is already a member");
    CFSGATE_TRY(conf.set(*CFSGATE_TRY(node_of(conf, from)), "name", to));
    for (const auto& [link, address] : addresses) {
        CFSGATE_TRY(conf.set(*CFSGATE_TRY(node_of(conf, to)), address_key(link), address));
    }
    return next_version(std::move(conf));
}

namespace {

const ConfSection* find_interface(const ConfSection& root, unsigned number) {
    for (const ConfSection& section : root.section("totem").sections) {
        if (section.name == "interface" && section.number("linknumber", 0) == number)
            return &section;
    }
    return nullptr;
}

/// Proxmox VE requires an interface section for every link as soon as one link has one.
Status add_interface(ConfText& conf, const ConfSection& settings) {
    CFSGATE_TRY(conf.add(conf.root().section("totem"), settings));
    for (const unsigned link : links_in(members_of(conf.root()))) {
        if (find_interface(conf.root(), link) != nullptr) continue;
        CFSGATE_TRY(conf.add(conf.root().section("totem"), interface_section(link, {})));
    }
    return {};
}

Status check_new_addresses(const std::vector<ListedNode>& members, const NodeAddresses& addresses) {
    std::set<std::string> given;
    for (const auto& [name, address] : addresses) {
        if (find_member(members, name) == nullptr)
            return fail(Errno::NotFound, name + " is not a member of the cluster");
        if (!given.insert(address).second)
            return fail(Errno::Exists, address + " is given for two nodes");
    }
    for (const ListedNode& member : members) {
        if (!addresses.contains(member.name)) {
            return fail(Errno::Invalid,
                        "each node needs an address on the link; " + member.name + " has none");
        }
    }
    return {};
}

}  // namespace

Result<std::string> with_link(std::string_view text, unsigned number,
                              const NodeAddresses& addresses, unsigned priority) {
    return with_link(text, number, addresses, interface_section(number, {"", priority}));
}

Result<std::string> with_link(std::string_view text, unsigned number,
                              const NodeAddresses& addresses, const ConfSection& settings) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    const auto members = members_of(conf.root());
    if (number >= kLinksMax) return fail(Errno::Invalid, "invalid link number: expected 0 to 7");
    if (links_in(members).contains(number)) {
        return fail(Errno::Exists, "link " + std::to_string(number) + " already exists");
    }
    CFSGATE_TRY(check_new_addresses(members, addresses));
    for (const auto& [name, address] : addresses) {
        CFSGATE_TRY(conf.set(*CFSGATE_TRY(node_of(conf, name)), address_key(number), address));
    }
    if (find_interface(conf.root(), number) == nullptr) {
        CFSGATE_TRY(add_interface(conf, settings));
    }
    return next_version(std::move(conf));
}

Result<std::string> without_link(std::string_view text, unsigned number) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    const auto members = members_of(conf.root());
    const auto links = links_in(members);
    if (!links.contains(number)) {
        return fail(Errno::NotFound, "link " + std::to_string(number) + " does not exist");
    }
    if (links.size() == 1) return fail(Errno::Invalid, "cannot remove the only link");
    for (const ListedNode& member : members) {
        CFSGATE_TRY(conf.remove(*CFSGATE_TRY(node_of(conf, member.name)), address_key(number)));
    }
    if (const ConfSection* const interface = find_interface(conf.root(), number)) {
        CFSGATE_TRY(conf.remove(*interface));
    }
    return next_version(std::move(conf));
}

Result<std::string> with_priority(std::string_view text, unsigned number, unsigned priority) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    if (!links_in(members_of(conf.root())).contains(number)) {
        return fail(Errno::NotFound, "link " + std::to_string(number) + " does not exist");
    }
    if (const ConfSection* const interface = find_interface(conf.root(), number)) {
        CFSGATE_TRY(conf.set(*interface, "knet_link_priority", std::to_string(priority)));
    } else {
        CFSGATE_TRY(add_interface(conf, interface_section(number, {"", priority})));
    }
    return next_version(std::move(conf));
}

Result<std::string> with_device(std::string_view text, const QuorumDevice& device) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    if (!conf.root().section("quorum").section("device").name.empty()) {
        return fail(Errno::Exists, "a QDevice is already configured");
    }
    const ConfSection net{
        "net", {{"algorithm", device.algorithm}, {"host", device.host}, {"tls", "on"}}, {}};
    const ConfSection section{
        "device", {{"model", "net"}, {"votes", std::to_string(device.votes)}}, {net}};
    CFSGATE_TRY(conf.add(conf.root().section("quorum"), section));
    return next_version(std::move(conf));
}

Result<std::string> without_device(std::string_view text) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    const ConfSection& device = conf.root().section("quorum").section("device");
    if (device.name.empty()) return fail(Errno::NotFound, "no QDevice is configured");
    CFSGATE_TRY(conf.remove(device));
    return next_version(std::move(conf));
}

Result<std::string> with_config_version(std::string_view text, std::uint64_t version) {
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    CFSGATE_TRY(conf.set(conf.root().section("totem"), "config_version", std::to_string(version)));
    return conf.text();
}

unsigned link_priority(std::string_view text, unsigned number) {
    return static_cast<unsigned>(link_settings(text, number).number("knet_link_priority", 0));
}

ConfSection link_settings(std::string_view text, unsigned number) {
    const auto root = parse_corosync_conf(text);
    const ConfSection* const interface = root ? find_interface(*root, number) : nullptr;
    return interface == nullptr ? interface_section(number, {}) : *interface;
}

std::set<unsigned> links_in(const std::vector<ListedNode>& members) {
    std::set<unsigned> numbers;
    for (const ListedNode& member : members) {
        for (const auto& [number, address] : member.addresses) numbers.insert(number);
    }
    return numbers;
}

std::vector<ListedNode> members_of(const ConfSection& configuration) {
    std::vector<ListedNode> members;
    for (const ConfSection& node : configuration.section("nodelist").sections) {
        if (node.name != "node") continue;
        ListedNode member;
        member.name = name_of(node);
        member.id = static_cast<std::uint32_t>(node.number("nodeid", 0));
        member.votes = static_cast<std::uint32_t>(node.number("quorum_votes", 1));
        for (unsigned link = 0; link < kLinksMax; ++link) {
            const std::string address = node.value(address_key(link));
            if (!address.empty()) member.addresses[link] = address;
        }
        members.push_back(std::move(member));
    }
    return members;
}

const ListedNode* find_member(const std::vector<ListedNode>& members, std::string_view name) {
    const auto found = std::find_if(members.begin(), members.end(),
                                    [name](const ListedNode& one) { return one.name == name; });
    return found == members.end() ? nullptr : &*found;
}

bool is_name(std::string_view text, std::size_t most) {
    const auto is_inner = [](char letter) {
        return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-';
    };
    return !text.empty() && text.size() <= most && text.front() != '-' && text.back() != '-' &&
           std::all_of(text.begin(), text.end(), is_inner);
}

}  // namespace cfsgate::clients
