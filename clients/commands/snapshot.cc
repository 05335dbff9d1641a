// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/commands.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {
namespace {

int run_snapshot(const Arguments& arguments) {
    return report(arguments, ask(arguments.control, requests::Snapshot{}));
}

}  // namespace

const Command kSnapshotCommand{
    .name = "snapshot",
    .summary = "Write an automatic snapshot",
    .description =
        "The snapshot is subject to history retention. To keep one, use \"cfsgate snapshot "
        "create\".",
    .run = run_snapshot,
};

}  // namespace cfsgate::clients
