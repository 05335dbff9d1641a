// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/history/review.h"
#include "clients/instance/tree_path.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

constexpr Option kUndoGuest{.name = "guest",
                            .value = "VMID",
                            .help = "undo the last edit of this guest, on any node",
                            .max = UINT32_MAX};
constexpr Option kUndoEdit{.name = "edit",
                           .value = "VERSION",
                           .help = "undo the edit that cfsgate history lists with this version"};

int run_undo(const Arguments& arguments) {
    requests::Restore request{.undo = true};
    if (!arguments.operands.empty()) request.path = tree_path(arguments, arguments.operands[0]);
    if (arguments.has(kUndoGuest)) request.guest = arguments.number(kUndoGuest);
    if (arguments.has(kUndoEdit)) {
        request.edit_version = parse_number(arguments.text(kUndoEdit));
        if (!request.edit_version)
            return report({kUsage, "invalid value '" + arguments.text(kUndoEdit) +
                                       "' for --edit: expected a version"});
    }
    if (arguments.operands.size() + (request.guest ? 1 : 0) + (request.edit_version ? 1 : 0) != 1)
        return report(
            {kUsage, "undo: specify one of PATH, --guest and --edit; see cfsgate undo --help"});
    return run_restore_request(arguments, request, request.path ? arguments.operands[0] : "/");
}

}  // namespace

const DeclaredCommand kUndoCommand({
    .name = "undo",
    .operands = "[PATH]",
    .forms = {"PATH", "--guest VMID", "--edit VERSION"},
    .summary = "Reverse an edit",
    .description =
        "Reverses the last edit that cfsgate history shows for PATH or a guest, with all files "
        "that "
        "it changed. It refuses if one of them has changed since, or if files alone cannot reverse "
        "the operation, as with a migration. The undo is itself an edit, so a second undo reverses "
        "it.",
    .examples = {"cfsgate undo storage.cfg", "cfsgate undo --guest 100 --dry-run",
                 "cfsgate undo --edit 17"},
    .options = {kUndoGuest, kUndoEdit, kAllowChange, kForceChange, kPreviewedPlan, kWithoutAsking,
                kDryRun},
    .run = run_undo,
    .listed = {Section::History, 4},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
