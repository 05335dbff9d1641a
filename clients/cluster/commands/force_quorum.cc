// SPDX-License-Identifier: Apache-2.0
// Lets the nodes that are left go on without the others, for a time.
#include <algorithm>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/text/listing.h"

namespace cfsgate::clients {

Plan plan_force_quorum(const Host& host, unsigned minutes) {
    Plan plan;
    plan.done = "this node has quorum";
    if (!host.member) {
        plan.problems.push_back(
            {"", "this node is in no cluster, or its daemon does not run", "cfsgate status"});
        return plan;
    }
    if (host.quorate) return plan;
    std::string missing;
    for (const ListedNode& member : members_of(host)) {
        if (member.name == host.name || is_online(host, member.name)) continue;
        missing += (missing.empty() ? "" : ", ") + member.name;
    }
    if (missing.empty()) {
        plan.problems.push_back(
            {"", "no node is missing, so votes are not what is wrong", "cfsgate doctor"});
        return plan;
    }
    plan.problems.push_back(
        {"apart",
         "nobody can see from here whether these nodes run: " + missing +
             ". If one does, both sides change the tree, and a guest that both start destroys its "
             "disks",
         "look at each of them, and switch it off. If it can be mended soon, do that instead"});
    plan.steps.push_back({ForceQuorum{minutes}, {EndForcedQuorum{}}});
    plan.steps.push_back({AwaitMember{}});
    plan.notes = {
        "it ends after " + std::to_string(minutes) +
            " minutes, or when the others are back; earlier: cfsgate cluster force-quorum --end",
        "nodes that will never run again, all in one call: cfsgate cluster remove NODE...",
        "what is changed meanwhile is shown by 'cfsgate status', also when the others are back"};
    return plan;
}

namespace {

constexpr Option kForcedMinutes{.name = "minutes",
                                .value = "MINUTES",
                                .help = "duration of forced quorum, 1 to 1440",
                                .initial = "60",
                                .min = 1,
                                .max = 1440};
constexpr Option kEndForced{.name = "end", .help = "end forced quorum now"};

int run_force_quorum(const Arguments& arguments) {
    Machine machine(arguments);
    if (arguments.has(kEndForced)) {
        Plan plan;
        plan.done = "the missing nodes are counted again";
        plan.steps.push_back({EndForcedQuorum{}});
        return run_plan(arguments, plan, machine);
    }
    return run_plan(arguments, plan_force_quorum(machine.look(), arguments.number(kForcedMinutes)),
                    machine);
}

}  // namespace

const Command kClusterForceQuorumCommand{
    .name = "cluster force-quorum",
    .summary = "Force quorum for a limited time",
    .description =
        "Makes /etc/pve writable without the missing nodes. First verify that all of them are "
        "powered off. If one is running, forcing quorum risks split-brain: a guest could start "
        "twice and corrupt its disks. The previous state is saved as a snapshot.",
    .examples = {"cfsgate cluster force-quorum --minutes 30 --allow split-brain-risk",
                 "cfsgate cluster force-quorum --end"},
    .options = change_options({kForcedMinutes, kEndForced}),
    .run = run_force_quorum,
};

}  // namespace cfsgate::clients
