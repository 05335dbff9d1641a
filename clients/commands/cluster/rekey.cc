// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rekey.h"

#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {

Result<int> run_cluster_rekey(const Arguments& arguments, Environment& environment) {
    const auto key = CFSGATE_TRY(environment.local().random_bytes(kAuthkeyBytes));
    return run_change(arguments, environment,
                      [&](const ClusterState& state) { return plan_rekey(state, key); });
}

const DeclaredCommand kClusterRekeyCommand({
    .name = "cluster rekey",
    .summary = "Rotate the corosync authkey and ticket signing key",
    .description =
        "All members must be reachable over SSH. The cluster may be partitioned for a few seconds, "
        "and recovers automatically.",
    .examples = {"cfsgate cluster rekey"},
    .options = change_options(),
    .run = on_this_host<run_cluster_rekey>,
    .listed = {Section::Keys, 2},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
