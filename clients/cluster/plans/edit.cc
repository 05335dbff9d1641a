// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/edit.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "clients/cluster/formats/corosync_lint.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {
namespace {

/// An empty name means that the check cannot be overridden.
Problem to_edit_problem(const Misreading& misreading) {
    const char* name = "";
    switch (misreading.kind) {
        case Misreading::Kind::Value: break;
        case Misreading::Kind::Unknown: name = "unknown-setting"; break;
        case Misreading::Kind::Proxmox: name = "proxmox-syntax"; break;
    }
    return {name, located_text(misreading), misreading.remedy};
}

/// A section's settings, without comments and layout.
std::string settings_text(const ConfSection& section) {
    std::string text = section.name + "{\n";
    for (const ConfValue& one : section.values) text += one.key + ":" + one.value + "\n";
    for (const ConfSection& inner : section.sections) text += settings_text(inner);
    return text + "}\n";
}

std::string qdevice_settings(const std::string& text) {
    const auto parsed = parse_corosync_conf(text);
    return parsed ? settings_text(parsed->section("quorum").section("device")) : "";
}

/// corosync accepts texts with which corosync-qdevice exits, at the reload or at its next start, so
/// only its vote shows that the text works.
std::vector<Step> steps_to_confirm_qdevice(const ClusterState& state, const std::string& next,
                                           Step& change) {
    const bool has_changed = qdevice_settings(*state.configuration) != qdevice_settings(next);
    std::vector<Target> nodes = state.others_online();
    nodes.emplace(nodes.begin());
    std::vector<Step> steps;
    for (const Target& node : nodes) {
        const Action restart{node, RestartService{Service::QDevice}};
        if (has_changed) steps.push_back({restart});
        change.undo.push_back(has_changed ? restart : Action{node, StartService{Service::QDevice}});
    }
    change.undo.emplace_back(AwaitDevice{true});
    steps.push_back({AwaitDevice{true}});
    return steps;
}

}  // namespace

Plan plan_edit(const ClusterState& state, const std::string& text) {
    Plan plan;
    plan.done = "all members have loaded this corosync.conf";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    // After an edit was undone, the local files are newer, and only a higher version replaces them.
    const std::uint64_t stored = config_version_of(*state.configuration).value_or(0);
    const std::uint64_t version =
        std::max(stored, config_version_of(state.local.file.value_or("")).value_or(0));
    const auto next = with_config_version(text, version + 1);
    // After an interrupted run, the cluster already has this text with another version.
    if (version == stored && next &&
        *next == with_config_version(*state.configuration, version + 1).value_or("")) {
        plan.steps = steps_to_finish_change(state);
        return plan;
    }
    for (const std::string& reason : impossible_changes(*state.configuration, text)) {
        plan.problems.push_back({"", reason, "correct the file"});
    }
    for (const Misreading& misreading : new_misreadings(*state.configuration, text)) {
        plan.problems.push_back(to_edit_problem(misreading));
    }
    const auto listed = members_in(text);
    for (const ListedNode& member : state.members()) {
        if (config_version_of(text).value_or(stored) >= stored || !state.is_online(member.name) ||
            std::ranges::count(listed, member.id, &ListedNode::id) > 0)
            continue;
        plan.problems.push_back({"", "the file is outdated, and would expel " + member.name,
                                 "repeat your change on the current corosync.conf"});
    }
    plan.warnings = reload_warnings(*state.configuration, text);
    for (const Misreading& misreading : find_misreadings(text)) {
        plan.warnings.push_back(located_text(misreading));
    }
    if (!next) {
        if (!plan.problems.empty()) return plan;  // the syntax error is already reported
        plan.problems.push_back({"", next.error().detail, "correct the file"});
        return plan;
    }

    ClusterState after = state;
    after.configuration = *next;
    const std::set<unsigned> links = links_in(after.members());
    std::set<unsigned> kept = links_in(state.members());
    std::erase_if(kept, [&](unsigned link) { return !links.contains(link); });
    // If corosync has not loaded the current file, its links may not exist.
    const auto wait_before = await_links(state, kept);
    if (wait_before && state.config_applied) plan.steps.push_back(*wait_before);
    Step change = change_configuration(state, *next);
    const auto confirmation = state.qdevice_votes && has_qdevice(*next)
                                  ? steps_to_confirm_qdevice(state, *next, change)
                                  : std::vector<Step>();
    plan.steps.push_back(std::move(change));
    if (const auto wait = await_links(after, links)) plan.steps.push_back(*wait);
    append(plan.steps, confirmation);
    return plan;
}

}  // namespace cfsgate::clients
