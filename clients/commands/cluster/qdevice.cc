// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/qdevice.h"

#include <optional>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/formats/links.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/question.h"

namespace cfsgate::clients {

Result<int> run_qdevice_setup(const Arguments& arguments, Environment& environment) {
    const auto operand =
        read_token(arguments.operands[0], "QDevice token",
                   [](std::string_view text) { return read_witness(text).has_value(); });
    if (!operand) return refuse(arguments, operand.error().detail);
    std::optional<Witness> token;
    std::string server;
    if (is_witness_text(*operand)) {
        const auto read = read_witness(*operand);
        if (!read) return refuse(arguments, read.error().detail);
        token = *read;
        server = read->address;
    } else {
        const auto link = read_link(*operand);
        if (!link) return refuse(arguments, link.error().detail);
        server = link->address;
    }
    return run_change(arguments, environment, [&](ClusterState& state) {
        std::vector<Target> hosts = state.others_online();
        if (!token) hosts.push_back(Target::host(server));
        inspect_hosts(environment, hosts, state);
        return plan_qdevice_setup(state, server, token);
    });
}

Result<int> run_qdevice_remove(const Arguments& arguments, Environment& environment) {
    return run_change(arguments, environment, plan_qdevice_remove);
}

const DeclaredCommand kClusterQdeviceSetupCommand({
    .name = "cluster qdevice-setup",
    .operands = "SERVER",
    .summary = "Add a QDevice",
    .description =
        "Lets a QNetd server vote in a cluster with an even number of nodes. All nodes must be "
        "online and have corosync-qdevice installed. SERVER is an address that root can reach over "
        "SSH, or a token from \"cfsgate cluster qdevice-token\". Use \"-\" to read it from "
        "standard input.",
    .examples = {"cfsgate cluster qdevice-setup 192.0.2.9", "cfsgate cluster qdevice-setup -"},
    .options = change_options(),
    .run = on_this_host<run_qdevice_setup>,
    .listed = {Section::Quorum, 4},
    .help_list = preflight_help,
});

const DeclaredCommand kClusterQdeviceRemoveCommand({
    .name = "cluster qdevice-remove",
    .summary = "Remove the QDevice",
    .description =
        "The cluster loses the vote of the QDevice. This also works if the QNetd server is "
        "permanently lost.",
    .examples = {"cfsgate cluster qdevice-remove"},
    .options = change_options(),
    .run = on_this_host<run_qdevice_remove>,
    .listed = {Section::Quorum, 6},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
