// SPDX-License-Identifier: Apache-2.0
// Takes nodes off the list of members, also those that do not live any more.
#include <algorithm>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/text/output.h"

namespace cfsgate::clients {

namespace {

/// Finds these nodes on the list, and only those with this address if one is given.
std::vector<ListedNode> listed_of(const Host& host, const std::vector<std::string>& nodes,
                                  const std::string& address) {
    std::vector<ListedNode> listed = members_of(host);
    std::erase_if(listed, [&](const ListedNode& member) {
        const bool is_meant = std::find(nodes.begin(), nodes.end(), member.name) != nodes.end();
        const bool has_address =
            std::any_of(member.addresses.begin(), member.addresses.end(),
                        [&](const auto& link) { return link.second == address; });
        return !is_meant || !(address.empty() || has_address);
    });
    return listed;
}

/// Those that run lose their votes first, so that the others never miss them; then their corosync is ended. Those that
/// are off lose theirs at the same time, or they would count against the others meanwhile.
Result<std::vector<Step>> steps_without(const Host& host, const std::vector<ListedNode>& leaving) {
    std::vector<Step> steps;
    std::string text = *host.tree;
    std::vector<std::string> names;
    bool is_missed = false;
    for (const ListedNode& member : leaving) {
        names.push_back(member.name);
        is_missed = is_missed || (member.votes > 0 && is_online(host, member.name));
    }
    if (is_missed) {
        for (const ListedNode& member : leaving) {
            if (member.votes > 0) text = CFSGATE_TRY(with_votes(text, member.name, 0));
        }
        steps.push_back(change_configuration(host, text));
    }
    for (const ListedNode& member : leaving) {
        if (!is_online(host, member.name)) continue;
        // With its vote back the others would miss it.
        steps.push_back({Run{{"corosync-cfgtool", "-k", std::to_string(member.id)}}, {}, true});
    }
    steps.push_back({ChangeConfiguration{CFSGATE_TRY(without_members(text, names))}, {}, true});
    return steps;
}

}  // namespace

Plan plan_delnode(const Host& host, const std::vector<std::string>& nodes,
                  const std::string& address) {
    Plan plan;
    plan.done = "no list of members has " + joined(nodes) +
                (address.empty() ? "" : " with the address " + address);
    if (std::find(nodes.begin(), nodes.end(), host.name) != nodes.end()) {
        plan.problems.push_back({"", "a node cannot remove itself", "run this on another member"});
        return plan;
    }
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    const auto leaving = listed_of(host, nodes, address);
    if (leaving.empty()) {
        plan.steps = steps_to_finish_change(host);
        return plan;
    }
    auto steps = steps_without(host, leaving);
    if (!steps) {
        plan.problems.push_back({"", steps.error().detail, "cfsgate cluster nodes"});
        return plan;
    }
    // The first step takes the votes from running nodes.
    const auto* const first = std::get_if<ChangeConfiguration>(&steps->front().action);
    if (first != nullptr && !problems_of_qdevice_votes(*host.tree, first->text).empty()) {
        plan.problems = problems_of_qdevice_membership(*host.tree, "remove a running node");
        return plan;
    }
    // Also where none of them has a vote: the reload ends a forced quorum.
    Host after = host;
    after.tree = std::get<ChangeConfiguration>(steps->back().action).text;
    plan.problems = problems_of_votes_without(after, nodes);
    if (!plan.problems.empty()) return plan;
    plan.steps = std::move(*steps);
    for (const ListedNode& member : leaving) {
        append(plan.problems, problems_of_services(host, member.name));
        plan.notes.push_back("on " + member.name +
                             ", before it starts in this network again: " + kWayToClean);
        plan.notes.push_back("nodes/" + member.name +
                             " stays in the tree, with its guests and keys");
    }
    return plan;
}

namespace {

constexpr Option kOnlyAddress{
    .name = "address", .value = "ADDRESS", .help = "delete the node only if it has this address"};

int run_cluster_delnode(const Arguments& arguments) {
    return run_change(arguments, [&](const Host& host) {
        return plan_delnode(host, arguments.operands, arguments.text(kOnlyAddress));
    });
}

}  // namespace

const Command kClusterDelNodeCommand{
    .name = "cluster delnode",
    .operands = "NODE [NODE...]",
    .summary = "Delete nodes from the node list only",
    .description =
        "Stops corosync on each NODE that is online, and keeps its files in /etc/pve. A deleted "
        "node still has the authkey: run \"cfsgate cluster clean\" on it before its corosync "
        "starts again. To retire a node completely, use \"cfsgate cluster remove\".",
    .examples = {"cfsgate cluster delnode n3"},
    .options = restart_options({kOnlyAddress}),
    .run = run_cluster_delnode,
};

}  // namespace cfsgate::clients
