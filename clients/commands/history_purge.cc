// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/git/outcomes.h"
#include "clients/instance/control_client.h"
#include "clients/instance/known_path.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kAllNodes{.name = "all-nodes", .help = "also purge on all other online nodes"};

std::string names(const json& nodes, const char* key) {
    std::string text;
    for (const json& name : list_field(nodes, {key})) {
        text += (text.empty() ? "" : ", ") + name.get<std::string>();
    }
    return text;
}

void print_purged(const Arguments& arguments, const json& answer, const std::string& path) {
    print_line("'" + path + "': purged from " + text_field(answer, {"records"}) +
               " journal records and " + std::to_string(list_field(answer, {"snapshots"}).size()) +
               " snapshots on this node");
    if (!list_field(answer, {"saves"}).empty())
        print_line("also purged from the condensed history");
    for (const json& file : list_field(answer, {"still_there"})) {
        print_line("current content not purged: " + file.get<std::string>());
    }
    if (is_true(answer, {"config_db"})) {
        std::puts("not purged: the imported or exported config.db in the state directory");
    }
    for (const json& file : list_field(answer, {"not_purged"})) {
        print_line("not purged, and may contain the data: " + file.get<std::string>() +
                   " in the state directory");
    }
    for (const json& directory : list_field(answer, {"git_exports"})) {
        print_line("not purged, and may contain the data: the Git export " +
                   directory.get<std::string>());
    }
    std::puts("Git exports and their remotes were not purged.");
    if (!arguments.has(kAllNodes)) {
        return void(
            std::puts("Backups and other nodes were not purged. Repeat this on every node, or use "
                      "--all-nodes."));
    }
    const std::string asked = names(field(answer, {"nodes"}), "asked");
    if (!asked.empty()) {
        std::printf("purge requested on %s; check their logs for the result\n", asked.c_str());
    }
    std::puts("Backups and pmxcfs nodes were not purged.");
}

int report_missed(const json& answer) {
    const std::string missed = names(field(answer, {"nodes"}), "missed");
    if (missed.empty()) return kOk;
    return report({kFailed, "cannot purge on offline nodes: " + missed +
                                "; repeat the command when they are online"});
}

int report_unmerged(const json& answer) {
    int code = kOk;
    for (const json& file : list_field(answer, {"unmerged"})) {
        code = report({kFailed, "cannot purge " + text_field(file, {"path"}) + "@" +
                                    text_field(file, {"snapshot"}) +
                                    ": it awaits a merge; run cfsgate merge or cfsgate merge "
                                    "--discard, then repeat the purge"});
    }
    const std::string nodes = names(field(answer, {"nodes"}), "unmerged");
    if (nodes.empty()) return code;
    return report({kFailed, "the purge may be incomplete on " + nodes +
                                ": content that awaits a merge is kept; run cfsgate merge or "
                                "cfsgate merge --discard there, then repeat the purge"});
}

int run_history_purge(const Arguments& arguments) {
    int code = kOk;
    const std::string path = tree_path(arguments, arguments.operands[0]);
    auto [response, error, body] =
        ask(arguments.control,
            requests::HistoryPurge{.path = path, .all_nodes = arguments.has(kAllNodes)});
    if (!response) return report(error);
    // Checked afterwards, because other nodes may have history that this one lacks.
    if (number_field(*response, {"records"}).value_or(0) == 0 &&
        list_field(*response, {"snapshots"}).empty() && list_field(*response, {"saves"}).empty()) {
        code = require_known_path(arguments, path, arguments.operands[0]);
    }
    (*response)["git_exports"] = json::array();
    if (const auto exports = git::read_outcomes(arguments.control)) {
        for (const git::Outcome& one : *exports)
            (*response)["git_exports"].push_back(one.directory);
    } else {
        report({kFailed, "cannot list the Git exports: " + exports.error().detail});
    }
    (*response)["ok"] = code == kOk;
    if (arguments.json) print_json(*response);
    if (!arguments.json && (code == kOk || arguments.has(kAllNodes)))
        print_purged(arguments, *response, path);
    if (const int missed = report_missed(*response); missed != kOk) code = missed;
    if (const int unmerged = report_unmerged(*response); unmerged != kOk) code = unmerged;
    for (const json& file : list_field(*response, {"unreadable"})) {
        code = report({kFailed, file.get<std::string>() +
                                    ": cannot purge this file because it is corrupt; it may still "
                                    "contain the data, so delete it if you do not need it"});
    }
    return code;
}

}  // namespace

const Command kHistoryPurgeCommand{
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
};

}  // namespace cfsgate::clients
