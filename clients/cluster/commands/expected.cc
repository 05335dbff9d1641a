// SPDX-License-Identifier: Apache-2.0
// How many votes corosync expects: for a cluster that has lost nodes for good.
#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/node/machine.h"
#include "clients/commands.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

int run_cluster_expected(const Arguments& arguments) {
    const std::string& votes = arguments.operands[0];
    const unsigned number = parse_number<unsigned>(votes).value_or(0);
    if (number == 0) return refuse(arguments, votes + ": no number of votes");
    Plan plan;
    plan.done = "corosync expects " + votes + (number == 1 ? " vote" : " votes");
    plan.steps.push_back({Run{{"corosync-quorumtool", "-e", votes}}});
    Machine machine(arguments);
    return run_plan(arguments, plan, machine);
}

}  // namespace

const Command kClusterExpectedCommand{
    .name = "cluster expected",
    .operands = "VOTES",
    .summary = "Set corosync's expected votes",
    .description =
        "Equivalent to \"pvecm expected\". Lowering the value risks split-brain. It has no time "
        "limit and is reset by the next configuration reload, so prefer \"cfsgate cluster "
        "force-quorum\".",
    .examples = {"cfsgate cluster expected 1"},
    .options = change_options(),
    .run = run_cluster_expected,
};

}  // namespace cfsgate::clients
