// SPDX-License-Identifier: Apache-2.0

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "store/base/base64.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

/// Daemons of earlier releases truncate virtual files at the size limit of stored files.
bool is_truncated(const Arguments& arguments, const std::string& path, const std::string& data) {
    const auto content = decode_base64(data);
    if (!content || content->size() != limits::kFileBytesMax) return false;
    const auto entries = ask(arguments.control, requests::Ls{.path = path}).decoded().entries;
    return !entries.empty() && entries.front().size > content->size();
}

int run_cat(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    const auto answer = ask_store(arguments, requests::Get{path});
    if (!answer.response && answer.error.name == "NotFound" &&
        !split_position(arguments.operands[0]).position.empty()) {
        return find_command("show")->run(arguments);  // no file has that name
    }
    const std::string data = answer.decoded().data;
    if (is_truncated(arguments, path, data)) {
        return report({kFailed, "cannot read " + path +
                                    ": the running daemon truncates it at 1 MiB; read it from " +
                                    arguments.mount + " or upgrade the daemon"});
    }
    if (!answer.response || arguments.json) return report(arguments, answer);
    return print_content(data, path);
}

}  // namespace

const DeclaredCommand kCatCommand({
    .name = "cat",
    .operands = "PATH[@POSITION]",
    .summary = "Print a file",
    .description =
        "PATH is relative to /etc/pve. Reads the store directly if the daemon is not running, or "
        "if --state selects another store. With a position, it is the same as cfsgate show.",
    .examples = {"cfsgate cat storage.cfg"},
    .run = run_cat,
    .listed = {Section::Files, 2},
    .use = {Reach::Store, InShadow::Reads},
});
const DeclaredCommand kGetCommand({
    .name = "get",
    .operands = "PATH",
    .summary = "Print a file (same as cat)",
    .run = run_cat,
    .use = {Reach::Store, InShadow::Reads},
});

}  // namespace cfsgate::clients
