// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {
namespace {

int run_mv(const Arguments& arguments) {
    const std::string from = tree_path(arguments, arguments.operands[0]);
    const std::string to = tree_path(arguments, arguments.operands[1]);
    // In priv/, `mv ./new token` would otherwise move a secret to the root, which others can read.
    const std::string hint = relative_path_hint(arguments, arguments.operands[1]);
    if (starts_with_dots(arguments.operands[0]) && !hint.empty()) {
        return report({kUsage, "ambiguous target '" + arguments.operands[1] + "': for a path in " +
                                   "the root, begin it with " + arguments.mount + hint});
    }
    return report(arguments, ask(arguments.control, requests::Mv{{from}, to}));
}

}  // namespace

const DeclaredCommand kMvCommand({
    .name = "mv",
    .operands = "FROM TO",
    .summary = "Rename a file or directory",
    .description = "Replaces an existing file at TO. In a cluster, this requires quorum.",
    .examples = {"cfsgate mv storage.cfg.new storage.cfg"},
    .run = run_mv,
    .listed = {Section::Files, 5},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
