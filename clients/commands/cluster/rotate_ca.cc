// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rotate_ca.h"

#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/own_names.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {

Result<int> run_cluster_rotate_ca(const Arguments& arguments, Environment& environment) {
    return run_change(arguments, environment, [&](const ClusterState& state) {
        return plan_rotate_ca(state, names_of(environment, state));
    });
}

const DeclaredCommand kClusterRotateCaCommand({
    .name = "cluster rotate-ca",
    .summary = "Replace the cluster CA",
    .description =
        "Issues new certificates to all online nodes. Run \"cfsgate cluster updatecerts\" on the "
        "others when they return, and distribute the new pve-root-ca.pem to clients that trust it.",
    .examples = {"cfsgate cluster rotate-ca"},
    .options = change_options(),
    .run = on_this_host<run_cluster_rotate_ca>,
    .listed = {Section::Keys, 3},
});

}  // namespace cfsgate::clients
