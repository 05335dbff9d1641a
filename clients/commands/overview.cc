// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/overview.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "clients/cli/help.h"
#include "clients/commands/command_table.h"
#include "store/base/help_text.h"

namespace cfsgate::clients {
namespace {

/// Commands that the overview lists by name only, to fit on one screen.
constexpr std::array<std::string_view, 3> kSharedHelpLines{
    "metrics, sync, verify, values, clusterlog", "ls, cat, put, mkdir, mv, rm",
    "import, export, git-export"};

}  // namespace

std::string overview_help() {
    constexpr std::size_t kSummaryColumn = 18;
    std::string text = "Usage: cfsgate COMMAND [OPTION...] [ARGUMENT...]\n\n";
    std::string_view title;
    std::string previous;
    for (const Command* command : all_commands()) {
        const SectionTitles section = titles_of(*command);
        if (section.title.empty()) break;
        if (section.title != title) text += std::string(section.title) + ":\n";
        title = section.title;
        const std::string group = first_word(command->name);
        const std::string summary(group_summary(group));
        const auto* const line =
            std::ranges::find_if(kSharedHelpLines, [&](std::string_view names) {
                return (", " + std::string(names) + ",").find(", " + command->name + ",") !=
                       std::string::npos;
            });
        if (line != kSharedHelpLines.end()) {
            if (line->starts_with(command->name + ",")) text += "  " + std::string(*line) + "\n";
        } else if (summary.empty()) {
            text += wrap_help(command->summary, "  " + command->name, kSummaryColumn);
        } else if (group != previous) {
            text += wrap_help(summary, "  " + group + " ...", kSummaryColumn);
        }
        previous = group;
    }
    return text + "\nRun 'cfsgate help COMMAND' for options and examples, or see cfsgate(1).\n";
}

std::string group_help(const std::string& group) {
    constexpr std::size_t kSummaryColumn = 26;
    const std::string summary(group_summary(group));
    std::string text = summary.empty() ? "" : summary + "\n\n";
    text += "Usage: cfsgate " + group + " COMMAND [OPTION...] [ARGUMENT...]\n";
    std::string_view subtitle;
    for (const Command* command : all_commands()) {
        const SectionTitles section = titles_of(*command);
        if (section.title.empty() || first_word(command->name) != group) continue;
        if (section.subtitle != subtitle) text += "\n" + std::string(section.subtitle) + ":\n";
        subtitle = section.subtitle;
        text += wrap_help(command->summary, "  " + command->name, kSummaryColumn);
    }
    return text + "\nRun 'cfsgate help " + group + " COMMAND' for options and examples.\n";
}

std::string help_json() {
    nlohmann::json commands = nlohmann::json::array();
    for (const Command* command : all_commands())
        commands.push_back(command_json(*command, titles_of(*command).title));
    return commands.dump() + "\n";
}

}  // namespace cfsgate::clients
