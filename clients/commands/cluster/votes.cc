// SPDX-License-Identifier: Apache-2.0
#include <chrono>

#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/membership.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

constexpr Option kWhenThere{.name = "wait-online",
                            .help = "wait up to ten minutes for the node to come online first",
                            .alias = "when-there"};
constexpr std::chrono::minutes kForNode{10};

bool await_node(Environment& environment, const std::string& node) {
    const auto offline = [&] {
        const auto status = environment.local().daemon_status();
        return status && contains(status->online, node) ? "" : node;
    };
    return wait_until(environment.clock(), kForNode, offline).empty();
}

}  // namespace

Result<int> run_cluster_votes(const Arguments& arguments, Environment& environment) {
    const auto votes = parse_number<std::uint8_t>(arguments.operands[1]);
    if (!votes) {
        return refuse(arguments, "invalid number of votes '" + arguments.operands[1] +
                                     "': expected an integer from 0 to 255");
    }
    if (arguments.has(kWhenThere) && !await_node(environment, arguments.operands[0])) {
        return refuse(arguments, arguments.operands[0] + " did not come online within ten minutes",
                      kFailed);
    }
    return run_change(arguments, environment, [&](const ClusterState& state) {
        return plan_votes(state, arguments.operands[0], *votes);
    });
}

const DeclaredCommand kClusterVotesCommand({
    .name = "cluster votes",
    .operands = "NODE VOTES",
    .summary = "Change a node's number of votes",
    .description =
        "Updates corosync.conf on all members. Refused with a QDevice, unless it uses lms.",
    .examples = {"cfsgate cluster votes n1 2"},
    .options = change_options({kWhenThere}),
    .run = on_this_host<run_cluster_votes>,
    .listed = {Section::Quorum, 3},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
