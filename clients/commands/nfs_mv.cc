// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/nfs/commands.h"

namespace cfsgate::clients {
namespace {

int run_nfs_mv(const Arguments& arguments) {
    int code = kOk;
    const auto nfs = open_nfs(arguments, code);
    if (!nfs) return code;
    return to_exit_code(nfs->rename(nfs_path(arguments, 0), nfs_path(arguments, 1)));
}

}  // namespace

const DeclaredCommand kNfsMvCommand({
    .name = "nfs mv",
    .operands = "FROM TO",
    .summary = "Rename a file or directory over NFS",
    .description = "Replaces an existing file at TO.",
    .examples = {"cfsgate nfs mv storage.cfg.new storage.cfg"},
    .options = with_nfs_options({}),
    .run = run_nfs_mv,
    .common = Common::NfsServer,
    .listed = {Section::Exports, 8},
    .use = {Reach::Export, InShadow::Allowed},
});

}  // namespace cfsgate::clients
