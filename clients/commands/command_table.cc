// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "clients/cli/help.h"
#include "clients/instance/control_client.h"
#include "store/base/help_text.h"

namespace cfsgate::clients {
namespace {

/// The number of insertions, deletions, substitutions and swaps that turn one word into the other.
std::size_t edit_distance(std::string_view from, std::string_view to) {
    std::vector cost(from.size() + 1, std::vector<std::size_t>(to.size() + 1));
    for (std::size_t i = 0; i <= from.size(); ++i) cost[i][0] = i;
    for (std::size_t j = 0; j <= to.size(); ++j) cost[0][j] = j;
    for (std::size_t i = 1; i <= from.size(); ++i) {
        for (std::size_t j = 1; j <= to.size(); ++j) {
            const std::size_t substitution = from[i - 1] == to[j - 1] ? 0 : 1;
            cost[i][j] = std::min(
                {cost[i - 1][j] + 1, cost[i][j - 1] + 1, cost[i - 1][j - 1] + substitution});
            if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1]) {
                cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
            }
        }
    }
    return cost[from.size()][to.size()];
}

std::string_view last_word(std::string_view name) { return name.substr(name.rfind(' ') + 1); }

std::set<std::string> listed_names() {
    std::set<std::string> names;
    for (const Command* command : all_commands()) {
        if (command->listed.first != Section::Hidden)
            names.insert({command->name, first_word(command->name)});
    }
    return names;
}

std::vector<const Command*>& declared_commands() {
    static std::vector<const Command*> commands;
    return commands;
}

/// Commands that the overview lists by name only, to fit on one screen.
constexpr std::array<std::string_view, 3> kSharedHelpLines{
    "metrics, sync, verify, values, clusterlog", "ls, cat, put, mkdir, mv, rm",
    "import, export, git-export"};

struct SectionTitles {
    std::string_view title;     ///< in `cfsgate --help`; empty for hidden commands
    std::string_view subtitle;  ///< in the help of a group, such as `cluster --help`
};

SectionTitles titles_of(const Command& command) {
    switch (command.listed.first) {
        case Section::Status: return {"Status", "Commands"};
        case Section::Files: return {"Files", "Commands"};
        case Section::History: return {"History", "Commands"};
        case Section::Backup: return {"Backup and repair", "Commands"};
        case Section::Exports: return {"Exports", "Commands"};
        case Section::ClusterStatus: return {"Cluster", "Status"};
        case Section::Membership: return {"Cluster", "Membership"};
        case Section::Quorum: return {"Cluster", "Quorum"};
        case Section::Networks: return {"Cluster", "Links and configuration"};
        case Section::Keys: return {"Cluster", "Keys and certificates"};
        case Section::Guests: return {"Cluster", "Commands"};
        case Section::Hidden: break;
    }
    return {};
}

/// The summary of a group that `cfsgate --help` shows as one line; empty for any other word.
std::string_view group_summary(std::string_view word) {
    static const std::map<std::string_view, std::string_view> summaries{
        {"snapshot", "Create, list and delete snapshots"},
        {"shadow", "Record the history of a running pmxcfs"},
        {"nfs", "Access an NFS export without mounting it"},
        {"cluster", "Manage nodes, quorum, links and keys"},
        {"guests", "Recover a failed node's guests, or find a free VMID"},
    };
    const auto found = summaries.find(word);
    return found == summaries.end() ? std::string_view() : found->second;
}

}  // namespace

DeclaredCommand::DeclaredCommand(Command command) : Command(std::move(command)) {
    const auto place = [](const Command* one) { return std::tie(one->listed, one->name); };
    auto& commands = declared_commands();
    commands.insert(std::ranges::upper_bound(commands, place(this), {}, place), this);
}

const std::vector<const Command*>& all_commands() { return declared_commands(); }

bool is_command_group(std::string_view word) {
    return std::ranges::any_of(all_commands(), [&](const Command* command) {
        return command->name.starts_with(std::string(word) + " ");
    });
}

const Command* find_command(std::string_view name) {
    for (const Command* command : all_commands()) {
        if (command->name == name || (!name.empty() && command->alias == name)) return command;
    }
    return nullptr;
}

int run_command(const Command& command, const Arguments& arguments) {
    const Result<int> code = command.run(arguments);
    return code ? *code : report({kFailed, code.error().detail});
}

std::vector<std::string> similar_commands(std::string_view name) {
    constexpr std::size_t kShortWord = 4;
    constexpr std::size_t kNameMax = 64;
    const std::string_view word = last_word(name);
    if (word.empty() || name.size() > kNameMax) return {};
    std::size_t best = word.size() <= kShortWord ? 1 : 2;
    std::vector<std::string> nearest;
    for (const std::string& known : listed_names()) {
        // An abbreviation, or the right word in a missing or wrong group, beats any typo.
        const bool is_abbreviation = word.size() > 2 && known.starts_with(name) &&
                                     known.find(' ', name.size()) == std::string::npos;
        const bool is_match = is_abbreviation || last_word(known) == word;
        const std::size_t distance = is_match ? 0 : edit_distance(name, known);
        if (distance > best) continue;
        if (distance < best) nearest.clear();
        best = distance;
        nearest.push_back(known);
    }
    return nearest;
}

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
