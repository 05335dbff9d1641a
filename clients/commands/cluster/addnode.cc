// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/membership.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kVoteLater{
    .name = "vote-later",
    .help = "return at once and assign the node's votes when it comes online"};

}  // namespace

Result<int> run_cluster_addnode(const Arguments& arguments, Environment& environment) {
    NewMember wanted;
    wanted.name = arguments.operands[0];
    if (!is_name(wanted.name)) return refuse(arguments, wanted.name + " is not a valid node name");
    const auto links = links_of(arguments);
    if (!links) return refuse(arguments, links.error().detail);
    if (links->empty())
        return refuse(arguments, "missing option: specify the node's address with --link0");
    wanted.links = *links;
    if (arguments.has(kNodeId)) wanted.id = arguments.number(kNodeId);
    wanted.votes = arguments.number(kVotes);
    return run_change(arguments, environment, [&](const ClusterState& state) {
        return arguments.has(kVoteLater) ? plan_addnode_voting_later(state, wanted)
                                         : plan_addnode(state, wanted);
    });
}

const DeclaredCommand kClusterAddNodeCommand({
    .name = "cluster addnode",
    .operands = "NODE",
    .summary = "Add a node to the node list",
    .description = "\"cfsgate cluster join\" and \"pvecm add\" run this on an existing member.",
    .options = member_options({kVoteLater}),
    .run = on_this_host<run_cluster_addnode>,
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
