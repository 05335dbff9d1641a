// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/membership.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kOnlyAddress{
    .name = "address", .value = "ADDRESS", .help = "delete the node only if it has this address"};

}  // namespace

Result<int> run_cluster_delnode(const Arguments& arguments, Environment& environment) {
    return run_change(arguments, environment, [&](const ClusterState& state) {
        return plan_delnode(state, arguments.operands, arguments.text(kOnlyAddress));
    });
}

const DeclaredCommand kClusterDelNodeCommand({
    .name = "cluster delnode",
    .operands = "NODE [NODE...]",
    .summary = "Delete nodes from the node list only",
    .description =
        "Stops corosync on each NODE that is online, and keeps its files in /etc/pve. A deleted "
        "node still has the authkey: run \"cfsgate cluster clean\" on it before its corosync "
        "starts again. To retire a node completely, use \"cfsgate cluster remove\".",
    .examples = {"cfsgate cluster delnode n3"},
    .options = restart_options({kOnlyAddress}),
    .run = on_this_host<run_cluster_delnode>,
    .listed = {Section::Membership, 8},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
