// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/history/position.h"
#include "clients/instance/control_client.h"
#include "clients/instance/known_path.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// "datacenter.cfg:3: keyboard: de", or the path alone where its name is what was found.
std::string found_text(const json& found) {
    const std::string path = text_field(found, {"path"});
    if (!found.contains("line")) return path;
    std::string text = text_field(found, {"line", "text"});
    // Proxmox VE indents with tabs, which would be printed as escapes.
    std::ranges::replace(text, '\t', ' ');
    return path + ":" + text_field(found, {"line", "number"}) + ": " + text;
}

int run_search(const Arguments& arguments) {
    requests::Search request{.text = arguments.operands[0], .count = requests::Search::kCountMax};
    if (arguments.operands.size() > 1) {
        const auto wanted = resolve_path_at(arguments, arguments.operands[1]);
        if (!wanted) return report({kUsage, wanted.error().detail});
        request.path = wanted->path;
        if (!wanted->position.empty()) request.at = wanted->position;
    }
    auto [response, error, body] = ask(arguments.control, request);
    if (!response) return report(error);
    int code = kOk;
    if (request.path && list_field(*response, {"found"}).empty()) {
        code = require_known_path(arguments, *request.path, arguments.operands[1]);
    }
    (*response)["ok"] = code == kOk;
    if (arguments.json) print_json(*response);
    if (arguments.json || code != kOk) return code;
    for (const json& found : list_field(*response, {"found"})) print_line(found_text(found));
    if (is_true(*response, {"more"}))
        return report({kFailed, "too many matches; specify a PATH to narrow the search"});
    return kOk;
}

}  // namespace

const Command kSearchCommand{
    .name = "search",
    .operands = "TEXT [PATH@POSITION]",
    .forms = {"TEXT [PATH[@POSITION]]"},
    .summary = "Search file names and contents",
    .description =
        "Ignores case and skips private files. Give PATH to search below a directory, and POSITION "
        "to search an earlier version.",
    .examples = {"cfsgate search vmbr1", "cfsgate search local-zfs nodes@before-upgrade"},
    .run = run_search,
};

}  // namespace cfsgate::clients
