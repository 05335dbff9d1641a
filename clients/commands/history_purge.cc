// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/cluster/formats/lists.h"
#include "clients/commands/command_table.h"
#include "clients/git/outcomes.h"
#include "clients/instance/control_client.h"
#include "clients/instance/known_path.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr Option kAllNodes{.name = "all-nodes", .help = "also purge on all other online nodes"};

void print_purged(const Arguments& arguments, const responses::Purged& purged,
                  const std::vector<std::string>& git_exports, const std::string& path) {
    print_line("'" + path + "': purged from " + std::to_string(purged.records) +
               " journal records and " + std::to_string(purged.snapshots.size()) +
               " snapshots on this node");
    if (!purged.saves.empty()) print_line("also purged from the condensed history");
    for (const std::string& file : purged.still_there) {
        print_line("current content not purged: " + file);
    }
    if (purged.config_db) {
        std::puts("not purged: the imported or exported config.db in the state directory");
    }
    for (const std::string& file : purged.not_purged) {
        print_line("not purged, and may contain the data: " + file + " in the state directory");
    }
    for (const std::string& directory : git_exports) {
        print_line("not purged, and may contain the data: the Git export " + directory);
    }
    std::puts("Git exports and their remotes were not purged.");
    if (!arguments.has(kAllNodes)) {
        return void(
            std::puts("Backups and other nodes were not purged. Repeat this on every node, or use "
                      "--all-nodes."));
    }
    const std::string asked = purged.nodes ? joined(purged.nodes->asked) : "";
    if (!asked.empty()) {
        std::printf("purge requested on %s; check their logs for the result\n", asked.c_str());
    }
    std::puts("Backups and pmxcfs nodes were not purged.");
}

int run_history_purge(const Arguments& arguments) {
    int code = kOk;
    const std::string path = tree_path(arguments, arguments.operands[0]);
    auto answer = ask(arguments.control,
                      requests::HistoryPurge{.path = path, .all_nodes = arguments.has(kAllNodes)});
    if (!answer.response) return report(answer.error);
    const responses::Purged purged = answer.decoded();
    // Checked afterwards, because other nodes may have history that this one lacks.
    if (purged.records == 0 && purged.snapshots.empty() && purged.saves.empty()) {
        code = require_known_path(arguments, path, arguments.operands[0]);
    }
    std::vector<std::string> git_exports;
    for (const responses::FindingRecord& outcome : git::read_outcomes(arguments.control)) {
        if (outcome.context.empty()) {
            report({kFailed, "cannot list every Git export; see cfsgate status"});
        } else if (!contains(git_exports, outcome.context)) {
            git_exports.push_back(outcome.context);
        }
    }
    (*answer.response)["git_exports"] = git_exports;
    (*answer.response)["ok"] = code == kOk;
    if (arguments.json) print_json(*answer.response);
    if (!arguments.json && (code == kOk || arguments.has(kAllNodes)))
        print_purged(arguments, purged, git_exports, path);
    if (purged.nodes && !purged.nodes->missed.empty()) {
        code = report({kFailed, "cannot purge on offline nodes: " + joined(purged.nodes->missed) +
                                    "; repeat the command when they are online"});
    }
    for (const responses::UnmergedFile& file : purged.unmerged) {
        code = report({kFailed, "cannot purge " + file.path + "@" + file.snapshot +
                                    ": it awaits a merge; run cfsgate merge or cfsgate merge "
                                    "--discard, then repeat the purge"});
    }
    if (purged.nodes && purged.nodes->unmerged) {
        code =
            report({kFailed, "the purge may be incomplete on " + joined(*purged.nodes->unmerged) +
                                 ": content that awaits a merge is kept; run cfsgate merge or "
                                 "cfsgate merge --discard there, then repeat the purge"});
    }
    for (const std::string& file : purged.unreadable) {
        code =
            report({kFailed, file + ": cannot purge this file because it is corrupt; it may still "
                                    "contain the data, so delete it if you do not need it"});
    }
    return code;
}

}  // namespace

const DeclaredCommand kHistoryPurgeCommand({
    .name = "history purge",
    .operands = "PATH",
    .summary = "Erase a path's earlier contents from history",
    .description =
        "Permanently erases the earlier contents of PATH, or of everything below it, from this "
        "node's history and snapshots. Current content is kept, so delete or replace the file "
        "first. Content that awaits cfsgate merge is kept too, and makes the command exit with 1. "
        "Backups and Git exports are not affected.",
    .examples = {"cfsgate history purge priv/leaked.key",
                 "cfsgate history purge --all-nodes priv/leaked.key"},
    .options = {kAllNodes},
    .run = run_history_purge,
    .listed = {Section::History, 14},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
