// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/link_changes.h"

#include <functional>
#include <utility>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/formats/links.h"
#include "clients/cluster/formats/lists.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

constexpr Option kLinkPriority{.name = "priority",
                               .value = "NUMBER",
                               .help = "link priority, 0 to 255; the highest is preferred",
                               .initial = "0",
                               .min = 0,
                               .max = 255};

/// "NODE=ADDRESS" for each operand behind the first.
Result<NodeAddresses> read_addresses(const Arguments& arguments) {
    NodeAddresses addresses;
    for (std::size_t i = 1; i < arguments.operands.size(); ++i) {
        const std::string& word = arguments.operands[i];
        const std::size_t equals = word.find('=');
        if (equals == 0 || equals == std::string::npos) {
            return fail(Errno::Invalid, "invalid argument '" + word + "': expected NODE=ADDRESS");
        }
        const Link link = CFSGATE_TRY(read_link(std::string_view(word).substr(equals + 1)));
        addresses[word.substr(0, equals)] = link.address;
    }
    return addresses;
}

int change_link(
    const Arguments& arguments, Environment& environment,
    const std::function<Plan(const ClusterState&, unsigned, const NodeAddresses&)>& plan) {
    const auto number = parse_number<unsigned>(arguments.operands[0]);
    const auto addresses = read_addresses(arguments);
    if (!number)
        return refuse(arguments, "invalid link number '" + arguments.operands[0] +
                                     "': expected an integer from 0 to 7");
    if (!addresses) return refuse(arguments, addresses.error().detail);
    return run_change(arguments, environment, [&](ClusterState& state) {
        if (!addresses->empty()) inspect_hosts(environment, state.others_online(), state);
        Plan made = plan(state, *number, *addresses);
        append(made.problems, problems_of_addresses(state, *addresses));
        return made;
    });
}

}  // namespace

Result<int> run_link_add(const Arguments& arguments, Environment& environment) {
    const unsigned priority = arguments.number(kLinkPriority);
    return change_link(
        arguments, environment,
        [&](const ClusterState& state, unsigned number, const NodeAddresses& addresses) {
            return plan_link_add(state, number, addresses, priority);
        });
}

Result<int> run_link_remove(const Arguments& arguments, Environment& environment) {
    return change_link(arguments, environment,
                       [](const ClusterState& state, unsigned number, const NodeAddresses&) {
                           return plan_link_remove(state, number);
                       });
}

Result<int> run_link_address(const Arguments& arguments, Environment& environment) {
    return change_link(arguments, environment, plan_link_address);
}

Result<int> run_link_priority(const Arguments& arguments, Environment& environment) {
    const auto number = parse_number<unsigned>(arguments.operands[0]);
    const auto priority = parse_number<unsigned>(arguments.operands[1]);
    if (!number || !priority || *priority > 255) {
        return refuse(
            arguments,
            "invalid arguments: expected a link number from 0 to 7 and a priority from 0 to 255");
    }
    return run_change(arguments, environment, [&](const ClusterState& state) {
        return plan_link_priority(state, *number, *priority);
    });
}

const DeclaredCommand kClusterLinkAddCommand({
    .name = "cluster link-add",
    .operands = "NUMBER [NODE=ADDRESS...]",
    .summary = "Add a corosync link",
    .description =
        "Adds link NUMBER (0 to 7) to the running cluster. Give an address for every node, and "
        "configure it on an interface first. The previous configuration is restored if the nodes "
        "cannot reach each other afterwards.",
    .examples = {"cfsgate cluster link-add 1 n1=10.10.10.1 n2=10.10.10.2 n3=10.10.10.3"},
    .options = change_options({kLinkPriority}),
    .run = on_this_host<run_link_add>,
    .listed = {Section::Networks, 3},
    .help_list = preflight_help,
});

const DeclaredCommand kClusterLinkRemoveCommand({
    .name = "cluster link-remove",
    .operands = "NUMBER",
    .summary = "Remove a corosync link",
    .description =
        "Removes the link from the running cluster. Another link must remain. The previous "
        "configuration is restored if the nodes cannot reach each other afterwards.",
    .examples = {"cfsgate cluster link-remove 1"},
    .options = change_options(),
    .run = on_this_host<run_link_remove>,
    .listed = {Section::Networks, 6},
    .help_list = preflight_help,
});

const DeclaredCommand kClusterLinkPriorityCommand({
    .name = "cluster link-priority",
    .operands = "NUMBER PRIORITY",
    .summary = "Set the priority of a link",
    .description =
        "corosync uses the working link with the highest PRIORITY (0 to 255). The change applies "
        "to all members.",
    .examples = {"cfsgate cluster link-priority 1 10"},
    .options = change_options(),
    .run = on_this_host<run_link_priority>,
    .listed = {Section::Networks, 5},
    .help_list = preflight_help,
});

const DeclaredCommand kClusterLinkAddressCommand({
    .name = "cluster link-address",
    .operands = "NUMBER [NODE=ADDRESS...]",
    .summary = "Change node addresses on a link",
    .description =
        "Removes the link and adds it again while another link carries the traffic, creating a "
        "temporary one if necessary. Configure the new addresses on the interfaces first.",
    .examples = {"cfsgate cluster link-address 1 n2=10.10.10.22"},
    .options = change_options(),
    .run = on_this_host<run_link_address>,
    .listed = {Section::Networks, 4},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
