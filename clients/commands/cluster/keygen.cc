// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rekey.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {

Result<int> run_cluster_keygen(const Arguments& arguments, Environment& environment) {
    const std::string& path = arguments.operands[0];
    const auto content = environment.local().read_file(path);
    const bool is_taken = content || content.error().code != Errno::NotFound;
    return run_plan(arguments, environment, ClusterState(), plan_keygen(path, is_taken));
}

const DeclaredCommand kClusterKeygenCommand({
    .name = "cluster keygen",
    .operands = "FILE",
    .summary = "Generate a corosync authkey file",
    .description =
        "FILE must not exist. To change the key of a running cluster, use \"cfsgate cluster "
        "rekey\".",
    .examples = {"cfsgate cluster keygen /root/authkey.new"},
    .options = change_options(),
    .run = on_this_host<run_cluster_keygen>,
    .listed = {Section::Keys, 4},
    .use = {Reach::None, InShadow::Refused},
});

}  // namespace cfsgate::clients
