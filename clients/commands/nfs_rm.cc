// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/nfs/commands.h"

namespace cfsgate::clients {
namespace {

int run_nfs_rm(const Arguments& arguments) {
    int code = kOk;
    const auto nfs = open_nfs(arguments, code);
    return nfs ? to_exit_code(nfs->remove(nfs_path(arguments))) : code;
}

}  // namespace

const DeclaredCommand kNfsRmCommand({
    .name = "nfs rm",
    .operands = "PATH",
    .summary = "Delete a file or an empty directory over NFS",
    .description = "The content remains in the server's history.",
    .examples = {"cfsgate nfs rm storage.cfg.old"},
    .options = with_nfs_options({}),
    .run = run_nfs_rm,
    .common = Common::NfsServer,
    .listed = {Section::Exports, 9},
    .use = {Reach::Export, InShadow::Allowed},
});

}  // namespace cfsgate::clients
