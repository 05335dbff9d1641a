// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/forced_quorum.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {

Result<int> run_cluster_expected(const Arguments& arguments, Environment& environment) {
    const std::string& votes = arguments.operands[0];
    const unsigned number = parse_number<unsigned>(votes).value_or(0);
    if (number == 0)
        return refuse(arguments,
                      "invalid number of votes '" + votes + "': expected a positive integer");
    // Must also work while the daemon hangs, so nothing is inspected.
    return run_plan(arguments, environment, ClusterState(), plan_expected_votes(number));
}

const DeclaredCommand kClusterExpectedCommand({
    .name = "cluster expected",
    .operands = "VOTES",
    .summary = "Set corosync's expected votes",
    .description =
        "Equivalent to \"pvecm expected\". Lowering the value risks split-brain. It has no time "
        "limit and is reset by the next configuration reload, so prefer \"cfsgate cluster "
        "force-quorum\".",
    .examples = {"cfsgate cluster expected 1"},
    .options = change_options(),
    .run = on_this_host<run_cluster_expected>,
    .listed = {Section::Quorum, 2},
});

}  // namespace cfsgate::clients
