// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/read_input.h"
#include "store/base/base64.h"

namespace cfsgate::clients {
namespace {

int run_put(const Arguments& arguments) {
    const auto content = read_input("-");
    if (!content) return report({kFailed, content.error().detail});
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return report(arguments,
                  ask(arguments.control, requests::Put{{path}, encode_base64(*content)}));
}

}  // namespace

const DeclaredCommand kPutCommand({
    .name = "put",
    .operands = "PATH",
    .summary = "Write standard input to a file",
    .description =
        "Creates the file or replaces its content atomically. The limit is 1 MiB. In a cluster, "
        "this requires quorum.",
    .examples = {"cfsgate put datacenter.cfg </root/datacenter.cfg"},
    .run = run_put,
    .listed = {Section::Files, 3},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
