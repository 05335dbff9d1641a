// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/steps.h"

#include <utility>

#include "clients/cluster/model/effects.h"
#include "clients/cluster/model/quorum.h"
#include "store/base/default_paths.h"
#include "store/files/layout.h"

namespace cfsgate::clients {

Step committed(Action action) { return {std::move(action), {}, true}; }

Step change_configuration(const ClusterState& state, const std::string& text) {
    // The reload ends forced quorum, so the previous configuration would have none.
    if (has_forced_quorum(state)) return committed(ChangeConfiguration{text});
    return {ChangeConfiguration{text},
            {RestoreConfiguration{state.configuration.value_or(""), state.others_online(),
                                  state.qdevice_votes}}};
}

Step configure_qdevice(const ClusterState& state, const std::string& text,
                       const std::vector<Target>& nodes) {
    Step step = change_configuration(state, text);
    for (const Target& node : nodes) step.undo.emplace_back(node, StopService{Service::QDevice});
    return step;
}

std::vector<Step> steps_to_finish_change(const ClusterState& state) {
    if (state.config_applied || !state.configuration) return {};
    return {committed(ChangeConfiguration{*state.configuration})};
}

std::optional<Step> await_links(const ClusterState& state, std::set<unsigned> links) {
    std::vector<Target> others = state.others_online();
    if (others.empty() || links.empty()) return {};
    return Step{AwaitLinks{std::move(others), std::move(links)}};
}

Step make_certificates() { return committed(UpdateCertificates{}); }

Action restore_own_configuration(const ClusterState& state) {
    if (!state.local.file) return RemoveFile{default_paths::kCorosyncConf};
    return WriteHostFile{default_paths::kCorosyncConf, *state.local.file};
}

std::string timestamped(const ClusterState& state, const std::string& prefix) {
    return prefix + store::folder_time(state.now);
}

Plan with_ha_stopped(const ClusterState& state, Plan plan) {
    std::set<std::string> nodes;
    ClusterState next = state;
    for (const Step& step : plan.steps) {
        for (const std::string& name : nodes_at_risk(next, step.action)) {
            // The services are stopped before the plan renames this node.
            nodes.insert(name == next.local.name ? state.local.name : name);
        }
        next = apply(std::move(next), step.action);
    }
    std::erase_if(nodes, [&](const std::string& name) { return !state.node(name).ha; });
    std::vector<Step> stops;
    for (const Service service : {Service::HaLrm, Service::HaCrm}) {
        for (const std::string& name : nodes)
            stops.push_back({{state.target(name), StopService{service}}});
    }
    plan.steps.insert(plan.steps.begin(), stops.begin(), stops.end());
    for (const Service service : {Service::HaCrm, Service::HaLrm}) {
        for (const std::string& name : nodes)
            plan.afterwards.emplace_back(state.target(name), StartService{service});
    }
    return plan;
}

void note_offline_members(const ClusterState& state, Plan& plan) {
    const std::string* const text = final_configuration(plan);
    if (text == nullptr) return;
    const std::vector<ListedNode> staying = members_in(*text);
    for (const ListedNode& member : state.members()) {
        if (state.is_online(member.name) || find_member(staying, member.name) == nullptr) continue;
        plan.notes.push_back(member.name +
                             " is offline, and fetches the change when it starts; only if it does "
                             "not rejoin, run 'cfsgate cluster join " +
                             state.local.name + "' on it");
    }
}

}  // namespace cfsgate::clients
