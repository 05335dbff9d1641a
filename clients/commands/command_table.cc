// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <tuple>
#include <utility>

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

}  // namespace

DeclaredCommand::DeclaredCommand(Command command) : Command(std::move(command)) {
    const auto place = [](const Command* one) { return std::tie(one->listed, one->name); };
    auto& commands = declared_commands();
    commands.insert(std::ranges::upper_bound(commands, place(this), {}, place), this);
}

const std::vector<const Command*>& all_commands() { return declared_commands(); }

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

bool is_command_group(std::string_view word) {
    return std::ranges::any_of(all_commands(), [&](const Command* command) {
        return command->name.starts_with(std::string(word) + " ");
    });
}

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

const Command* find_command(std::string_view name) {
    for (const Command* command : all_commands()) {
        if (command->name == name || (!name.empty() && command->alias == name)) return command;
    }
    return nullptr;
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

}  // namespace cfsgate::clients
