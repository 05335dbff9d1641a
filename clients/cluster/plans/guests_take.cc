// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/guests_take.h"

#include <optional>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"
#include "clients/terminal/output.h"
#include "store/pve/guest_recovery.h"
#include "store/pve/ha_config.h"

namespace cfsgate::clients {
namespace {

std::vector<Problem> problems_of_recovery(const ClusterState& state, const std::string& node,
                                          const std::string& to) {
    std::vector<Problem> problems = problems_of_change(state);
    if (state.has_daemon() && !state.member && !state.configuration) {
        problems.at(0).cure = "if " + node + " is its former name: cfsgate cluster rename-node " +
                              node + " " + state.local.name;
    }
    if (node == state.local.name) {
        problems.push_back(
            {"", "cannot recover guests from this node itself", "specify the failed node"});
    }
    if (to != state.local.name && !state.is_online(to)) {
        problems.push_back({"", to + " is not an online member", "choose another node"});
    }
    return problems;
}

Problem problem_of_fencing(const ClusterState& state, const std::string& node) {
    if (state.is_online(node)) {
        return {"", node + " is online, and may be running its guests",
                "migrate them, or power " + node + " off"};
    }
    if (state.is_connected(node)) {
        return {"", "corosync on " + node + " is still connected, so its guests may be running",
                "power it off, and wait a few seconds until its links are down"};
    }
    if (!state.misnamed.empty() && find_member(state.members(), node) == nullptr) {
        return {"",
                "corosync.conf lists " + state.misnamed.front() + " under a wrong name, so " +
                    node + " may be that running host",
                "correct the name first; see 'cfsgate status'"};
    }
    return {"power",
            "cannot verify that " + node +
                " is powered off; a guest that runs on two nodes corrupts its disks",
            "power it off, or disconnect it from all networks and storage"};
}

/// Adds the step that moves the guest, or returns why it is not moved.
std::optional<Problem> recover_guest(const Guest& guest, const MoveTreeFile& move,
                                     const std::string& to, const pve::Files& files,
                                     const std::vector<std::string>& allowed, Plan& plan) {
    const std::string subject = "guest " + guest.id;
    const std::string resource =
        pve::ha_resource_of(guest.id, pve::text_of(files, pve::kHaResourcesFile));
    // The HA manager fails in every round if a configuration is not on the node that it expects.
    if (!resource.empty()) {
        return Problem{"", subject + " is managed by HA and is not moved",
                       "let HA recover it, or run 'ha-manager set " + resource +
                           " --state ignored' and repeat this command"};
    }
    pve::RecoveryCheck check = pve::check_recovery(guest, to, files);
    const std::string override_name = "guest-" + guest.id;
    if (contains(allowed, override_name))
        append(check.warnings, std::exchange(check.obstacles, {}));
    if (check.obstacles.empty()) {
        plan.steps.push_back(committed(move));
        if (!check.warnings.empty()) {
            plan.warnings.push_back(subject + ": " + joined(check.warnings, "; "));
        }
        return {};
    }
    std::string cure = "restore it from a backup, or move it with --allow " + override_name +
                       " and correct its configuration";
    if (!check.other_replicas.empty()) {
        cure =
            "use --to for a node with its replica (" + joined(check.other_replicas) + "), " + cure;
    }
    return Problem{"", subject + " is not moved: " + joined(check.obstacles), cure};
}

}  // namespace

Plan plan_guests_take(const ClusterState& state, const std::string& node, const std::string& to,
                      const std::vector<Guest>& guests, const pve::Files& files,
                      const std::vector<std::string>& allowed) {
    Plan plan;
    plan.done = (to == state.local.name ? "this node" : to) + " has the guests of " + node;
    plan.problems = problems_of_recovery(state, node, to);
    if (!plan.problems.empty() || guests.empty()) return plan;
    plan.problems = {problem_of_fencing(state, node)};
    if (plan.problems[0].name.empty()) return plan;
    std::vector<Problem> reasons;
    std::vector<Guest> left;
    for (const Guest& guest : guests) {
        auto reason = recover_guest(guest, {guest.path_on(node), guest.path_on(to)}, to, files,
                                    allowed, plan);
        if (!reason) continue;
        plan.notes.push_back(reason->text + "; " + reason->cure);
        reasons.push_back(std::move(*reason));
        left.push_back(guest);
    }
    if (!left.empty()) plan.done += ", except " + ids_of(left);
    if (plan.steps.empty()) plan.problems = std::move(reasons);
    return plan;
}

}  // namespace cfsgate::clients
