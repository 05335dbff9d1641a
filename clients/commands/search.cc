// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/history/position.h"
#include "clients/instance/control_client.h"
#include "clients/instance/known_path.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

/// "datacenter.cfg:3: keyboard: de", or the path alone where its name is what was found.
std::string found_text(const responses::Match& found) {
    if (!found.line) return found.path;
    std::string text = found.line->text;
    // Proxmox VE indents with tabs, which would be printed as escapes.
    std::ranges::replace(text, '\t', ' ');
    return found.path + ":" + std::to_string(found.line->number) + ": " + text;
}

int run_search(const Arguments& arguments) {
    requests::Search request{.text = arguments.operands[0], .count = requests::Search::kCountMax};
    if (arguments.operands.size() > 1) {
        const auto wanted = resolve_path_at(arguments, arguments.operands[1]);
        if (!wanted) return report({kUsage, wanted.error().detail});
        request.path = wanted->path;
        if (!wanted->position.empty()) request.at = wanted->position;
    }
    auto answer = ask(arguments.control, request);
    if (!answer.response) return report(answer.error);
    const responses::Matches matches = answer.decoded();
    int code = kOk;
    if (request.path && matches.found.empty()) {
        code = require_known_path(arguments, *request.path, arguments.operands[1]);
    }
    (*answer.response)["ok"] = code == kOk;
    if (arguments.json) print_json(*answer.response);
    if (arguments.json || code != kOk) return code;
    for (const responses::Match& found : matches.found) print_line(found_text(found));
    if (matches.more)
        return report({kFailed, "too many matches; specify a PATH to narrow the search"});
    return kOk;
}

}  // namespace

const DeclaredCommand kSearchCommand({
    .name = "search",
    .operands = "TEXT [PATH@POSITION]",
    .forms = {"TEXT [PATH[@POSITION]]"},
    .summary = "Search file names and contents",
    .description =
        "Ignores case and skips private files. Give PATH to search below a directory, and POSITION "
        "to search an earlier version.",
    .examples = {"cfsgate search vmbr1", "cfsgate search local-zfs nodes@before-upgrade"},
    .run = run_search,
    .listed = {Section::Files, 7},
    .use = {Reach::Daemon, InShadow::Reads},
});

}  // namespace cfsgate::clients
