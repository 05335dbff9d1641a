// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/backup_source.h"
#include "clients/commands/commands.h"
#include "clients/history/position.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/table.h"
#include "store/base/base64.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

int print_file(const json& entry, const std::string& path) {
    const auto content = decode_base64(text_field(entry, {"data"}));
    if (!content) return report({kFailed, path + ": invalid response from the daemon"});
    const std::size_t written = std::fwrite(content->data(), 1, content->size(), stdout);
    if (written != content->size() || std::fflush(stdout) != 0) {
        return report({kFailed, "cannot write to standard output"});
    }
    return kOk;
}

void print_directory(const json& directory) {
    std::vector<TableRow> rows;
    for (const json& entry : list_field(directory, {"entries"})) {
        const bool is_directory = text_field(entry, {"kind"}) == "directory";
        rows.push_back(
            {text_field(entry, {"version"}),
             time_text(static_cast<std::time_t>(number_field(entry, {"mtime"}).value_or(0))),
             is_directory ? "-" : text_field(entry, {"size"}),
             text_field(entry, {"name"}) + (is_directory ? "/" : "")});
    }
    print_lines(table_lines(rows));
}

int run_show(const Arguments& arguments) {
    const auto resolved = has_from(arguments) ? path_in_backup(arguments)
                                              : resolve_path_at(arguments, arguments.operands[0]);
    if (!resolved) return report({kUsage, resolved.error().detail});
    const PathAt& wanted = *resolved;
    if (wanted.position.empty()) {
        return report({kUsage,
                       "show: missing position: specify PATH@VERSION, PATH@TIME or PATH@SNAPSHOT; "
                       "see cfsgate history"});
    }
    int code = kOk;
    const requests::Show request{
        .path = wanted.path, .at = wanted.position, .change = arguments.json};
    const Answer answer =
        has_from(arguments) ? show_in_backup(arguments, request) : ask_store(arguments, request);
    const auto response =
        report(arguments, with_path_hint(arguments, arguments.operands[0], answer), code);
    if (!response || arguments.json) return code;
    if (text_field(*response, {"kind"}) == "file") return print_file(*response, wanted.path);
    print_directory(*response);
    return kOk;
}

}  // namespace

const Command kShowCommand{
    .name = "show",
    .operands = "PATH@POSITION",
    .forms = {"PATH@POSITION", "--from FILE PATH"},
    .summary = "Print an earlier version of a file or directory",
    .description = std::string("With --state, it also reads a stopped store. ") + kPositionHelp,
    .examples = {"cfsgate show storage.cfg@17", "cfsgate show nodes@before-upgrade",
                 "cfsgate show --from /root/pve.backup storage.cfg"},
    .options = {kFromBackup, kBackupKey},
    .run = run_show,
};

}  // namespace cfsgate::clients
