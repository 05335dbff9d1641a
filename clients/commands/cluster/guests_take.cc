// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/guests_take.h"

#include <algorithm>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/reference_checks.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr Option kTo{.name = "to", .value = "NODE", .help = "target node (default: this node)"};
constexpr Option kGuest{
    .name = "guest", .value = "VMID", .help = "move only this guest", .repeats = true};

/// Keeps only the guests in `ids`, unless that is empty. Errors: NotFound.
Status keep_wanted(const std::vector<std::string>& ids, std::vector<Guest>& guests) {
    if (ids.empty()) return {};
    for (const std::string& id : ids) {
        if (std::ranges::count(guests, id, &Guest::id) == 0)
            return fail(Errno::NotFound, "guest " + id + " does not exist on that node");
    }
    std::erase_if(guests, [&](const Guest& guest) { return !contains(ids, guest.id); });
    return {};
}

}  // namespace

Result<int> run_guests_take(const Arguments& arguments, Environment& environment) {
    const std::string& node = arguments.operands[0];
    if (!is_name(node)) return refuse(arguments, node + " is not a valid node name");
    const TreeFiles tree = environment.local().tree();
    auto guests = CFSGATE_TRY(look_at_guests(tree, node));
    CFSGATE_TRY(keep_wanted(arguments.texts(kGuest), guests));
    const auto known = CFSGATE_TRY(directory_names_in(tree, "nodes"));
    return run_change(arguments, environment, [&](const ClusterState& state) {
        if (!contains(known, node) && find_member(state.members(), node) == nullptr) {
            return refusal("unknown node '" + node + "'", "specify one of: " + joined(known));
        }
        const std::string to = arguments.has(kTo) ? arguments.text(kTo) : state.local.name;
        const auto files = read_referring_files(tree, to);
        if (!files) return failure_to_read(state, files.error());
        return plan_guests_take(state, node, to, guests, *files, allowed_problems(arguments));
    });
}

const DeclaredCommand kGuestsTakeCommand({
    .name = "guests recover",
    .alias = "guests take",
    .operands = "NODE",
    .summary = "Move the guests of a failed node to another node",
    .description =
        "First verify that NODE is powered off: a guest that runs on two nodes corrupts its disks. "
        "Moves only configuration files, and does not start the guests. HA-managed guests are not "
        "moved, nor are guests that need a disk, path or device that the target node lacks, unless "
        "you add --allow guest-VMID. A "
        "replica on the target node replaces a local disk.",
    .examples = {"cfsgate guests recover n3 --allow unfenced-node --dry-run",
                 "cfsgate guests recover n3 --allow unfenced-node --guest 100 --to n2"},
    .options = change_options({kTo, kGuest}),
    .run = on_this_host<run_guests_take>,
    .listed = {Section::Guests, 1},
    .use = {Reach::Daemon, InShadow::Refused},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
