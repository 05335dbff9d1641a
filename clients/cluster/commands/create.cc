// SPDX-License-Identifier: Apache-2.0
// A cluster of this one node.
#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

/// A cluster that is there already must be the one that is wanted, with this node alone in it: then an
/// earlier call has made it, and perhaps not to its end.
bool is_wanted(const std::string& configuration, const NewCluster& wanted) {
    const auto parsed = parse_corosync_conf(configuration);
    if (!parsed || parsed->section("totem").value("cluster_name") != wanted.name) return false;
    const auto members = members_of(*parsed);
    return members.size() == 1 && members[0].name == wanted.node;
}

}  // namespace

Plan plan_create(const Host& host, const NewCluster& wanted) {
    Plan plan;
    plan.done = "this node is the cluster " + wanted.name;
    if (host.tree ? !is_wanted(*host.tree, wanted) : host.member) {
        plan.problems.push_back(
            {"",
             "this node is in a cluster already: " +
                 cluster_name_of(host.tree.value_or("")).value_or("without a name"),
             "cfsgate cluster status"});
        return plan;
    }
    if (host.tree && host.member && host.in_step) return plan;
    if (!host.daemon) {
        plan.problems.push_back({"", "the daemon does not answer", way_to_start(host)});
    }
    append(plan.problems, problems_of_host(host, wanted.links));
    const std::string text = host.tree.value_or(make_configuration(wanted));
    if (host.file && *host.file != text && !is_example(*host.file)) {
        plan.problems.push_back({"leftovers",
                                 std::string(default_paths::kCorosyncConf) +
                                     " is that of another cluster: " +
                                     cluster_name_of(*host.file).value_or("without a name"),
                                 "move it away, or overwrite it with --allow leftovers"});
    }
    if (!host.has_key) {
        plan.steps.push_back({MakeKey{kRingKey}});
    }
    if (host.file != text) {
        Action undo = RemoveFile{default_paths::kCorosyncConf};
        if (host.file) undo = WriteHostFile{default_paths::kCorosyncConf, *host.file};
        plan.steps.push_back({WriteHostFile{default_paths::kCorosyncConf, text}, {undo}});
    }
    // corosync first: what is wrong with its configuration shows while the tree is as it was.
    plan.steps.push_back({Run{{"systemctl", "restart", "corosync"}}});
    if (!host.tree) plan.steps.push_back({StoreConfiguration{text}, {DropConfiguration{}}});
    if (!host.member) plan.steps.push_back({Run{{"systemctl", "restart", host.unit}}});
    plan.steps.push_back({AwaitMember{}});
    plan.steps.push_back(make_certificates());
    return plan;
}

namespace {

constexpr Option kTokenCoefficient{
    .name = "token-coefficient",
    .value = "MS",
    .help = "milliseconds that each node beyond the second adds to the corosync token timeout",
    .initial = "125",
    .min = 0,
    .max = 1'000'000};

int run_cluster_create(const Arguments& arguments) {
    Machine machine(arguments);
    NewCluster wanted;
    wanted.name = arguments.operands[0];
    if (!is_name(wanted.name, 15)) {
        return refuse(arguments, "a cluster's name has 1 to 15 letters, digits and inner hyphens");
    }
    const auto alone = lock_membership();
    if (!alone) return refuse(arguments, alone.error().detail, kFailed);
    const Host host = machine.look();
    wanted.node = host.name;
    wanted.id = arguments.has(kNodeId) ? arguments.number(kNodeId) : 1;
    wanted.votes = arguments.number(kVotes);
    wanted.token_coefficient = arguments.number(kTokenCoefficient);
    const auto links = links_of(arguments);
    if (!links) return refuse(arguments, links.error().detail);
    wanted.links = *links;
    if (wanted.links.empty() && !host.addresses.empty()) wanted.links[0] = {host.addresses[0]};
    const Plan plan = with_agents_at_rest(host, plan_create(host, wanted), arguments.has(kRestHa));
    return run_plan(arguments, plan, machine);
}

}  // namespace

const Command kClusterCreateCommand{
    .name = "cluster create",
    .operands = "NAME",
    .summary = "Create a cluster with this node as its member",
    .description =
        "Generates corosync.conf, the authkey and certificates, starts corosync and restarts the "
        "daemon. The contents of /etc/pve are kept. NAME has 1 to 15 letters, digits and inner "
        "hyphens, and cannot be changed later.",
    .examples = {"cfsgate cluster create lab",
                 "cfsgate cluster create lab --link0 192.0.2.1 --link1 10.10.10.1"},
    .options = member_options({kTokenCoefficient, kRestHa}),
    .run = run_cluster_create,
};

}  // namespace cfsgate::clients
