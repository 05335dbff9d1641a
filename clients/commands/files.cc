// SPDX-License-Identifier: Apache-2.0
// The commands that read and change single files, bypassing the mount.
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/status_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "clients/terminal/read_input.h"
#include "store/base/base64.h"
#include "store/model/limits.h"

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

/// Daemons of earlier releases truncate virtual files at the size limit of stored files.
bool is_truncated(const Arguments& arguments, const std::string& path, const std::string& data) {
    const auto content = decode_base64(data);
    if (!content || content->size() != limits::kFileBytesMax) return false;
    const auto entries = ask(arguments.control, requests::Ls{.path = path}).decoded().entries;
    return !entries.empty() && entries.front().size > content->size();
}

/// A put would wait for the cluster, and then replace a newer file with an edit of the outdated one.
void await_cluster(const std::string& control) {
    const auto status = ask_status(control).status;
    if (!status || !status->cluster || !status->cluster->awaits_sync) return;
    if (ask(control, requests::Sync{}).response) return;
    report({kOk,
            "warning: this node is not in sync, so the file may be outdated; see cfsgate status"});
}

Result<int> run_cat(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    await_cluster(arguments.control);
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

Result<int> run_put(const Arguments& arguments) {
    const auto content = CFSGATE_TRY(read_input("-"));
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return report(arguments, ask(arguments.control, requests::Put{{path}, encode_base64(content)}));
}

int run_mkdir(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return report(arguments, ask(arguments.control, requests::Mkdir{path}));
}

int run_mv(const Arguments& arguments) {
    const std::string from = tree_path(arguments, arguments.operands[0]);
    const std::string to = tree_path(arguments, arguments.operands[1]);
    if (const auto error = ambiguous_target(arguments, arguments.mount)) return report(*error);
    return report(arguments, ask(arguments.control, requests::Mv{{from}, to}));
}

int run_rm(const Arguments& arguments) {
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return report(arguments, ask(arguments.control, requests::Rm{{path}}));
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
