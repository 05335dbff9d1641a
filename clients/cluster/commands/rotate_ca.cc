// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rotate_ca.h"

#include "clients/cluster/commands/cluster_commands.h"
#include "clients/cluster/commands/options.h"
#include "clients/cluster/commands/own_names.h"
#include "clients/cluster/commands/run.h"
#include "clients/commands.h"

namespace cfsgate::clients {

int run_cluster_rotate_ca(const Arguments& arguments, Environment& environment) {
    return run_change(arguments, environment, [&](const ClusterState& state) {
        return plan_rotate_ca(state, names_of(environment, state));
    });
}

const Command kClusterRotateCaCommand{
    .name = "cluster rotate-ca",
    .summary = "Replace the cluster CA",
    .description =
        "Issues new certificates to all online nodes. Run \"cfsgate cluster updatecerts\" on the "
        "others when they return, and distribute the new pve-root-ca.pem to clients that trust it.",
    .examples = {"cfsgate cluster rotate-ca"},
    .options = change_options(),
    .run = on_this_host<run_cluster_rotate_ca>,
};

}  // namespace cfsgate::clients
