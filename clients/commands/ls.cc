// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

void print_entry(const responses::ListedName& entry) {
    std::printf("%s %9llu %s %s%s\n", mode_text(entry.kind, entry.mode).c_str(),
                static_cast<unsigned long long>(entry.size), time_text(entry.mtime).c_str(),
                printable(entry.name).c_str(),
                entry.target ? printable(" -> " + *entry.target).c_str() : "");
}

int run_ls(const Arguments& arguments) {
    const std::string path =
        arguments.operands.empty() ? "" : tree_path(arguments, arguments.operands[0]);
    const auto answer = ask_store(arguments, requests::Ls{.path = path});
    if (!answer.response || arguments.json) return report(arguments, answer);
    for (const responses::ListedName& entry : answer.decoded().entries) print_entry(entry);
    return kOk;
}

}  // namespace

const DeclaredCommand kLsCommand({
    .name = "ls",
    .operands = "[PATH]",
    .summary = "List a directory",
    .description =
        "PATH is relative to /etc/pve. Reads the store directly if the daemon is not running, or "
        "if --state selects another store.",
    .examples = {"cfsgate ls nodes"},
    .run = run_ls,
    .listed = {Section::Files, 1},
    .use = {Reach::Store, InShadow::Reads},
});

}  // namespace cfsgate::clients
