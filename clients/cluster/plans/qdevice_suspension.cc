// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/qdevice_suspension.h"

#include <optional>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/saved_qdevice.h"
#include "clients/cluster/model/effects.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {
namespace {

/// Empty if the QDevice can be restored.
std::string obstacle_to_qdevice(const ClusterState& state, const std::string& saved) {
    const std::vector<ListedNode> members = state.members();
    if (members.size() < 2 || (members.size() % 2 != 0 && !has_lms_qdevice(saved)))
        return "the node count is odd";
    for (const ListedNode& member : members) {
        const std::optional<NodeFacts>& facts = state.node(member.name).facts;
        if (member.votes != 1) return member.name + " does not have exactly one vote";
        if (!state.is_online(member.name)) return member.name + " is offline";
        if (facts && !facts->has_qdevice_package)
            return "corosync-qdevice is not installed on " + member.name;
    }
    return "";
}

}  // namespace

ClusterState suspend_qdevice(ClusterState state, const std::string& text,
                             const std::vector<std::string>& leaving, Plan& plan) {
    state.saved_qdevice = state.configuration;
    plan.steps.push_back(committed(SaveQDevice{state.configuration.value_or("")}));
    // The configuration comes first: until then, the QDevice's vote may be needed for quorum.
    plan.steps.push_back(committed(ChangeConfiguration{without_device(text).value_or(text)}));
    state = apply(std::move(state), plan.steps.back().action);
    for (const Target& other : state.others_online()) {
        if (!contains(leaving, other.name))
            plan.steps.push_back(committed({other, StopService{Service::QDevice}}));
    }
    plan.steps.push_back(committed(StopService{Service::QDevice}));
    return state;
}

ClusterState drop_offline_nodes(const ClusterState& state, const std::string& text, Plan& plan) {
    if (has_qdevice(text) && !has_lms_qdevice(text) && members_in(text).size() % 2 != 0) {
        return suspend_qdevice(state, text, {}, plan);
    }
    plan.steps.push_back(committed(ChangeConfiguration{text}));
    return apply(state, plan.steps.back().action);
}

void restore_qdevice(const ClusterState& state, Plan& plan) {
    const std::string current = state.configuration.value_or("");
    const std::string saved = state.saved_qdevice.value_or("");
    if (saved.empty() || cluster_name_of(saved) != cluster_name_of(current)) return;
    // After an interrupted command, the QDevice can be both saved and configured.
    const bool is_configured = has_qdevice(current);
    const auto text =
        is_configured ? Result<std::string>(current) : with_saved_device(current, saved);
    const std::string obstacle = text ? obstacle_to_qdevice(state, saved) : text.error().detail;
    if (!obstacle.empty()) {
        if (is_configured) return;
        plan.notes.push_back("the QDevice is suspended because " + obstacle +
                             "; the next change of the node list restores it if possible. To "
                             "discard it: cfsgate cluster qdevice-remove");
        return;
    }
    std::vector<Target> nodes;
    std::vector<Step> steps;
    for (const ListedNode& member : state.members()) {
        const NodeState& node = state.node(member.name);
        if (node.ssh == Health::Down) {
            // A node that is joining starts it itself.
            plan.notes.push_back("cannot start corosync-qdevice on " + member.name +
                                 " over SSH; check it with 'cfsgate cluster qdevice-status'");
            continue;
        }
        nodes.push_back(state.target(member.name));
        // A new node may have the certificate of an earlier cluster.
        steps.push_back({{nodes.back(), InstallSavedQDeviceCertificate{}}});
    }
    if (!is_configured) steps.push_back(configure_qdevice(state, *text, nodes));
    for (const Target& node : nodes) {
        steps.push_back({{node, RestartService{Service::QDevice}}});
    }
    steps.push_back({AwaitDevice{.is_restarted = true}});
    steps.push_back({RemoveTreeFile{saved_qdevice::kConfiguration}});
    for (Step& step : steps) step.is_optional = true;
    append(plan.steps, std::move(steps));
}

}  // namespace cfsgate::clients
