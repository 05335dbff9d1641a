// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/guests_take.h"

#include "clients/cluster/plans/checks.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

Problem left_to_ha(const Guest& guest, const std::string& resource) {
    return {"", "guest " + guest.id + " is managed by HA and is not moved",
            "let HA recover it, or run 'ha-manager set " + resource +
                " --state ignored' and repeat this command"};
}

}  // namespace

Plan plan_guests_take(const ClusterState& state, const std::string& node, const std::string& to,
                      const std::vector<Guest>& guests, const std::string& storages,
                      const std::string& ha_resources) {
    Plan plan;
    plan.done = (to == state.local.name ? "this node" : to) + " has the guests of " + node;
    plan.problems = problems_of_change(state);
    if (node == state.local.name) {
        plan.problems.push_back(
            {"", "cannot recover guests from this node itself", "specify the failed node"});
    }
    if (to != state.local.name && !state.is_online(to)) {
        plan.problems.push_back({"", to + " is not an online member", "choose another node"});
    }
    if (!plan.problems.empty() || guests.empty()) return plan;
    if (state.is_online(node)) {
        plan.problems.push_back({"", node + " is online, and may be running its guests",
                                 "migrate them, or power " + node + " off"});
        return plan;
    }
    if (state.is_connected(node)) {
        plan.problems.push_back(
            {"", "corosync on " + node + " is still connected, so its guests may be running",
             "power it off, and wait a few seconds until its links are down"});
        return plan;
    }
    // A guest that runs twice destroys its disks.
    plan.problems.push_back(
        {"power",
         "cannot verify that " + node +
             " is powered off; a guest that runs on two nodes corrupts its disks",
         "power it off, or disconnect it from all networks and storage"});
    std::vector<Problem> managed;
    std::vector<Guest> unmanaged;
    for (const Guest& guest : guests) {
        // The HA manager fails in every round if a configuration is not on the node that it expects.
        if (const std::string resource = ha_resource_of(guest.id, ha_resources);
            !resource.empty()) {
            managed.push_back(left_to_ha(guest, resource));
            plan.notes.push_back(managed.back().text + "; " + managed.back().cure);
            continue;
        }
        unmanaged.push_back(guest);
        const std::string name = guest.folder + "/" + guest.id + ".conf";
        const auto local = local_storages_of(guest, storages);
        if (!local.empty()) {
            plan.notes.push_back(
                "guest " + guest.id + " is not moved: it has local disks on " + node + " (" +
                joined(local, ", ") +
                "); use a replicated copy where there is one, or restore it from a backup");
            continue;
        }
        const std::string from = "nodes/" + node + "/" + name;
        plan.steps.push_back({MoveTreeFile{from, "nodes/" + to + "/" + name}, {}, true});
    }
    if (!managed.empty()) plan.done += ", except those that HA manages";
    if (!plan.steps.empty()) return plan;
    plan.problems = managed;
    if (!unmanaged.empty()) {
        const std::string which = managed.empty() ? "all guests of " : "all other guests of ";
        plan.problems.push_back({"", which + node + " have local disks: " + ids_of(unmanaged),
                                 "restore them from backups"});
    }
    return plan;
}

}  // namespace cfsgate::clients
