// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {
namespace {

int run_snapshot(const Arguments& arguments) {
    return report(arguments, ask(arguments.control, requests::Snapshot{}));
}

}  // namespace

const DeclaredCommand kSnapshotCommand({
    .name = "snapshot",
    .summary = "Write an automatic snapshot",
    .description =
        "The snapshot is subject to history retention. To keep one, use \"cfsgate snapshot "
        "create\".",
    .run = run_snapshot,
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
