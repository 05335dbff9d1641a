// SPDX-License-Identifier: Apache-2.0
#include "clients/history/edit_text.h"

#include <algorithm>

#include "clients/terminal/change.h"
#include "clients/terminal/diff.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"

namespace cfsgate::clients {
namespace {

std::string side_kind(const nlohmann::json& entry) {
    return entry.is_object() ? text_field(entry, {"kind"}) : "nothing";
}

/// Why the contents are not compared; empty if they are.
std::string why_not_compared(const nlohmann::json& entry) {
    if (side_kind(entry) != "file" || entry.contains("data")) return "";
    return is_true(entry, {"purged"}) ? "was purged"
                                      : "exceeds the size limit; compare a narrower path";
}

std::string side_content(const nlohmann::json& entry) {
    return decode_base64(text_field(entry, {"data"})).value_or("");
}

/// `in_hunk`: a removed line can begin with "--" too.
const char* color_of_line(std::string_view line, bool in_hunk) {
    if (line.starts_with("@@")) return "\033[36m";
    if (!in_hunk) return "\033[1m";
    if (line.starts_with('+')) return "\033[32m";
    return line.starts_with('-') ? "\033[31m" : "";
}

}  // namespace

std::string difference_text(const nlohmann::json& change, const std::string& at,
                            const std::string& other_at) {
    const std::string path = printable(text_field(change, {"path"}));
    const std::string source = printable(text_field(change, {"moved_from"}));
    const nlohmann::json& before = field(change, {"before"});
    const nlohmann::json& after = field(change, {"after"});
    const std::string kinds = side_kind(before) + " -> " + side_kind(after);
    const bool files =
        kinds == "file -> file" || kinds == "file -> nothing" || kinds == "nothing -> file";
    if (!files) return path + ": " + kinds + "\n";
    for (const nlohmann::json* side : {&before, &after}) {
        const std::string why = why_not_compared(*side);
        if (!why.empty()) return path + ": " + kinds + "; its content " + why + "\n";
    }
    const std::string text = unified_diff(
        side_content(before), side_content(after),
        before.is_object() ? (source.empty() ? path : source) + "@" + at : "/dev/null",
        after.is_object() ? path + (other_at.empty() ? "" : "@" + other_at) : "/dev/null");
    return text.empty() ? path + ": " + kinds + ", empty\n" : text;
}

std::string edit_patch(const nlohmann::json& edit) {
    const nlohmann::json& before = field(edit, {"before"});
    const nlohmann::json& after = field(edit, {"after"});
    if (text_field(edit, {"what"}) == "move" &&
        (!before.is_object() || !after.is_object() || before == after)) {
        return "";
    }
    if (is_true(edit, {"hidden"})) {
        return printable(text_field(edit, {"path"})) +
               ": a credential; name its path to see the contents\n";
    }
    if (edit.contains("previous_version"))
        return difference_text(edit, text_field(edit, {"previous_version"}),
                               text_field(edit, {"version"}));
    return difference_text(edit, text_field(edit, {"previous"}),
                           "#" + text_field(edit, {"sequence"}));
}

bool is_same_edit(const nlohmann::json& one, const nlohmann::json& other) {
    return field(one, {"sequence"}) == field(other, {"sequence"}) && !is_true(one, {"transferred"});
}

bool cut_to_edits(nlohmann::json::array_t& entries, std::uint64_t& count) {
    for (std::size_t i = 0; i < entries.size(); ++i) {
        if (i > 0 && is_same_edit(entries[i - 1], entries[i])) continue;
        if (count == 0) {
            entries.resize(i);
            return true;
        }
        --count;
    }
    return false;
}

TableRow edit_row(const nlohmann::json& edit) {
    const bool is_directory = side_kind(field(edit, {"before"})) == "directory" ||
                              side_kind(field(edit, {"after"})) == "directory";
    std::string path = text_field(edit, {"path"}) + (is_directory ? "/" : "");
    if (edit.contains("moved_from")) path = text_field(edit, {"moved_from"}) + " -> " + path;
    if (edit.contains("moved_to")) path += " -> " + text_field(edit, {"moved_to"});
    return {text_field(edit, {"version"}),
            time_text(static_cast<std::time_t>(number_field(edit, {"time"}).value_or(0))),
            or_dash(text_field(edit, {"node_name"})),
            is_true(edit, {"transferred"}) ? "state transfer" : or_dash(who_text(edit)),
            text_field(edit, {"what"}),
            path};
}

std::string patch_for_terminal(std::string_view patch, bool with_color) {
    std::string text;
    bool in_hunk = false;
    while (!patch.empty()) {
        std::string_view line = patch.substr(0, patch.find('\n'));
        patch.remove_prefix(std::min(line.size() + 1, patch.size()));
        const std::string_view color = with_color ? color_of_line(line, in_hunk) : "";
        in_hunk = in_hunk || line.starts_with("@@");
        text += color;
        for (auto tab = line.find('\t'); tab != std::string_view::npos; tab = line.find('\t')) {
            text += printable(line.substr(0, tab)) + '\t';
            line.remove_prefix(tab + 1);
        }
        text += printable(line) + (color.empty() ? "\n" : "\033[m\n");
    }
    return text;
}

}  // namespace cfsgate::clients
