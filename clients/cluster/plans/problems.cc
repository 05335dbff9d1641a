// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/plans.h"
#include "clients/text/output.h"

namespace cfsgate::clients {

std::vector<ListedNode> members_of(const Host& host) {
    const auto parsed = parse_corosync_conf(host.tree.value_or(""));
    return parsed ? members_of(*parsed) : std::vector<ListedNode>();
}

bool is_online(const Host& host, const std::string& node) { return contains(host.online, node); }

std::string way_to_start(const Host& host) {
    if (host.unit.empty()) {
        return "systemctl enable --now cfsgated; with the package cfsgate-pmxcfs: systemctl enable "
               "--now pve-cluster";
    }
    const std::string start = "systemctl start " + host.unit;
    if (host.unit == "cfsgated") return start;
    // Never cfsgated here: it would end the original, and leave an old config.db to its next start.
    return start + "; if the original runs there: install cfsgate-pmxcfs";
}

std::vector<Problem> problems_of_host(const Host& host, const Links& links) {
    std::vector<Problem> problems;
    if (!host.has_corosync) {
        problems.push_back({"", "corosync is not installed", "apt install corosync"});
    }
    if (host.unit.empty()) {
        problems.push_back({"", "systemd runs no cfsgated here, and the daemon has to be restarted",
                            way_to_start(host)});
    }
    if (host.addresses.empty()) {
        problems.push_back({"",
                            "the name " + host.name + " has no address that other nodes can reach",
                            "give it its own address in /etc/hosts"});
    }
    for (const auto& [number, link] : links) {
        if (contains(host.interfaces, link.address)) continue;
        problems.push_back(
            {"address",
             "link " + std::to_string(number) + ": no interface of this host has " + link.address,
             "give --link" + std::to_string(number) +
                 " an address that 'ip -brief address' shows"});
    }
    return problems;
}

std::vector<Problem> problems_of_change(const Host& host) {
    if (!host.daemon) {
        return {{"", "the daemon does not answer", way_to_start(host)}};
    }
    if (!host.member || !host.tree) {
        return {{"", "this node is in no cluster", "cfsgate cluster create NAME"}};
    }
    if (!host.in_step) {
        return {
            {"",
             "this node has no quorum, or not the cluster's tree yet, so that nothing can be "
             "changed",
             "cfsgate status says why; if the missing nodes are switched off and stay so: cfsgate "
             "cluster force-quorum"}};
    }
    return {};
}

namespace {

struct VotesThere {
    std::uint64_t all = 0;
    std::uint64_t there = 0;
    std::size_t nodes = 0;        ///< that are there
    bool lowest_is_there = true;  ///< the node with the lowest number
};

VotesThere votes_without(const Host& host, const std::vector<std::string>& nodes,
                         const ConfSection& quorum) {
    VotesThere votes;
    if (const ConfSection& device = quorum.section("device"); !device.name.empty()) {
        votes.all = device.number("votes", 1);
    }
    if (host.device_votes) votes.there = votes.all;
    std::uint32_t lowest = UINT32_MAX;
    for (const ListedNode& member : members_of(host)) {
        if (contains(nodes, member.name)) continue;
        const bool is_there = contains(host.reached, member.name) || is_online(host, member.name);
        if (member.id < lowest) votes.lowest_is_there = is_there;
        lowest = std::min(lowest, member.id);
        votes.all += member.votes;
        if (!is_there) continue;
        votes.there += member.votes;
        ++votes.nodes;
    }
    return votes;
}

bool are_enough(const VotesThere& votes, const ConfSection& quorum) {
    if (2 * votes.there > votes.all) return true;
    // corosync is content with one vote then, as long as no third node is there.
    if (quorum.number("two_node", 0) == 1) return votes.nodes <= 2 && votes.there > 0;
    // Half of the votes is enough then on the side of the lowest node, unless another one is named.
    const bool may_be_half = quorum.number("auto_tie_breaker", 0) == 1;
    return may_be_half && 2 * votes.there == votes.all && votes.lowest_is_there;
}

}  // namespace

std::vector<Problem> problems_of_votes_without(const Host& host,
                                               const std::vector<std::string>& nodes) {
    const auto parsed = parse_corosync_conf(host.tree.value_or(""));
    const ConfSection quorum = parsed ? parsed->section("quorum") : ConfSection();
    const VotesThere votes = votes_without(host, nodes, quorum);
    if (are_enough(votes, quorum)) return {};
    const std::string when = nodes.empty()
                                 ? "the cluster would have no quorum: "
                                 : "without " + joined(nodes) + " the others have no quorum: ";
    return {{"",
             when + std::to_string(votes.there) + " of " + std::to_string(votes.all) +
                 " votes are there",
             "start a node that is off, or remove all that are gone for good in one call: cfsgate "
             "cluster remove NODE..."}};
}

RunOn add_member_on(const std::string& host, const NewMember& wanted) {
    RunOn add{
        host,
        {"cfsgate", "cluster", "addnode", wanted.name, "--votes=" + std::to_string(wanted.votes)}};
    if (wanted.id) add.words.push_back("--nodeid=" + std::to_string(*wanted.id));
    for (const auto& [number, link] : wanted.links) {
        add.words.push_back("--link" + std::to_string(number) + "=" + link.address);
    }
    return add;
}

Step change_configuration(const Host& host, const std::string& text) {
    return {ChangeConfiguration{text},
            {RestoreConfiguration{host.tree.value_or(""), others_online(host)}}};
}

std::vector<Step> steps_to_finish_change(const Host& host) {
    if (host.runs_tree || !host.tree) return {};
    return {{ChangeConfiguration{*host.tree}, {}, true}};
}

std::optional<Step> await_links(const Host& host, std::set<unsigned> links) {
    auto others = others_online(host);
    if (others.empty() || links.empty()) return {};
    return Step{AwaitLinks{std::move(others), std::move(links)}};
}

std::vector<std::pair<std::string, std::string>> others_online(const Host& host) {
    std::vector<std::pair<std::string, std::string>> others;
    for (const ListedNode& member : members_of(host)) {
        const bool is_there = is_online(host, member.name);
        if (is_there && member.name != host.name) {
            others.emplace_back(member.name, address_of(member));
        }
    }
    return others;
}

std::string address_of(const ListedNode& member) {
    return member.addresses.empty() ? member.name : member.addresses.begin()->second;
}

Step make_certificates() {
    Step step{Run{{"cfsgate", "cluster", "updatecerts"}}};
    step.stays = true;  // what was done before is worth having without it
    return step;
}

}  // namespace cfsgate::clients
