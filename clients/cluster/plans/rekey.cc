// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rekey.h"

#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"
#include "clients/host/corosync_settings.h"

namespace cfsgate::clients {
namespace {

CorosyncSettings settings_of(const ClusterState& state) {
    return corosync_settings(
        parse_corosync_conf(state.configuration.value_or("")).value_or(ConfSection()));
}

}  // namespace

std::vector<Problem> problems_of_rekey(const ClusterState& state,
                                       const std::vector<std::string>& without) {
    std::vector<Problem> problems;
    const CorosyncSettings settings = settings_of(state);
    if (settings.key_in_text) {
        problems.push_back({"", "cannot rotate an authkey that is stored in corosync.conf",
                            "replace it with 'cfsgate cluster edit'"});
    }
    for (const ListedNode& member : state.members()) {
        if (state.is_online(member.name) || contains(without, member.name)) continue;
        problems.push_back({"absent",
                            member.name + " is offline, and cannot rejoin with the old authkey",
                            "start it first, or run 'cfsgate cluster join " + state.local.name +
                                "' on it afterwards"});
    }
    return problems;
}

std::vector<Step> steps_to_new_keys(const ClusterState& state,
                                    const std::vector<std::string>& without,
                                    const std::string& key) {
    const std::string path = settings_of(state).key_file;
    std::vector<Target> others = state.others_online();
    std::erase_if(others, [&](const Target& other) { return contains(without, other.name); });
    std::vector<Target> all = others;
    all.emplace_back();
    // If this node has lost its key file, a rollback has nothing to restore.
    const std::string previous = state.local.key.value_or("");
    std::vector<Step> steps;
    // corosync never accepts both keys, so every node needs the file before the reload.
    for (const Target& node : all) {
        steps.push_back({{node, InstallKey{path, key, previous}}});
        if (!previous.empty()) steps.back().undo.emplace_back(node, RestoreKey{path, previous});
    }
    steps.push_back(committed(ReloadCorosync{}));
    for (const Target& node : all) steps.push_back(committed({node, DiscardPreviousKey{path}}));
    if (!others.empty()) steps.push_back(committed(AwaitRing{std::move(others)}));
    steps.push_back(committed(RotateTicketKey{}));
    return steps;
}

Plan plan_rekey(const ClusterState& state, const std::string& key) {
    Plan plan;
    plan.done = "the cluster has a new authkey and a new ticket signing key";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    plan.problems = problems_of_rekey(state, {});
    plan.steps = steps_to_new_keys(state, {}, key);
    plan.warnings = {kWarningOfNewKeys};
    plan.notes = {"all users of the Proxmox VE web interface must log in again"};
    return plan;
}

Plan plan_keygen(const std::string& path, bool is_taken) {
    if (is_taken) return refusal(path + " exists already", "specify another file");
    Plan plan;
    plan.done = path + " contains a new key";
    plan.steps.push_back({MakeKey{path}, {RemoveFile{path}}});
    return plan;
}

}  // namespace cfsgate::clients
