// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/create.h"

#include <string>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"
#include "clients/host/corosync_settings.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

/// Whether an earlier, possibly interrupted, run of the same command wrote this configuration.

bool is_wanted(const std::string& configuration, const NewCluster& wanted) {
    const auto parsed = parse_corosync_conf(configuration);
    if (!parsed || parsed->section("totem").value("cluster_name") != wanted.name) return false;
    const auto members = members_of(*parsed);
    return members.size() == 1 && members[0].name == wanted.node;
}

}  // namespace

Plan plan_create(const ClusterState& state, const NewCluster& wanted) {
    Plan plan;
    plan.done = "this node is a member of the new cluster " + wanted.name;
    plan.exceptions.loses_quorum = true;  // a second run restarts corosync on the only node
    if (state.configuration ? !is_wanted(*state.configuration, wanted) : state.member) {
        plan.problems.push_back(
            {"",
             "this node is already a member of the cluster " +
                 cluster_name_of(state.configuration.value_or("")).value_or("(unnamed)"),
             "see 'cfsgate cluster status'"});
        return plan;
    }
    if (state.configuration && state.member && state.in_sync) return plan;
    if (!state.has_daemon()) {
        plan.problems.push_back({"", "the daemon does not respond", way_to_start(state)});
    }
    append(plan.problems, problems_of_host(state, wanted.links));
    const std::string text = state.configuration.value_or(make_configuration(wanted));
    if (state.local.file && *state.local.file != text && !is_example(*state.local.file)) {
        plan.problems.push_back({"leftovers",
                                 std::string(default_paths::kCorosyncConf) +
                                     " belongs to the cluster " +
                                     cluster_name_of(*state.local.file).value_or("(unnamed)"),
                                 "move it away, or overwrite it with --allow leftovers"});
    }
    if (!state.local.has_key) {
        plan.steps.push_back({MakeKey{kRingKey}, {RemoveFile{kRingKey}}});
    }
    if (state.local.file != text) {
        plan.steps.push_back({WriteHostFile{default_paths::kCorosyncConf, text},
                              {restore_own_configuration(state)}});
    }
    // Start corosync first, so that an invalid configuration fails before /etc/pve changes.
    plan.steps.push_back({RestartService{Service::Corosync},
                          {StopService{Service::Corosync}},
                          state.configuration.has_value()});
    if (!state.configuration)
        plan.steps.push_back({StoreConfiguration{text}, {DropConfiguration{}}});
    // Only a daemon in local mode deletes corosync.conf, so there is no way back from here.
    if (!state.member) plan.steps.push_back(committed(RestartService{Service::Daemon}));
    plan.steps.push_back({AwaitMember{}});
    plan.steps.push_back(make_certificates());
    return plan;
}

}  // namespace cfsgate::clients
