// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/catch_up.h"

#include <string>
#include <vector>

#include "clients/cluster/executor/member_survey.h"
#include "clients/cluster/executor/system_environment.h"
#include "clients/cluster/formats/lists.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/corosync_settings.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

/// The exit code with which corosync's unit does not start: etc/corosync.service.conf.in.
constexpr int kIsNoMember = 6;

}  // namespace

Result<int> run_catch_up(const Arguments& arguments, Environment& environment) {
    // The daemon may be stopped, hung or pmxcfs, so it is not inspected.
    ClusterState state;
    state.local = environment.local().installation();
    const std::string& name = state.local.name;
    const RingFiles own{state.local.file.value_or(""), state.local.key.value_or("")};
    if (!parse_corosync_conf(own.configuration) || is_example(own.configuration)) {
        Plan nothing;
        nothing.done = "this node is not in a cluster";
        return run_plan(arguments, environment, state, nothing);
    }
    const Survey survey = survey_members_at_boot(
        environment, other_members_in(own.configuration, name), state.local.key_path);
    Plan plan = plan_catch_up(name, own, survey);
    const std::vector<std::string> failures = survey_failures(survey);
    if (!survey.empty() && failures.size() == survey.size()) {
        plan.problems.push_back(
            {"",
             "cannot check for missed changes, because no member is reachable over SSH: " +
                 joined(failures, "; "),
             "this is normal if the other nodes are off. If they run, and this node does not get "
             "quorum: systemctl restart corosync; if SSH still fails: cfsgate cluster join HOST"});
    }
    const int code = run_plan(arguments, environment, state, plan);
    return is_removed(name, own, survey) ? kIsNoMember : code;
}

const DeclaredCommand kClusterCatchUpCommand({
    .name = "cluster catch-up",
    .summary = "Fetch a missed corosync.conf and authkey",
    .description =
        "corosync.service runs this before corosync starts. It queries the other members over SSH. "
        "Exits with 6 if this node has been removed from the cluster.",
    .options = change_options(),
    .run =
        [](const Arguments& arguments) {
            return run_in(*make_system_environment(arguments, HostKeySource::AtBoot), run_catch_up,
                          arguments);
        },
});

}  // namespace cfsgate::clients
