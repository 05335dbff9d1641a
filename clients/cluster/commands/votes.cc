// SPDX-License-Identifier: Apache-2.0
// How many votes a member has.
#include <chrono>
#include <thread>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {

Plan plan_votes(const Host& host, const std::string& node, std::uint32_t votes) {
    Plan plan;
    plan.done = "votes of " + node + ": " + std::to_string(votes);
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    const auto members = members_of(host);
    const ListedNode* const member = find_member(members, node);
    if (member != nullptr && member->votes == votes) {
        plan.steps = steps_to_finish_change(host);
        return plan;
    }
    std::uint32_t others = 0;
    for (const ListedNode& one : members) others += one.name == node ? 0 : one.votes;
    if (others + votes == 0) {
        plan.problems.push_back({"", "nobody would have a vote", "give another node one first"});
        return plan;
    }
    const auto text = with_votes(*host.tree, node, votes);
    if (!text) {
        plan.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
        return plan;
    }
    plan.problems = problems_of_qdevice_votes(*host.tree, *text);
    if (plan.problems.empty()) plan.steps.push_back(change_configuration(host, *text));
    return plan;
}

namespace {

constexpr Option kWhenThere{.name = "when-there",
                            .help = "wait up to ten minutes for the node to come online first"};
constexpr std::chrono::minutes kForNode{10};
constexpr std::chrono::seconds kUntilNextLook{1};

bool await_node(const Arguments& arguments, const std::string& node) {
    const Machine machine(arguments);
    const auto end = std::chrono::steady_clock::now() + kForNode;
    while (!is_online(machine.look(), node)) {
        if (std::chrono::steady_clock::now() > end) return false;
        std::this_thread::sleep_for(kUntilNextLook);
    }
    return true;
}

int run_cluster_votes(const Arguments& arguments) {
    const auto votes = parse_number<std::uint8_t>(arguments.operands[1]);
    if (!votes) {
        return refuse(arguments, arguments.operands[1] + ": no number of votes from 0 to 255");
    }
    if (arguments.has(kWhenThere) && !await_node(arguments, arguments.operands[0])) {
        return refuse(arguments, arguments.operands[0] + " is not there", kFailed);
    }
    return run_change(arguments, [&](const Host& host) {
        return plan_votes(host, arguments.operands[0], *votes);
    });
}

}  // namespace

const Command kClusterVotesCommand{
    .name = "cluster votes",
    .operands = "NODE VOTES",
    .summary = "Change a node's number of votes",
    .description = "Updates corosync.conf on all members. Refused while a QDevice is configured.",
    .examples = {"cfsgate cluster votes n1 2"},
    .options = change_options({kWhenThere}),
    .run = run_cluster_votes,
};

}  // namespace cfsgate::clients
