// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/edit.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "clients/cluster/formats/corosync_lint.h"
#include "clients/cluster/formats/reload_rules.h"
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
    plan.steps.push_back(change_configuration(state, *next));
    if (const auto wait = await_links(after, links)) plan.steps.push_back(*wait);
    return plan;
}

}  // namespace cfsgate::clients
