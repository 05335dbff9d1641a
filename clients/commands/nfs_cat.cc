// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/nfs/commands.h"
#include "clients/terminal/progress.h"

namespace cfsgate::clients {
namespace {

int run_nfs_cat(const Arguments& arguments) {
    int code = kOk;
    const auto nfs = open_nfs(arguments, code);
    if (!nfs) return code;
    const std::string path = nfs_path(arguments);
    Result<std::string> content;
    {
        Progress progress(path, 0);
        content = nfs->read_file(path, progress);
    }
    if (!content) return report_nfs(content.error());
    std::fwrite(content->data(), 1, content->size(), stdout);
    return finish_output();
}

}  // namespace

const DeclaredCommand kNfsCatCommand({
    .name = "nfs cat",
    .operands = "PATH",
    .summary = "Print a file over NFS",
    .description = "PATH is relative to the root of the export.",
    .examples = {"cfsgate nfs cat --server 192.0.2.1 storage.cfg"},
    .options = with_nfs_options({}),
    .run = run_nfs_cat,
    .common = Common::NfsServer,
    .listed = {Section::Exports, 5},
    .use = {Reach::Export, InShadow::Allowed},
});

}  // namespace cfsgate::clients
