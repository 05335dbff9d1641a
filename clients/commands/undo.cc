// SPDX-License-Identifier: Apache-2.0
#include "clients/commands.h"
#include "clients/history/restore_flow.h"
#include "clients/tree_path.h"

namespace cfsgate::clients {
namespace {

int run_undo(const Arguments& arguments) {
    const std::string& operand = arguments.operands[0];
    return run_restore_request(arguments, {.path = tree_path(arguments, operand), .undo = true},
                               operand);
}

}  // namespace

const Command kUndoCommand{
    .name = "undo",
    .operands = "PATH",
    .summary = "Revert the last edit or deletion of a file",
    .description =
        "Restores PATH as it was before its last edit, which cfsgate diff PATH shows. A deleted "
        "directory comes back with its contents. The undo is itself an edit, so a second undo "
        "reverts it; use restore to go back further.",
    .examples = {"cfsgate undo storage.cfg", "cfsgate undo qemu-server/100.conf --dry-run"},
    .options = {kForceRestore, kRestoreWithoutAsking, kDryRun},
    .run = run_undo,
};

}  // namespace cfsgate::clients
