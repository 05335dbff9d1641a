// SPDX-License-Identifier: Apache-2.0
#include "clients/text/diff.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string_view>

#include "clients/commands.h"
#include "clients/control_client.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"
#include "clients/tree_path.h"
#include "store/base/base64.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

std::string kind_of(const json& entry) {
    return entry.is_object() ? text_field(entry, {"kind"}) : "nothing";
}

/// Why the contents are not compared; empty where they are.
std::string why_not_shown(const json& entry) {
    if (kind_of(entry) != "file" || entry.contains("data")) return "";
    return is_true(entry, {"purged"}) ? "was purged"
                                      : "exceeds the size limit; compare a narrower path";
}

std::string content_of(const json& entry) {
    return decode_base64(text_field(entry, {"data"})).value_or("");
}

/// A file can hold commands to the terminal. `patch`, behind a pipe, needs it as it is.
std::string for_terminal(std::string_view text) {
    std::string clean;
    while (!text.empty()) {
        const std::size_t end = std::min(text.find_first_of("\n\t"), text.size());
        clean += printable(text.substr(0, end));
        clean += text.substr(end, 1);
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return clean;
}

std::string text_of(const json& change, const std::string& at, const std::string& other_at) {
    const std::string path = printable(text_field(change, {"path"}));
    const json& before = field(change, {"before"});
    const json& after = field(change, {"after"});
    const std::string kinds = kind_of(before) + " -> " + kind_of(after);
    const bool files =
        kinds == "file -> file" || kinds == "file -> nothing" || kinds == "nothing -> file";
    if (!files) return path + ": " + kinds + "\n";
    for (const json* side : {&before, &after}) {
        const std::string why = why_not_shown(*side);
        if (!why.empty()) return path + ": " + kinds + "; its content " + why + "\n";
    }
    const std::string text = unified_diff(
        content_of(before), content_of(after), before.is_object() ? path + "@" + at : "/dev/null",
        after.is_object() ? path + (other_at.empty() ? "" : "@" + other_at) : "/dev/null");
    return text.empty() ? path + ": " + kinds + ", empty\n" : text;
}

constexpr Option kNames{.name = "names",
                        .help = "list the entries that differ, without their contents"};

int run_diff(const Arguments& arguments) {
    const PathAt one = tree_path_at(arguments, arguments.operands[0]);
    PathAt other = one;
    other.position.clear();
    if (arguments.operands.size() > 1) {
        other = tree_path_at(arguments, arguments.operands[1]);
        if (split_position(arguments.operands[1]).path.empty()) other.path = one.path;
    }
    if (one.position.empty() || (arguments.operands.size() > 1 && other.position.empty())) {
        return report({kUsage,
                       "diff: missing position: specify PATH@VERSION, PATH@#RECORD or "
                       "PATH@SNAPSHOT; see cfsgate log"});
    }
    requests::Diff request{.path = one.path,
                           .at = one.position,
                           .other_path = other.path,
                           .other_at = {},
                           .names = arguments.has(kNames)};
    if (!other.position.empty()) request.other_at = other.position;
    int code = kOk;
    const auto response = report(
        arguments,
        with_path_hint(arguments, arguments.operands[0], ask(arguments.control, request)), code);
    if (!response || arguments.json) return code;
    for (const json& change : list_field(*response, {"changes"})) {
        if (request.names) {
            print_line(text_field(change, {"path"}) + ": " + kind_of(field(change, {"before"})) +
                       " -> " + kind_of(field(change, {"after"})));
            continue;
        }
        std::string text = text_of(change, one.position, other.position);
        if (::isatty(STDOUT_FILENO) != 0) text = for_terminal(text);
        std::fwrite(text.data(), 1, text.size(), stdout);
    }
    if (std::fflush(stdout) != 0) return report({kFailed, "cannot write to standard output"});
    return kOk;
}

}  // namespace

const Command kDiffCommand{
    .name = "diff",
    .operands = "PATH@POSITION [PATH@POSITION]",
    .summary = "Compare two versions of a file or directory",
    .description =
        "Prints a unified diff between two positions, or between one position and the current "
        "state. Omit the first PATH to compare everything. POSITION is a version (17), a journal "
        "record (#230) or a snapshot name.",
    .examples = {"cfsgate diff storage.cfg@17", "cfsgate diff storage.cfg@17 @21",
                 "cfsgate diff --names @before-upgrade"},
    .options = {kNames},
    .run = run_diff,
};

}  // namespace cfsgate::clients
