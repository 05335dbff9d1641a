// SPDX-License-Identifier: Apache-2.0
// The member's side of a join: the new node is put on the list.
#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"

namespace cfsgate::clients {
namespace {

bool has_addresses(const ListedNode& member, const Links& links) {
    if (member.addresses.size() != links.size()) return false;
    for (const auto& [number, link] : links) {
        const auto found = member.addresses.find(number);
        if (found == member.addresses.end() || found->second != link.address) return false;
    }
    return true;
}

}  // namespace

Plan plan_addnode(const Host& host, const NewMember& wanted) {
    Plan plan;
    plan.done = wanted.name + " is on the list of members";
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    const auto members = members_of(host);
    const ListedNode* const there = find_member(members, wanted.name);
    if (there != nullptr && has_addresses(*there, wanted.links)) {
        plan.steps = steps_to_finish_change(host);
        return plan;
    }
    if (there == nullptr)
        plan.problems = problems_of_qdevice_membership(*host.tree, "add " + wanted.name);
    if (!plan.problems.empty()) return plan;
    const auto text = with_member(*host.tree, wanted);
    if (!text) {
        const std::string cure =
            there == nullptr ? "cfsgate cluster status"
                             : "cfsgate cluster delnode " + wanted.name + ", if that one is gone";
        plan.problems.push_back({"", text.error().detail, cure});
        return plan;
    }
    plan.steps.push_back(change_configuration(host, *text));
    return plan;
}

namespace {

constexpr Option kVoteLater{
    .name = "vote-later",
    .help = "return at once and assign the node's votes when it comes online"};

/// Goes on when this command has ended: the node cannot come before it knows that it is on the list.
Step vote_later(const std::string& node, std::uint32_t votes) {
    return {Run{{"setsid", "--fork", "cfsgate", "cluster", "votes", node, std::to_string(votes),
                 "--when-there"}}};
}

int run_cluster_addnode(const Arguments& arguments) {
    NewMember wanted;
    wanted.name = arguments.operands[0];
    if (!is_name(wanted.name)) return refuse(arguments, wanted.name + ": no name of a node");
    const auto links = links_of(arguments);
    if (!links) return refuse(arguments, links.error().detail);
    if (links->empty()) return refuse(arguments, "the node's address is missing: --link0 ADDRESS");
    wanted.links = *links;
    if (arguments.has(kNodeId)) wanted.id = arguments.number(kNodeId);
    const std::uint32_t votes = arguments.number(kVotes);
    const bool later = arguments.has(kVoteLater) && votes > 0;
    wanted.votes = later ? 0 : votes;
    return run_change(arguments, [&](const Host& host) {
        Plan plan = plan_addnode(host, wanted);
        const auto members = members_of(host);
        const ListedNode* const there = find_member(members, wanted.name);
        const bool has_votes = there != nullptr && there->votes > 0;
        if (later && !has_votes) plan.steps.push_back(vote_later(wanted.name, votes));
        return plan;
    });
}

}  // namespace

const Command kClusterAddNodeCommand{
    .name = "cluster addnode",
    .operands = "NODE",
    .summary = "Add a node to the node list",
    .description = "\"cfsgate cluster join\" and \"pvecm add\" run this on an existing member.",
    .options = member_options({kVoteLater}),
    .run = run_cluster_addnode,
};

}  // namespace cfsgate::clients
