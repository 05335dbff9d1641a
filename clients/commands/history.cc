// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <set>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/history/edit_text.h"
#include "clients/history/pager.h"
#include "clients/history/position.h"
#include "clients/instance/known_path.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

bool is_same_edit(const responses::EditedFile& one, const responses::EditedFile& other) {
    return one.sequence == other.sequence && !one.transferred;
}

/// Keeps the entries of the first `count` edits, and subtracts their number.
void cut_to_edits(std::vector<responses::EditedFile>& entries, std::uint64_t& count) {
    for (std::size_t i = 0; i < entries.size(); ++i) {
        if (i > 0 && is_same_edit(entries[i - 1], entries[i])) continue;
        if (count == 0) return entries.resize(i);
        --count;
    }
}

constexpr Option kWithPatch{.name = "patch,p", .help = "show the differences of each edit"};
constexpr Option kOfGuest{.name = "guest",
                          .value = "VMID",
                          .help = "show this guest's configuration and firewall rules on any node",
                          .max = UINT32_MAX};
constexpr Option kEditCount{.name = "count,n",
                            .value = "COUNT",
                            .help = "maximum number of edits to show",
                            .initial = "100",
                            .max = 1'000'000'000};
constexpr Option kEditsSince{
    .name = "since", .value = "TIME", .help = "show edits at or after TIME"};
constexpr Option kEditsUntil{
    .name = "until", .value = "TIME", .help = "show edits at or before TIME"};
constexpr Option kNoPager{.name = "no-pager", .help = "do not use a pager on a terminal"};

std::string edits_as_text(const std::vector<responses::EditedFile>& edits, bool with_patch) {
    std::vector<TableRow> rows;
    rows.reserve(edits.size());
    for (std::size_t i = 0; i < edits.size(); ++i) {
        rows.push_back(edit_row(edits[i]));
        // The further files of an edit have only their action and path.
        if (i > 0 && is_same_edit(edits[i - 1], edits[i]))
            std::fill(rows.back().begin(), rows.back().end() - 2, "");
    }
    const std::vector<std::string> lines = table_lines(std::move(rows));
    const bool color = wants_color();
    std::string text;
    for (std::size_t i = 0; i < edits.size(); ++i) {
        const std::size_t colored = with_patch ? lines[i].size() : lines[i].find(' ');
        text += color
                    ? "\033[33m" + lines[i].substr(0, colored) + "\033[m" + lines[i].substr(colored)
                    : lines[i];
        text += '\n';
        const bool is_last = i + 1 == edits.size() || !is_same_edit(edits[i], edits[i + 1]);
        if (is_last && edits[i].other_paths) text += "  " + other_files_text(edits[i]) + '\n';
        if (!with_patch) continue;
        const std::string patch = edit_patch(edits[i]);
        text += (::isatty(STDOUT_FILENO) != 0 ? patch_for_terminal(patch, color) : patch) + '\n';
    }
    return text;
}

std::string compact_json(const nlohmann::json& value) {
    return value.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

struct ListedEdits {
    std::uint64_t count = 0;
    std::set<std::string> gaps;
    std::optional<AskError> error;
};

/// Prints one page at a time, so that memory use does not depend on the count.
ListedEdits list_edits(const Arguments& arguments, requests::History request, Pager& out) {
    ListedEdits listed;
    std::uint64_t wanted = arguments.number(kEditCount);
    for (bool more = true; more && wanted > 0;) {
        request.count = std::min(wanted, requests::History::kCountMax);
        const auto answer = ask_store(arguments, request);
        if (!answer.response) {
            listed.error = answer.error;
            break;
        }
        auto [edits, has_more, gaps] = answer.decoded();
        listed.gaps.insert(gaps.begin(), gaps.end());
        if (edits.empty()) break;
        request.before = edits.back().sequence;
        cut_to_edits(edits, wanted);
        std::string text = arguments.json ? "" : edits_as_text(edits, request.patch);
        for (const responses::EditedFile& edit : edits) {
            if (arguments.json)
                text +=
                    (listed.count == 0 ? "\n  " : ",\n  ") + compact_json(responses::encode(edit));
            listed.count += 1;
        }
        more = out.write(text) && has_more;
    }
    return listed;
}

/// Tells a mistyped path or VMID from one without matching edits.
int explain_no_edits(const Arguments& arguments, const requests::History& request) {
    if (request.guest && !arguments.has(kEditsSince) && !arguments.has(kEditsUntil)) {
        return report({kFailed, "guest " + std::to_string(*request.guest) +
                                    " has no edit in this node's history"});
    }
    if (!request.path) return kOk;
    if (classify_path(*request.path) == PathClass::Runtime) {
        return report(
            {kFailed, "'" + *request.path +
                          "' is runtime state, for which no edits are kept; see cfsgate log"});
    }
    return require_known_path(arguments, *request.path, arguments.operands[0]);
}

int run_history(const Arguments& arguments) {
    requests::History request{.patch = arguments.has(kWithPatch)};
    if (!arguments.operands.empty()) request.path = tree_path(arguments, arguments.operands[0]);
    request.hide_credentials = !request.path && !arguments.json;
    if (arguments.has(kOfGuest)) request.guest = arguments.number(kOfGuest);
    Status valid = read_time_option(arguments, kEditsSince, request.since);
    if (valid) valid = read_time_option(arguments, kEditsUntil, request.until);
    if (!valid) return report({kUsage, valid.error().detail});

    Pager out(!arguments.json && !arguments.has(kNoPager));
    if (arguments.json) out.write("{\"edits\": [");
    const ListedEdits listed = list_edits(arguments, request, out);
    if (!arguments.json) out.close();
    int code = listed.error ? report(*listed.error) : kOk;
    for (const std::string& gap : listed.gaps) {
        code = report({kFailed, "this list is incomplete: " + gap});
    }
    if (code == kOk && listed.count == 0) code = explain_no_edits(arguments, request);
    if (arguments.json) {
        out.write("\n], \"gaps\": " + compact_json(listed.gaps) +
                  ", \"ok\": " + (code == kOk ? "true" : "false") + "}\n");
    }
    return out.close() ? code : report({kFailed, "cannot write to standard output"});
}

}  // namespace

const DeclaredCommand kHistoryCommand({
    .name = "history",
    .operands = "[PATH]",
    .summary = "List edits, newest first",
    .description =
        "Prints the version, time, node and author of each edit at or below PATH, with a line for "
        "each file. An edit groups the changes of one command, task or save in an editor; a "
        "command that pauses can appear as several. HA status, locks and temporary files are "
        "omitted. Without PATH, -p hides the contents of credentials. With --state, it also reads "
        "a stopped store. "
        "To erase a secret, see cfsgate help history purge.",
    .examples = {"cfsgate history", "cfsgate history -p storage.cfg",
                 "cfsgate history --guest 100 --since yesterday"},
    .options = {kWithPatch, kOfGuest, kEditCount, kEditsSince, kEditsUntil, kNoPager},
    .run = run_history,
    .listed = {Section::History, 1},
    .use = {Reach::History, InShadow::Reads},
});

}  // namespace cfsgate::clients
