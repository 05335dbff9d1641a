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
#include "store/base/display.h"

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

/// A section's settings, without comments, layout and order.
std::string settings_text(const ConfSection& section) {
    std::set<std::string> parts;
    for (const ConfValue& one : section.values) parts.insert(one.key + ":" + one.value);
    for (const ConfSection& inner : section.sections) parts.insert(settings_text(inner));
    return section.name + "{\n" + joined({parts.begin(), parts.end()}, "\n") + "\n}";
}

std::string qdevice_settings(const std::string& text) {
    const auto parsed = parse_corosync_conf(text);
    return parsed ? settings_text(parsed->section("quorum").section("device")) : "";
}

/// A file with a lower version may lack changes that were made after it was copied.
void check_outdated(const std::string& current, const std::string& text, Plan& plan) {
    const std::uint64_t stored = config_version_of(current).value_or(0);
    const auto before = parse_corosync_conf(current);
    const auto after = parse_corosync_conf(text);
    if (config_version_of(text).value_or(stored) >= stored || !before || !after) return;
    plan.warnings.push_back("the file is older than the cluster's config_version " +
                            std::to_string(stored) + ", and reverts any later change");
    for (const std::string name : {"nodelist", "quorum"}) {
        if (settings_text(before->section(name)) == settings_text(after->section(name))) continue;
        plan.problems.push_back({"outdated", "the outdated file changes the section " + name,
                                 "repeat your change on the current corosync.conf, unless you "
                                 "intend the whole difference, as after a rollback"});
    }
}

/// The online members for which the QDevice votes. If votequorum did not answer, this node stands for all.
std::vector<Target> qdevice_voters(const ClusterState& state) {
    std::vector<Target> nodes = state.others_online();
    nodes.emplace_back();  // last, so that it keeps its vote while a failed peer times out
    std::erase_if(nodes, [&](const Target& node) {
        return !state.node(state.name_of(node)).has_qdevice_vote.value_or(state.qdevice_votes);
    });
    return nodes;
}

/// corosync accepts texts with which corosync-qdevice exits, at the reload or at its next start, so
/// only its vote shows that the text works. Surrounds the steps of `change` with that check.
std::vector<Step> with_qdevice_check(const ClusterState& state, const std::string& next,
                                     std::vector<Step> change) {
    const std::vector<Target> voters = qdevice_voters(state);
    if (voters.empty() || !has_qdevice(next)) return change;
    const StartService start{Service::QDevice};
    const StopService stop{Service::QDevice};
    std::vector<NodeOperation> revival{start};
    std::vector<Step> steps;
    if (qdevice_settings(*state.configuration) != qdevice_settings(next)) {
        // It runs already, so this only fails, before any change, where a rollback could not start it.
        for (const Target& node : voters) steps.push_back({{node, start}});
        // All stop before any starts: no two nodes may use different servers or algorithms, and
        // corosync-qnetd 3.0.3 can die if one node disconnects while another is connecting.
        for (const Target& node : voters) change.push_back({{node, stop}});
        for (const Target& node : voters) change.push_back({{node, start}});
        revival = {stop, start};
    }
    change.front().undo.emplace_back(AwaitDevice{voters, revival});
    append(steps, std::move(change));
    steps.push_back({AwaitDevice{voters}});
    return steps;
}

/// An edit that was killed after it had stopped the service has left these members without the vote.
std::vector<Step> steps_to_revive_qdevice(const ClusterState& state) {
    std::vector<Target> nodes = state.others_online();
    nodes.emplace_back();
    std::vector<Step> steps;
    for (const Target& node : nodes) {
        if (has_qdevice(*state.configuration) &&
            !state.node(state.name_of(node)).has_qdevice_vote.value_or(true))
            steps.push_back(committed({node, StartService{Service::QDevice}}));
    }
    if (!steps.empty()) steps.push_back(committed(AwaitDevice{nodes}));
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
        append(plan.steps, steps_to_revive_qdevice(state));
        return plan;
    }
    for (const std::string& reason : impossible_changes(*state.configuration, text)) {
        plan.problems.push_back({"", reason, "correct the file"});
    }
    for (const Misreading& misreading : new_misreadings(*state.configuration, text)) {
        plan.problems.push_back(to_edit_problem(misreading));
    }
    plan.warnings = reload_warnings(*state.configuration, text);
    check_outdated(*state.configuration, text, plan);
    for (const Misreading& misreading : find_misreadings(text)) {
        plan.warnings.push_back(located_text(misreading));
    }
    if (!next) {
        if (!plan.problems.empty()) return plan;  // the syntax error is already reported
        plan.problems.push_back({"", next.error().detail, "correct the file"});
        return plan;
    }

    // with_qdevice_check() restarts it only on its voters, and corosync drops a removed one at once.
    if (has_qdevice(*next) && qdevice_settings(*state.configuration) != qdevice_settings(*next) &&
        qdevice_voters(state).size() <= state.others_online().size())
        plan.warnings.emplace_back("restart corosync-qdevice on the nodes that lack its vote now");
    ClusterState after = state;
    after.configuration = *next;
    const std::set<unsigned> links = links_in(after.members());
    std::set<unsigned> kept = links_in(state.members());
    std::erase_if(kept, [&](unsigned link) { return !links.contains(link); });
    // If corosync has not loaded the current file, its links may not exist.
    const auto wait_before = await_links(state, kept);
    if (wait_before && state.config_applied) plan.steps.push_back(*wait_before);
    std::vector<Step> change{change_configuration(state, *next)};
    if (const auto wait = await_links(after, links)) change.push_back(*wait);
    append(plan.steps, with_qdevice_check(state, *next, std::move(change)));
    return plan;
}

}  // namespace cfsgate::clients
