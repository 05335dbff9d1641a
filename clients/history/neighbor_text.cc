// SPDX-License-Identifier: Apache-2.0
#include "clients/history/neighbor_text.h"

#include <vector>

#include "clients/terminal/change.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"
#include "store/base/quoting.h"

namespace cfsgate::clients {
namespace {

constexpr std::size_t kNeighborFilesShown = 10;

void add_neighbor_rows(const responses::Neighbor& edit, std::vector<TableRow>& rows) {
    const std::string version = std::to_string(edit.version);
    const std::string author = or_dash(who_text({.by = edit.by}));
    std::size_t shown = 0;
    for (const responses::NeighborFile& file : edit.files) {
        if (shown++ == kNeighborFilesShown) {
            rows.push_back(
                {version, "", "", "",
                 "and " + counted(edit.files.size() - kNeighborFilesShown, "more file")});
            return;
        }
        rows.push_back({version, time_text(edit.time), author, file.what,
                        file.moved_from ? *file.moved_from + " -> " + file.path : file.path});
    }
}

}  // namespace

std::string version_list(const EditVersions& versions) {
    std::string list;
    for (const std::uint64_t version : versions)
        list += (list.empty() ? "" : ",") + std::to_string(version);
    return list;
}

std::string undo_edits_command(const Arguments& arguments, const EditVersions& versions) {
    std::string command = "cfsgate undo --edit " + version_list(versions);
    for (const Option& option : global_options(Command())) {
        if (option.value != nullptr && arguments.source(option) == Source::CommandLine)
            command += std::string(" --") + option.name + " " + shell_quote(arguments.text(option));
    }
    return command;
}

std::string neighbor_notice(const Arguments& arguments, const responses::Neighbors& neighbors,
                            EditVersions pending) {
    std::string text;
    if (!neighbors.edits.empty()) {
        text = "note: this undo leaves " + counted(neighbors.edits.size(), "neighboring edit") +
               " in place, which may be part of the same operation:\n";
        std::vector<TableRow> rows;
        for (const responses::Neighbor& edit : neighbors.edits) {
            add_neighbor_rows(edit, rows);
            pending.insert(edit.version);
        }
        for (const std::string& line : table_lines(rows)) text += "  " + line + "\n";
        text += neighbors.edits.size() == 1 ? "To undo that edit too: " : "To undo these too: ";
        text += printable(undo_edits_command(arguments, pending)) + "\n";
    }
    if (neighbors.incomplete) {
        text += "note: there may be more neighboring edits: " + printable(*neighbors.incomplete) +
                "; see cfsgate history\n";
    }
    return text;
}

}  // namespace cfsgate::clients
