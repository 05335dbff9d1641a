// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {
namespace {

int run_rm(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return report(arguments, ask(arguments.control, requests::Rm{{path}}));
}

}  // namespace

const DeclaredCommand kRmCommand({
    .name = "rm",
    .operands = "PATH",
    .summary = "Delete a file or an empty directory",
    .description =
        "The content remains in history, where \"cfsgate restore\" can retrieve it. In a cluster, "
        "this requires quorum.",
    .examples = {"cfsgate rm storage.cfg.old"},
    .run = run_rm,
    .listed = {Section::Files, 6},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
