// SPDX-License-Identifier: Apache-2.0
// The guests of a node that is dead, taken over by this one or another one.
#include <algorithm>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/guests.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

Problem left_to_ha(const Guest& guest, const std::string& resource) {
    return {"", "guest " + guest.id + " is managed by HA and is not moved",
            "let HA recover it, or run 'ha-manager set " + resource +
                " --state ignored' and repeat this command"};
}

}  // namespace

Plan plan_guests_take(const Host& host, const std::string& node, const std::string& to,
                      const std::vector<Guest>& guests, const std::string& storages,
                      const std::string& ha_resources) {
    Plan plan;
    plan.done = (to == host.name ? "this node" : to) + " has the guests of " + node;
    plan.problems = problems_of_change(host);
    if (node == host.name) {
        plan.problems.push_back({"", "these are the guests of this node", "name another node"});
    }
    if (to != host.name && !is_online(host, to)) {
        plan.problems.push_back({"", to + " is no member that is there", "choose another node"});
    }
    if (!plan.problems.empty() || guests.empty()) return plan;
    if (is_online(host, node)) {
        plan.problems.push_back({"", node + " is there, and may run its guests",
                                 "migrate them, or switch " + node + " off"});
        return plan;
    }
    if (std::find(host.reached.begin(), host.reached.end(), node) != host.reached.end()) {
        plan.problems.push_back({"",
                                 "corosync on " + node + " answers: it runs, and so may its guests",
                                 "switch it off; its links tell of that within some seconds"});
        return plan;
    }
    // A guest that runs twice destroys its disks.
    plan.problems.push_back({"power",
                             "from here nobody can see whether " + node +
                                 " is switched off; if it runs, its guests run too",
                             "switch it off or pull its cables, and be sure of it"});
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
            plan.notes.push_back("guest " + guest.id + " stays: it has disks on " + node + " (" +
                                 joined(local, ", ") +
                                 "); use a replicated copy where there is one, or restore it from "
                                 "a backup");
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
        plan.problems.push_back({"", which + node + " have disks there: " + ids_of(unmanaged),
                                 "restore them from backups"});
    }
    return plan;
}

namespace {

constexpr Option kTo{.name = "to", .value = "NODE", .help = "target node (default: this node)"};
constexpr Option kGuest{
    .name = "guest", .value = "VMID", .help = "move only this guest", .repeats = true};

/// Those that were asked for. Errors: NotFound.
Status keep_wanted(const std::vector<std::string>& ids, std::vector<Guest>& guests) {
    if (ids.empty()) return {};
    for (const std::string& id : ids) {
        const bool is_there = std::any_of(guests.begin(), guests.end(),
                                          [&](const Guest& guest) { return guest.id == id; });
        if (!is_there) return fail(Errno::NotFound, "there is no guest " + id + " on that node");
    }
    std::erase_if(guests, [&](const Guest& guest) {
        return std::find(ids.begin(), ids.end(), guest.id) == ids.end();
    });
    return {};
}

int run_guests_take(const Arguments& arguments) {
    const std::string& node = arguments.operands[0];
    const TreeFiles tree(arguments.control);
    auto guests = look_at_guests(tree, node);
    if (!guests) return refuse(arguments, guests.error().detail, kFailed);
    const Status wanted = keep_wanted(arguments.texts(kGuest), *guests);
    if (!wanted) return refuse(arguments, wanted.error().detail, kFailed);
    const auto storages = tree.read("storage.cfg");
    if (!storages) return refuse(arguments, storages.error().detail, kFailed);
    return run_change(arguments, [&](const Host& host) {
        const std::string to = arguments.has(kTo) ? arguments.text(kTo) : host.name;
        const auto resources = tree.read("ha/resources.cfg");
        if (resources) return plan_guests_take(host, node, to, *guests, *storages, *resources);
        Plan none;
        none.problems = {
            {"", "cannot read ha/resources.cfg: " + resources.error().detail, "cfsgate status"}};
        return none;
    });
}

}  // namespace

const Command kGuestsTakeCommand{
    .name = "guests recover",
    .alias = "guests take",
    .operands = "NODE",
    .summary = "Move the guests of a failed node to another node",
    .description =
        "First verify that NODE is powered off: a guest that runs on two nodes corrupts its disks. "
        "Moves only configuration files, and does not start the guests. Guests with local disks "
        "and HA-managed guests are not moved.",
    .examples = {"cfsgate guests recover n3 --allow unfenced-node --dry-run",
                 "cfsgate guests recover n3 --allow unfenced-node --guest 100 --to n2"},
    .options = change_options({kTo, kGuest}),
    .run = run_guests_take,
};

}  // namespace cfsgate::clients
