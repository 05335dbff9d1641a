// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/commands.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {
namespace {

int run_mkdir(const Arguments& arguments) {
    int code = kOk;
    const std::string path = tree_path(arguments, arguments.operands[0]);
    ask_and_report(arguments, requests::Mkdir{path}, code);
    return code;
}

}  // namespace

const Command kMkdirCommand{
    .name = "mkdir",
    .operands = "PATH",
    .summary = "Create a directory",
    .description = "The parent directory must exist. In a cluster, this requires quorum.",
    .examples = {"cfsgate mkdir nodes/n1/qemu-server"},
    .run = run_mkdir,
};

}  // namespace cfsgate::clients
