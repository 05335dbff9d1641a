// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {
namespace {

int run_mkdir(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return report(arguments, ask(arguments.control, requests::Mkdir{path}));
}

}  // namespace

const DeclaredCommand kMkdirCommand({
    .name = "mkdir",
    .operands = "PATH",
    .summary = "Create a directory",
    .description = "The parent directory must exist. In a cluster, this requires quorum.",
    .examples = {"cfsgate mkdir nodes/n1/qemu-server"},
    .run = run_mkdir,
    .listed = {Section::Files, 4},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
