// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/remove.h"

#include <algorithm>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/effects.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/qdevice.h"
#include "clients/cluster/plans/qdevice_suspension.h"
#include "clients/cluster/plans/reference_checks.h"
#include "clients/cluster/plans/rekey.h"
#include "clients/cluster/plans/steps.h"
#include "clients/terminal/output.h"
#include "store/pve/ha_config.h"

namespace cfsgate::clients {
namespace {

/// A snapshot's name has at most 64 characters.
constexpr std::size_t kNodesInSnapshotMax = 37;

std::vector<Problem> problems_of_removal(const ClusterState& state,
                                         const std::vector<std::string>& nodes) {
    std::vector<Problem> problems = problems_of_change(state);
    for (const std::string& node : nodes) {
        if (node == state.local.name) {
            problems.push_back(
                {"", "a node cannot remove itself", "run this command on another member"});
        }
        if (state.is_online(node)) {
            problems.push_back({"", node + " is still online",
                                "power it off permanently, or run 'cfsgate cluster leave' on it"});
        }
    }
    return problems;
}

std::vector<Problem> problems_of_guests(const std::string& node, const Traces& traces) {
    std::vector<Problem> problems;
    const auto guests = traces.guests.find(node);
    if (guests != traces.guests.end() && !guests->second.empty()) {
        problems.push_back({"guests",
                            "the configurations of these guests of " + node +
                                " would be deleted: " + ids_of(guests->second),
                            "move them first: cfsgate guests recover " + node});
    }
    const auto services =
        pve::ha_services_on(node, pve::text_of(traces.files, pve::kHaManagerFile));
    if (!services) {
        problems.push_back({"ha", services.error().detail, "check 'ha-manager status'"});
    } else if (!services->empty()) {
        problems.push_back(
            {"ha", "the HA manager still has services on " + node + ": " + joined(*services),
             "wait until HA has recovered them, or run 'ha-manager remove SERVICE'"});
    }
    return problems;
}

/// Adds the problems and warnings to the plan, and returns the steps.
std::vector<Step> steps_to_forget(const std::vector<std::string>& nodes, const Traces& traces,
                                  Plan& plan) {
    pve::Files files = traces.files;
    // Keys are revoked by value, because cloned hosts share them.
    files.erase(pve::kAuthorizedKeysFile);
    const pve::NodeRemoval removal =
        pve::plan_node_removal({nodes.begin(), nodes.end()}, files, traces.guests);
    std::vector<Step> steps;
    steps.reserve(removal.obsolete_files.size() + removal.edits.size());
    for (const std::string& path : removal.obsolete_files) {
        steps.push_back(committed(RemoveTreeFile{path}));
    }
    for (const pve::FileEdit& edit : removal.edits) {
        steps.push_back(committed(EditReferences{edit.path, edit.edit}));
    }
    for (const std::string& error : removal.errors) {
        plan.problems.push_back(problem_of_unclear_file(error));
    }
    append(plan.problems, problems_of_sdn_lock(files, steps));
    if (!removal.deleted.empty()) {
        plan.warnings.push_back("these entries are deleted: " + joined(removal.deleted, "; "));
    }
    if (!removal.remaining.empty()) {
        plan.warnings.push_back(
            "these references are still in use or cannot be edited, and are left for you to "
            "remove: " +
            joined(removal.remaining, "; "));
    }
    if (!removal.remaining.empty() || !removal.errors.empty()) {
        plan.done += ", but some references remain";
    }
    return steps;
}

std::vector<std::string> notes_on_removal(const std::vector<std::string>& nodes,
                                          const std::string& snapshot) {
    const std::string names = joined(nodes);
    return {"if " + names +
                " is ever powered on again, keep it off this network until you have run on it: " +
                kWayToClean,
            names + " also had the key of the cluster CA; to replace it: cfsgate cluster rotate-ca",
            "change the storage passwords that were stored on " + names,
            "the snapshot " + snapshot + " has everything that was removed"};
}

/// The reload ends forced quorum, so a dead QDevice counts against the remaining nodes again. It
/// cannot be removed earlier, while the lost nodes are listed. If it would cost quorum, it is
/// removed together with them.
/// Returns the state after the added steps.
ClusterState change_members(const ClusterState& state, const std::string& text, Plan& plan) {
    const auto is_quorate_with = [&](const std::string& next) {
        return apply(state, ChangeConfiguration{next}).quorate;
    };
    const std::string bare = without_device(text).value_or(text);
    const bool ends_device =
        !state.qdevice_votes && !is_quorate_with(text) && is_quorate_with(bare);
    if (!ends_device)
        return text == state.configuration ? state : drop_offline_nodes(state, text, plan);
    plan.steps.push_back(committed(ChangeConfiguration{bare}));
    append(plan.steps, steps_to_end_device(state));
    plan.notes.emplace_back(
        "the QDevice was not voting and has been removed too; to add one: cfsgate cluster "
        "qdevice-setup SERVER");
    ClusterState after = apply(state, ChangeConfiguration{bare});
    after.saved_qdevice.reset();
    return after;
}

}  // namespace

Plan plan_remove(const ClusterState& state, const std::vector<std::string>& nodes,
                 const Traces& traces, const std::optional<std::string>& new_key) {
    Plan plan;
    plan.done = "the cluster no longer contains " + joined(nodes);
    plan.problems = problems_of_removal(state, nodes);
    if (!plan.problems.empty()) return plan;
    for (const std::string& node : nodes) append(plan.problems, problems_of_guests(node, traces));
    std::vector<std::string> listed;
    for (const ListedNode& member : state.members()) {
        if (contains(nodes, member.name)) listed.push_back(member.name);
    }
    const auto text = without_members(*state.configuration, listed);
    if (!text) {
        plan.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
        return plan;
    }
    std::vector<Step> forget = steps_to_forget(nodes, traces, plan);
    if (listed.empty() && forget.empty() && traces.directories.empty()) return plan;
    const std::string snapshot =
        timestamped(state, "removal-of-" + joined(nodes, "-").substr(0, kNodesInSnapshotMax) + "-");
    plan.notes = notes_on_removal(nodes, snapshot);
    plan.steps.push_back({KeepSnapshot{snapshot}, {}, true});
    const ClusterState after =
        !listed.empty() || new_key ? change_members(state, *text, plan) : state;
    append(plan.steps, std::move(forget));
    if (new_key) {
        append(plan.problems, problems_of_rekey(state, nodes));
        plan.warnings.emplace_back(kWarningOfNewKeys);
        plan.without_ssh =
            "remove the node with --keep-keys, and run 'cfsgate cluster rekey' later";
        append(plan.steps, steps_to_new_keys(state, nodes, *new_key));
    }
    // Last, because they show a later call that this one was interrupted.
    for (const std::string& node : traces.directories) {
        const bool has_guests = traces.guests.contains(node) && !traces.guests.at(node).empty();
        plan.steps.push_back(
            committed(RemoveTreeDirectory{"nodes/" + node, has_guests ? "" : node}));
    }
    restore_qdevice(after, plan);
    return plan;
}

}  // namespace cfsgate::clients
