// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/remove.h"

#include <optional>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/ssh_access.h"
#include "clients/cluster/plans/reference_checks.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/remaining_mentions.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kKeepKeys{.name = "keep-keys",
                           .help = "do not rotate the corosync authkey and the ticket signing key"};

Result<Traces> look_for(const TreeFiles& tree, const std::vector<std::string>& nodes,
                        const std::string& own_name) {
    Traces traces;
    for (const std::string& node : CFSGATE_TRY(directory_names_in(tree, "nodes"))) {
        traces.guests[node] = CFSGATE_TRY(look_at_guests(tree, node));
        if (contains(nodes, node)) traces.directories.push_back(node);
    }
    traces.files = CFSGATE_TRY(read_referring_files(tree, own_name));
    return traces;
}

}  // namespace

Result<int> run_cluster_remove(const Arguments& arguments, Environment& environment) {
    const std::vector<std::string>& nodes = arguments.operands;
    for (const std::string& node : nodes) {
        if (!is_name(node)) return refuse(arguments, node + " is not a valid node name");
    }
    const auto random = CFSGATE_TRY(environment.local().random_bytes(kAuthkeyBytes));
    const auto key = arguments.has(kKeepKeys) ? std::nullopt : std::optional(random);
    const auto planner = [&](ClusterState& state) {
        const auto traces = look_for(environment.local().tree(), nodes, state.local.name);
        if (!traces) return failure_to_read(state, traces.error());
        Plan plan = plan_remove(state, nodes, *traces, key);
        if (plan.steps.empty() && !plan.problems.empty()) return plan;
        const auto records = read_ssh_key_records(environment.local().tree(), state, nodes);
        if (!records) {
            plan.problems.push_back({"",
                                     "cannot read the nodes' SSH keys: " + records.error().detail,
                                     "check 'cfsgate status', then run the command again"});
            return plan;
        }
        inspect_hosts(environment, state.others_online(), state);
        add_ssh_revocation(state, nodes, *records, plan);
        return plan;
    };
    return run_change(arguments, environment, planner, [&](const Plan& pending) {
        return remaining_mentions(environment.local(), nodes, "", pending);
    });
}

const DeclaredCommand kClusterRemoveCommand({
    .name = "cluster remove",
    .operands = "NODE [NODE...]",
    .summary = "Remove permanently lost nodes and their files",
    .description =
        "Deletes each NODE from the node list and from storages, HA, SDN, resource mappings, jobs "
        "and permissions, deletes its directory in /etc/pve/nodes, and rotates the cluster keys. "
        "Lists the references that it cannot remove, such as a storage that a guest still uses, "
        "and the other files that still contain NODE. "
        "Move the node's guests first with \"cfsgate guests recover\". The previous state is saved "
        "as a snapshot. Name all lost nodes in one command.",
    .examples = {"cfsgate cluster remove n3", "cfsgate cluster remove n2 n3 --dry-run"},
    .options = change_options({kKeepKeys}),
    .run = on_this_host<run_cluster_remove>,
    .listed = {Section::Membership, 7},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
