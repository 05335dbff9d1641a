// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/create.h"

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/plans/steps.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kTokenCoefficient{
    .name = "token-coefficient",
    .value = "MS",
    .help = "milliseconds that each node beyond the second adds to the corosync token timeout",
    .initial = "125",
    .min = 0,
    .max = 1'000'000};

}  // namespace

Result<int> run_cluster_create(const Arguments& arguments, Environment& environment) {
    NewCluster wanted;
    wanted.name = arguments.operands[0];
    if (!is_name(wanted.name, 15)) {
        return refuse(arguments, "invalid cluster name '" + wanted.name +
                                     "': expected 1 to 15 letters, digits and inner hyphens");
    }
    const auto alone = CFSGATE_TRY(environment.lock_host());
    const ClusterState state = inspect_cluster(environment);
    wanted.node = state.local.name;
    wanted.id = arguments.has(kNodeId) ? arguments.number(kNodeId) : 1;
    wanted.votes = arguments.number(kVotes);
    wanted.token_coefficient = arguments.number(kTokenCoefficient);
    const auto links = links_of(arguments);
    if (!links) return refuse(arguments, links.error().detail);
    wanted.links = *links;
    if (wanted.links.empty() && !state.local.addresses.empty())
        wanted.links[0] = {state.local.addresses[0]};
    Plan plan = plan_create(state, wanted);
    if (plan.steps.empty() && plan.problems.empty()) {
        // An earlier run may have been interrupted in its last step.
        const auto certificate =
            CFSGATE_TRY(environment.local().tree().read(tree_keys::node_certificate(wanted.node)));
        if (certificate.empty()) plan.steps.push_back(make_certificates());
    }
    return run_host_change(arguments, environment, state, std::move(plan));
}

const DeclaredCommand kClusterCreateCommand({
    .name = "cluster create",
    .operands = "NAME",
    .summary = "Create a cluster with this node as its member",
    .description =
        "Generates corosync.conf, the authkey and certificates, starts corosync and restarts the "
        "daemon. The contents of /etc/pve are kept. NAME has 1 to 15 letters, digits and inner "
        "hyphens, and cannot be changed later.",
    .examples = {"cfsgate cluster create lab",
                 "cfsgate cluster create lab --link0 192.0.2.1 --link1 10.10.10.1"},
    .options = member_options({kTokenCoefficient, kRestHa}),
    .run = on_this_host<run_cluster_create>,
    .listed = {Section::Membership, 1},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
