// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/repair_configuration.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/run.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

constexpr std::size_t kPastConfigurationsMax = 20;

/// The offline members of `text` whose corosync is stopped, or that are unreachable.
std::vector<SilentMember> silent_members(Environment& environment, const std::string& text,
                                         ClusterState& state) {
    std::vector<ListedNode> offline = members_in(text);
    std::erase_if(offline, [&](const ListedNode& member) {
        return member.name == state.local.name || state.is_online(member.name);
    });
    std::vector<Target> targets;
    targets.reserve(offline.size());
    for (const ListedNode& member : offline)
        targets.push_back({Target::Kind::Ssh, member.name, {{0, address_of(member)}}});
    inspect_hosts(environment, targets, state);
    std::vector<SilentMember> silent;
    for (const ListedNode& member : offline) {
        const NodeState& node = state.node(member.name);
        if (node.facts && node.facts->corosync == Health::Up) continue;
        silent.push_back({member.name, address_of(member), node.ssh_error});
    }
    return silent;
}

/// Asks corosync, which alone knows the valid values, and adds its objections to the faults.
std::vector<SavedConfiguration>::iterator first_accepted(LocalNode& local,
                                                         std::vector<SavedConfiguration>& saved) {
    for (auto one = saved.begin(); one != saved.end(); ++one) {
        if (!one->faults.empty()) continue;
        const auto test = local.test_configuration(one->text);
        if (test && test->rejection.empty()) return one;
        one->faults.push_back(test ? "corosync rejects it: " + test->rejection
                                   : "corosync cannot test it: " + test.error().detail);
    }
    return saved.end();
}

}  // namespace

Result<int> run_doctor_fix(const Arguments& arguments, Environment& environment) {
    LocalNode& local = environment.local();
    ClusterState state = inspect_cluster(environment);
    std::vector<SavedConfiguration> saved{
        {default_paths::kCorosyncConf, state.local.file.value_or(""), {}}};
    if (state.configuration) saved.push_back({"/etc/pve/corosync.conf", *state.configuration, {}});
    const bool is_unloaded =
        state.configuration && state.local.file == state.configuration && !state.config_applied;
    if (!state.in_sync || is_unloaded) {
        for (PastConfiguration& past : local.past_configurations(kPastConfigurationsMax)) {
            saved.push_back({"/etc/pve/corosync.conf@" + past.position, std::move(past.text), {}});
        }
    }
    const Resolver resolver = [&](const std::string& name) { return local.resolve_name(name); };
    for (SavedConfiguration& one : saved) {
        one.faults =
            faults_at_start(state.local.name, state.own_facts().interfaces, one.text, resolver);
    }
    std::vector<SilentMember> silent;
    if (!state.in_sync) {
        refuse_other_members(saved);
        const auto good = first_accepted(local, saved);
        if (good != saved.end()) {
            // Both current files may be unparsable, or list other addresses than this version.
            environment.reload_host_keys(good->text);
            silent = silent_members(environment, good->text, state);
        }
    } else if (is_unloaded) {
        first_accepted(local, saved);
    }
    return run_plan(arguments, environment, state, plan_repair(state, saved, silent));
}

}  // namespace cfsgate::clients
