// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands.h"
#include "clients/control_client.h"
#include "clients/known_path.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"
#include "clients/tree_path.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kAllNodes{.name = "all-nodes",
                           .help = "also ask the other nodes of the cluster that are there"};

std::string names(const json& nodes, const char* key) {
    std::string text;
    for (const json& name : list_field(nodes, {key})) {
        text += (text.empty() ? "" : ", ") + name.get<std::string>();
    }
    return text;
}

void print_purged(const Arguments& arguments, const json& answer, const std::string& path) {
    print_line("'" + path + "': " + text_field(answer, {"records"}) + " journal records and " +
               std::to_string(list_field(answer, {"snapshots"}).size()) +
               " snapshots of this node have lost content");
    for (const json& file : list_field(answer, {"still_there"})) {
        print_line("still in the tree, with its present content: " + file.get<std::string>());
    }
    if (is_true(answer, {"config_db"})) {
        std::puts("config.db in the state directory, of an import or export, is as it was");
    }
    if (!arguments.has(kAllNodes)) {
        return void(
            std::puts("Other nodes keep their past, and backups what they have: do the "
                      "same on every node, or use --all-nodes."));
    }
    const std::string asked = names(field(answer, {"nodes"}), "asked");
    if (!asked.empty()) {
        std::printf("asked to do the same, with the result in their logs: %s\n", asked.c_str());
    }
    std::puts("Backups keep what they have, and so do nodes that run pmxcfs.");
}

int report_missed(const json& answer) {
    const std::string missed = names(field(answer, {"nodes"}), "missed");
    if (missed.empty()) return kOk;
    return report({kFailed, "not in the group, so not asked, and they keep their past: " + missed});
}

int run_history_purge(const Arguments& arguments) {
    int code = kOk;
    const std::string path = tree_path(arguments, arguments.operands[0]);
    const auto response = ask_and_report(
        arguments, requests::HistoryPurge{.path = path, .all_nodes = arguments.has(kAllNodes)},
        code);
    if (!response) return code;
    // Checked afterwards, because other nodes may have history that this one lacks.
    if (number_field(*response, {"records"}).value_or(0) == 0 &&
        list_field(*response, {"snapshots"}).empty()) {
        code = require_known_path(arguments, path, arguments.operands[0]);
    }
    if (!arguments.json && (code == kOk || arguments.has(kAllNodes)))
        print_purged(arguments, *response, path);
    if (const int missed = report_missed(*response); missed != kOk) code = missed;
    for (const json& file : list_field(*response, {"unreadable"})) {
        code = report({kFailed, file.get<std::string>() +
                                    ": is damaged, and may still hold what should go; delete it "
                                    "if you do not need it"});
    }
    return code;
}

}  // namespace

const Command kHistoryPurgeCommand{
    .name = "history purge",
    .operands = "PATH",
    .summary = "Takes the content of PATH out of this node's past, or all nodes'.",
    .options = {kAllNodes},
    .run = run_history_purge,
};

}  // namespace cfsgate::clients
