// SPDX-License-Identifier: Apache-2.0
#include "clients/history/edit_text.h"

#include <algorithm>

#include "clients/terminal/change.h"
#include "clients/terminal/diff.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"
#include "store/base/display.h"

namespace cfsgate::clients {
namespace {

/// Why the contents are not compared; empty if they are.
std::string why_not_compared(const std::optional<responses::Side>& side) {
    if (!side || side->data) return "";
    return side->purged ? "was purged" : "exceeds the size limit; compare a narrower path";
}

std::string side_content(const std::optional<responses::Side>& side) {
    return side ? decode_base64(side->data.value_or("")).value_or("") : "";
}

/// `in_hunk`: a removed line can begin with "--" too.
const char* color_of_line(std::string_view line, bool in_hunk) {
    if (line.starts_with("@@")) return "\033[36m";
    if (!in_hunk) return "\033[1m";
    if (line.starts_with('+')) return "\033[32m";
    return line.starts_with('-') ? "\033[31m" : "";
}

}  // namespace

std::string side_kind(const std::optional<responses::Side>& side) {
    return side ? side->kind : "nothing";
}

std::string difference_text(const responses::Difference& change, const std::string& at,
                            const std::string& other_at) {
    const std::string path = printable(change.path);
    const auto& before = change.before;
    const auto& after = change.after;
    const std::string kinds = side_kind(before) + " -> " + side_kind(after);
    const bool files =
        kinds == "file -> file" || kinds == "file -> nothing" || kinds == "nothing -> file";
    if (!files) return path + ": " + kinds + "\n";
    for (const auto* side : {&before, &after}) {
        const std::string why = why_not_compared(*side);
        if (!why.empty()) return path + ": " + kinds + "; its content " + why + "\n";
    }
    const std::string text =
        unified_diff(side_content(before), side_content(after),
                     before ? printable(change.moved_from.value_or(path)) + "@" + at : "/dev/null",
                     after ? path + (other_at.empty() ? "" : "@" + other_at) : "/dev/null");
    return text.empty() ? path + ": " + kinds + ", empty\n" : text;
}

std::string hidden_change_text(const responses::Difference& change) {
    return printable(change.path) + ": a credential; its contents are hidden\n";
}

std::string edit_patch(const responses::EditedFile& edit) {
    if (edit.what == "move" && (!edit.before || !edit.after || edit.before == edit.after))
        return "";
    if (edit.hidden)
        return printable(edit.path) + ": a credential; name its path to see the contents\n";
    if (!edit.previous_version)
        return difference_text(edit, edit.previous, "#" + std::to_string(edit.sequence));
    return difference_text(edit, std::to_string(*edit.previous_version),
                           std::to_string(edit.version));
}

TableRow edit_row(const responses::EditedFile& edit) {
    const bool is_directory =
        side_kind(edit.before) == "directory" || side_kind(edit.after) == "directory";
    std::string path = edit.path + (is_directory ? "/" : "");
    if (edit.moved_from) path = *edit.moved_from + " -> " + path;
    if (edit.moved_to) path += " -> " + *edit.moved_to;
    const char* const net_result = edit.gap ? "gap in history" : "state transfer";
    return {std::to_string(edit.version),
            time_text(edit.time),
            or_dash(edit.node_name.value_or("")),
            edit.transferred ? net_result : or_dash(who_text(edit)),
            edit.what,
            path};
}

std::string other_files_text(const responses::EditedFile& edit) {
    if (!edit.other_paths) return "";
    const std::uint64_t named = edit.other_paths->size();
    const std::uint64_t all = edit.other_files.value_or(named);
    return "edit " + std::to_string(edit.version) + " also changed " +
           printable(joined(*edit.other_paths)) +
           (all > named ? " and " + counted(all - named, "other file") : "");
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
