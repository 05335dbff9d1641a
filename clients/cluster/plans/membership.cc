// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/membership.h"

#include <algorithm>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/effects.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/qdevice_suspension.h"
#include "clients/cluster/plans/steps.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr const char* kSeeNodeList = "see the node list with 'cfsgate cluster nodes'";

bool has_addresses(const ListedNode& member, const Links& links) {
    return std::ranges::equal(member.addresses, links, [](const auto& listed, const auto& link) {
        return listed.first == link.first && listed.second == link.second.address;
    });
}

std::vector<ListedNode> listed_among(const ClusterState& state,
                                     const std::vector<std::string>& nodes,
                                     const std::string& address) {
    std::vector<ListedNode> listed = state.members();
    std::erase_if(listed, [&](const ListedNode& member) {
        const bool has_address = std::ranges::any_of(
            member.addresses, [&](const auto& link) { return link.second == address; });
        return !contains(nodes, member.name) || !(address.empty() || has_address);
    });
    return listed;
}

/// Running nodes lose their votes before their corosync stops, so that the others never miss them.
/// Offline nodes lose theirs at the same time, or they would count against the others meanwhile.
/// Returns the state after the added steps.
Result<ClusterState> delist_nodes(ClusterState state, const std::vector<ListedNode>& leaving,
                                  Plan& plan) {
    std::vector<std::string> names;
    names.reserve(leaving.size());
    for (const ListedNode& member : leaving) names.push_back(member.name);
    std::string text = state.configuration.value_or("");
    const auto is_voting = [&](const ListedNode& member) {
        return member.votes > 0 && state.is_online(member.name);
    };
    if (std::ranges::any_of(leaving, is_voting)) {
        if (has_qdevice(text) && !has_lms_qdevice(text)) {
            state = suspend_qdevice(state, text, names, plan);
            text = state.configuration.value_or("");
        }
        for (const ListedNode& member : leaving) {
            if (member.votes > 0) text = CFSGATE_TRY(with_votes(text, member.name, 0));
        }
        plan.steps.push_back(change_configuration(state, text));
    }
    for (const ListedNode& member : leaving) {
        // A stopped node must not get its vote back.
        if (state.is_online(member.name))
            plan.steps.push_back(committed(ExpelNode{member.name, member.id}));
    }
    return drop_offline_nodes(state, CFSGATE_TRY(without_members(text, names)), plan);
}

}  // namespace

Plan plan_addnode(const ClusterState& state, const NewMember& wanted) {
    Plan plan;
    plan.done = wanted.name + " is in the node list";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    const std::string current = state.configuration.value_or("");
    const std::vector<ListedNode> members = state.members();
    const ListedNode* const listed = find_member(members, wanted.name);
    if (listed != nullptr && has_addresses(*listed, wanted.links)) {
        plan.steps = steps_to_finish_change(state);
        return plan;
    }
    const ClusterState ready =
        has_qdevice(current) ? suspend_qdevice(state, current, {}, plan) : state;
    const auto text = with_member(ready.configuration.value_or(""), wanted);
    if (!text) {
        return refusal(
            text.error().detail,
            listed == nullptr
                ? kSeeNodeList
                : "if that node is permanently lost: cfsgate cluster delnode " + wanted.name);
    }
    plan.steps.push_back(change_configuration(ready, *text));
    restore_qdevice(apply(ready, plan.steps.back().action), plan);
    return plan;
}

Plan plan_addnode_voting_later(const ClusterState& state, const NewMember& wanted) {
    NewMember without_vote = wanted;
    without_vote.votes = 0;
    Plan plan = plan_addnode(state, without_vote);
    const std::vector<ListedNode> members = state.members();
    const ListedNode* const listed = find_member(members, wanted.name);
    // The node cannot come online before this command has returned.
    if (wanted.votes > 0 && (listed == nullptr || listed->votes == 0)) {
        plan.steps.push_back({AssignVotesWhenOnline{wanted.name, wanted.votes}});
    }
    return plan;
}

Plan plan_votes(const ClusterState& state, const std::string& node, std::uint32_t votes) {
    Plan plan;
    plan.done = node + " has " + std::to_string(votes) + (votes == 1 ? " vote" : " votes");
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    const std::vector<ListedNode> members = state.members();
    const ListedNode* const member = find_member(members, node);
    if (member != nullptr && member->votes == votes) {
        plan.steps = steps_to_finish_change(state);
        restore_qdevice(state, plan);
        return plan;
    }
    const auto has_other_vote = [&](const ListedNode& one) {
        return one.name != node && one.votes > 0;
    };
    if (votes == 0 && std::ranges::none_of(members, has_other_vote)) {
        return refusal("no node would have a vote", "give another node a vote first");
    }
    const auto text = with_votes(state.configuration.value_or(""), node, votes);
    if (!text) return refusal(text.error().detail, kSeeNodeList);
    plan.steps.push_back(change_configuration(state, *text));
    restore_qdevice(apply(state, plan.steps.back().action), plan);
    return plan;
}

Plan plan_delnode(const ClusterState& state, const std::vector<std::string>& nodes,
                  const std::string& address) {
    if (contains(nodes, state.local.name))
        return refusal("a node cannot remove itself", "run this command on another member");
    Plan plan;
    plan.done = "the node list does not contain " + joined(nodes) +
                (address.empty() ? "" : " with the address " + address);
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    const std::vector<ListedNode> leaving = listed_among(state, nodes, address);
    if (leaving.empty()) {
        plan.steps = steps_to_finish_change(state);
        restore_qdevice(state, plan);
        return plan;
    }
    const auto after = delist_nodes(state, leaving, plan);
    if (!after) return refusal(after.error().detail, kSeeNodeList);
    restore_qdevice(*after, plan);
    for (const ListedNode& member : leaving) {
        append(plan.problems, problems_of_services(state, member.name));
        plan.notes.push_back("before " + member.name +
                             " starts in this network again, run on it: " + kWayToClean);
        plan.notes.push_back("/etc/pve/nodes/" + member.name +
                             " is kept, with its guests and keys");
    }
    return plan;
}

}  // namespace cfsgate::clients
