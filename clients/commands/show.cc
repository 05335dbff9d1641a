// SPDX-License-Identifier: Apache-2.0

#include "clients/commands/backup_source.h"
#include "clients/commands/command_table.h"
#include "clients/history/position.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

void print_directory(const std::vector<responses::ShownEntry>& entries) {
    std::vector<TableRow> rows;
    for (const responses::ShownEntry& entry : entries) {
        const bool is_directory = entry.kind == "directory";
        rows.push_back({std::to_string(entry.version.value_or(0)),
                        time_text(entry.mtime.value_or(0)),
                        is_directory ? "-" : std::to_string(entry.size),
                        entry.name.value_or("") + (is_directory ? "/" : "")});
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
    const requests::Show request{
        .path = wanted.path, .at = wanted.position, .change = arguments.json};
    const auto answer =
        has_from(arguments) ? show_in_backup(arguments, request) : ask_store(arguments, request);
    if (!answer.response || arguments.json)
        return report(arguments, with_path_hint(arguments, arguments.operands[0], answer));
    const responses::Shown shown = answer.decoded();
    if (shown.kind == "file") return print_content(shown.data.value_or(""), wanted.path);
    if (shown.entries) print_directory(*shown.entries);
    return kOk;
}

}  // namespace

const DeclaredCommand kShowCommand({
    .name = "show",
    .operands = "PATH@POSITION",
    .forms = {"PATH@POSITION", "--from FILE PATH"},
    .summary = "Print an earlier version of a file or directory",
    .description = std::string("With --state, it also reads a stopped store. ") + kPositionHelp,
    .examples = {"cfsgate show storage.cfg@17", "cfsgate show nodes@before-upgrade",
                 "cfsgate show --from /root/pve.backup storage.cfg"},
    .options = {kFromBackup, kBackupKey},
    .run = run_show,
    .listed = {Section::History, 3},
    .use = {Reach::History, InShadow::Reads},
    .use_with = {{kFromBackup, {Reach::None, InShadow::Allowed}}},
});

}  // namespace cfsgate::clients
