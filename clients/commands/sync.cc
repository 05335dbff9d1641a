// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {
namespace {

/// The path is looked up afterwards: another node may just have made it.
int run_sync(const Arguments& arguments) {
    const int code = report(arguments, ask(arguments.control, requests::Sync{}));
    if (code != kOk || arguments.operands.empty()) return code;
    const std::string path = tree_path(arguments, arguments.operands[0]);
    const Answer found = ask(arguments.control, requests::Ls{path});
    return found.response ? kOk : report(found.error);
}

}  // namespace

const DeclaredCommand kSyncCommand({
    .name = "sync",
    .operands = "[PATH]",
    .summary = "Wait until this node has caught up with the cluster",
    .description =
        "Returns once this node has applied every change that completed earlier on any node. If "
        "PATH is given and does not exist at that point, exits with 1.",
    .examples = {"cfsgate sync nodes/n2/qemu-server/100.conf"},
    .run = run_sync,
    .listed = {Section::Status, 6},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
