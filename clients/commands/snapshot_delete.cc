// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {
namespace {

int run_snapshot_delete(const Arguments& arguments) {
    return report(arguments,
                  ask(arguments.control, requests::SnapshotDelete{arguments.operands[0]}));
}

}  // namespace

const DeclaredCommand kSnapshotDeleteCommand({
    .name = "snapshot delete",
    .operands = "NAME",
    .summary = "Delete a named snapshot",
    .description =
        "Deletes the snapshot from this node. The current files are not affected. Deleting a "
        "snapshot fork-ID permanently discards the changes that await cfsgate merge.",
    .examples = {"cfsgate snapshot delete before-upgrade"},
    .run = run_snapshot_delete,
    .listed = {Section::History, 13},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
