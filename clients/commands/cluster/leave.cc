// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/leave.h"

#include <algorithm>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/plans/steps.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

/// The member that was named, or the first other online one.
std::string other_member(const Arguments& arguments, const ClusterState& state) {
    if (!arguments.operands.empty()) return arguments.operands[0];
    for (const ListedNode& member : state.members()) {
        const bool is_there = state.is_online(member.name);
        if (is_there && member.name != state.local.name) return address_of(member);
    }
    // corosync may be off here already.
    for (const ListedNode& member : state.members()) {
        if (member.name != state.local.name) return address_of(member);
    }
    return "";
}

/// The standalone store has no node list, so a repeated `leave` needs this file to find the member
/// that still has to rotate the cluster keys.
void remember_contact(const std::string& path, const std::string& host, Plan& plan) {
    const auto separates = [](const Step& step) { return step.action.is<SeparateStore>(); };
    if (const auto at = std::ranges::find_if(plan.steps, separates); at != plan.steps.end())
        plan.steps.insert(at, Step{WriteHostFile{path, host}, {RemoveFile{path}}});
    const auto forgets = [](const Step& step) { return step.action.is<ForgetStore>(); };
    if (std::ranges::any_of(plan.steps, forgets)) plan.steps.push_back(committed(RemoveFile{path}));
}

int refuse_unknown_storages(const Arguments& arguments, const Error& error) {
    return refuse(arguments,
                  "cannot check for shared storages: cannot read storage.cfg: " + error.detail +
                      "; nothing was changed; see 'cfsgate status'",
                  kFailed);
}

}  // namespace

Result<int> run_cluster_leave(const Arguments& arguments, Environment& environment) {
    const auto alone = CFSGATE_TRY(environment.lock_host());
    const ClusterState state = inspect_cluster(environment);
    JoinContact peer;
    peer.host = other_member(arguments, state);
    const std::string contact_file = arguments.state + "/cluster-leave-contact";
    if (peer.host.empty() && state.local.is_leaving)
        peer.host = environment.local().read_file(contact_file).value_or("");
    const auto endpoint = CFSGATE_TRY(environment.connect(SshAddress{peer.host}));
    if (peer.host.empty()) {
        peer.error = "the node list has no other member";
    } else if (auto info = endpoint->info()) {
        peer.info = std::move(*info);
    } else {
        peer.error = info.error().detail;
    }
    const auto storages = environment.local().tree().read("storage.cfg");
    if (!storages && state.has_daemon())
        return refuse_unknown_storages(arguments, storages.error());
    Plan plan = plan_leave(state, peer, storages.value_or(""));
    remember_contact(contact_file, peer.host, plan);
    return run_host_change(arguments, environment, state, std::move(plan), endpoint.get());
}

Result<int> run_cluster_clean(const Arguments& arguments, Environment& environment) {
    const auto alone = CFSGATE_TRY(environment.lock_host());
    const ClusterState state = inspect_cluster(environment);
    const auto storages = environment.local().tree().read("storage.cfg");
    if (!storages && state.has_daemon())
        return refuse_unknown_storages(arguments, storages.error());
    return run_host_change(arguments, environment, state, plan_clean(state, storages.value_or("")));
}

const DeclaredCommand kClusterLeaveCommand({
    .name = "cluster leave",
    .operands = "[HOST]",
    .summary = "Leave the cluster and run standalone",
    .description =
        "Run this on the departing node. It keeps its own guests and gives up the cluster's keys "
        "and history; the remaining members rotate their keys. HOST is the member to contact over "
        "SSH; by default one is selected automatically.",
    .examples = {"cfsgate cluster leave --dry-run", "cfsgate cluster leave"},
    .options = restart_options(),
    .run = on_this_host<run_cluster_leave>,
    .listed = {Section::Membership, 6},
    .help_list = preflight_help,
});

const DeclaredCommand kClusterCleanCommand({
    .name = "cluster clean",
    .summary = "Make a removed node standalone",
    .description =
        "Deletes the cluster configuration and keys from this node without contacting the cluster. "
        "Use it after \"delnode\" or \"remove\", on the last node of a cluster, or after a failed "
        "join.",
    .examples = {"cfsgate cluster clean --allow unreachable-cluster"},
    .options = restart_options(),
    .run = on_this_host<run_cluster_clean>,
    .listed = {Section::Membership, 9},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
