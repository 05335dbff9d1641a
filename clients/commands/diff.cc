// SPDX-License-Identifier: Apache-2.0

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string_view>

#include "clients/commands/backup_source.h"
#include "clients/commands/command_table.h"
#include "clients/history/edit_text.h"
#include "clients/history/position.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/output.h"
#include "gateway/queries/queries.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

constexpr Option kNames{.name = "names",
                        .help = "list the entries that differ, without their contents"};

constexpr Option kDiffExitCode{
    .name = "exit-code",
    .help =
        "exit with 1 if there are differences; hide what git-export hides, and "
        "omit the files that services rewrite by themselves"};

/// HA status and the daily rotation of the ticket key are no drift, unless `path` names them.
void drop_routine_changes(const std::string& path, nlohmann::json& response) {
    if (is_routine_path(path)) return;
    const responses::Differences found = responses::decode<responses::Differences>(response);
    nlohmann::json kept = nlohmann::json::array();
    for (std::size_t i = 0; i < found.changes.size(); ++i) {
        if (!is_routine_path(found.changes[i].path))
            kept.push_back(std::move(response["changes"][i]));
    }
    response["changes"] = std::move(kept);
}

void print_patch(const std::string& patch) {
    const std::string text =
        ::isatty(STDOUT_FILENO) != 0 ? patch_for_terminal(patch, false) : patch;
    std::fwrite(text.data(), 1, text.size(), stdout);
}

/// Shows what `undo` would revert.
int show_last_edit(const Arguments& arguments, const std::string& path) {
    const requests::History request{.path = path, .patch = true, .last = true};
    const auto answer = ask_store(arguments, request);
    if (!answer.response || arguments.json)
        return report(arguments, with_path_hint(arguments, arguments.operands[0], answer));
    const std::vector<responses::EditedFile> files = answer.decoded().edits;
    for (const responses::EditedFile& edit : files) {
        if (side_kind(edit.after) == "directory") {
            return report(
                {kUsage, "diff: missing position: '" + path +
                             "' is a directory; specify PATH@POSITION, or see cfsgate history -p"});
        }
        const std::string patch = edit_patch(edit);
        print_patch(patch.empty() ? table_lines({edit_row(edit)}).front() + "\n" : patch);
    }
    if (std::fflush(stdout) != 0) return report({kFailed, "cannot write to standard output"});
    // Standard output remains a patch.
    if (!files.empty() && files.front().other_paths)
        std::fprintf(stderr, "cfsgate: %s; undo reverses the whole edit\n",
                     other_files_text(files.front()).c_str());
    return kOk;
}

Result<int> run_diff(const Arguments& arguments) {
    const auto first = has_from(arguments) ? path_in_backup(arguments)
                                           : resolve_path_at(arguments, arguments.operands[0]);
    const bool has_second = arguments.operands.size() > 1;
    const auto second = has_second ? resolve_path_at(arguments, arguments.operands[1]) : PathAt();
    if (!first || !second) return report({kUsage, (first ? second : first).error().detail});
    const PathAt& one = *first;
    PathAt other = *second;
    if (!has_second || arguments.operands[1].starts_with('@')) other.path = one.path;
    if (one.position.empty() && !has_second && !arguments.has(kNames) &&
        !arguments.has(kDiffExitCode))
        return show_last_edit(arguments, one.path);
    if (one.position.empty() || (has_second && other.position.empty())) {
        return report({kUsage,
                       "diff: missing position: specify PATH@VERSION, PATH@TIME or PATH@SNAPSHOT; "
                       "see cfsgate history"});
    }
    requests::Diff request{
        .path = one.path,
        .at = one.position,
        .other_path = other.path,
        .other_at = {},
        .names = arguments.has(kNames) || (arguments.has(kDiffExitCode) && arguments.json)};
    if (!other.position.empty()) request.other_at = other.position;
    Answer answer = with_path_hint(
        arguments, arguments.operands[0],
        has_from(arguments) ? diff_with_backup(arguments, request) : ask_store(arguments, request));
    if (!answer.response) return report(answer.error);
    if (arguments.has(kDiffExitCode)) drop_routine_changes(request.path, *answer.response);
    responses::Differences found = responses::decode<responses::Differences>(*answer.response);
    const int code = arguments.has(kDiffExitCode) && !found.changes.empty() ? kFailed : kOk;
    if (arguments.json) {
        print_json(*answer.response);
        return code;
    }
    const auto filter = CFSGATE_TRY(recorded_export_filter(arguments.state));
    for (responses::Difference& change : found.changes) {
        if (request.names) {
            print_line(change.path + ": " + side_kind(change.before) + " -> " +
                       side_kind(change.after));
            continue;
        }
        print_patch(arguments.has(kDiffExitCode) && !queries::filter_difference(filter, change)
                        ? hidden_change_text(change)
                        : difference_text(change, position_label(one.position),
                                          position_label(other.position)));
    }
    if (std::fflush(stdout) != 0) return report({kFailed, "cannot write to standard output"});
    return code;
}

}  // namespace

const DeclaredCommand kDiffCommand({
    .name = "diff",
    .operands = "PATH[@POSITION] [PATH@POSITION]",
    .forms = {"PATH", "PATH@POSITION [PATH@POSITION]", "--from SOURCE PATH"},
    .summary = "Compare two versions of a file or directory",
    .description = std::string("Prints a unified diff between two positions, or between one "
                               "position and the current state. Without a position, shows the last "
                               "edit of PATH. @POSITION or the PATH / compares everything. "
                               "With --state, it also reads a stopped store. ") +
                   kPositionHelp,
    .examples = {"cfsgate diff storage.cfg", "cfsgate diff storage.cfg@17",
                 "cfsgate diff storage.cfg@17 @21", "cfsgate diff --names @before-upgrade",
                 "cfsgate diff --exit-code @approved"},
    .options = {kNames, kDiffExitCode, kFromSource, kBackupKey, kForeignBackup},
    .run = run_diff,
    .listed = {Section::History, 2},
    .use = {Reach::History, InShadow::Reads},
    .use_with = {{kFromSource, {Reach::Daemon, InShadow::Reads}}},
});

}  // namespace cfsgate::clients
