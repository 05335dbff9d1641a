// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/plans/forced_quorum.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kForcedMinutes{.name = "minutes",
                                .value = "MINUTES",
                                .help = "duration of forced quorum, 1 to 1440",
                                .initial = "60",
                                .min = 1,
                                .max = 1440};
constexpr Option kEndForced{.name = "end", .help = "end forced quorum now"};

}  // namespace

Result<int> run_force_quorum(const Arguments& arguments, Environment& environment) {
    const ClusterState state = inspect_cluster(environment);
    return run_plan(arguments, environment, state,
                    arguments.has(kEndForced)
                        ? plan_end_forced_quorum()
                        : plan_force_quorum(state, arguments.number(kForcedMinutes)));
}

const DeclaredCommand kClusterForceQuorumCommand({
    .name = "cluster force-quorum",
    .summary = "Force quorum for a limited time",
    .description =
        "Makes /etc/pve writable without the missing nodes. First verify that all of them are "
        "powered off. If one is running, forcing quorum risks split-brain: a guest could start "
        "twice and corrupt its disks. The previous state is saved as a snapshot.",
    .examples = {"cfsgate cluster force-quorum --minutes 30 --allow split-brain-risk",
                 "cfsgate cluster force-quorum --end"},
    .options = change_options({kForcedMinutes, kEndForced}),
    .run = on_this_host<run_force_quorum>,
    .listed = {Section::Quorum, 1},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
