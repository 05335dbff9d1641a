// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>

#include "clients/commands/commands.h"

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
    for (const CommandSection& section : command_sections()) {
        for (const Command* command : section.commands) {
            names.insert({command->name, first_word(command->name)});
        }
    }
    return names;
}

}  // namespace

const std::vector<CommandSection>& command_sections() {
    static const std::vector<CommandSection> sections{
        {"Status",
         "Commands",
         {&kStatusCommand, &kDoctorCommand, &kTopCommand, &kWebCommand, &kMetricsCommand,
          &kSyncCommand, &kVerifyCommand, &kValuesCommand, &kClusterLogCommand}},
        {"Files",
         "Commands",
         {&kLsCommand, &kCatCommand, &kPutCommand, &kMkdirCommand, &kMvCommand, &kRmCommand,
          &kSearchCommand}},
        {"History",
         "Commands",
         {&kHistoryCommand, &kDiffCommand, &kShowCommand, &kUndoCommand, &kRestoreCommand,
          &kCheckoutCommand, &kTryCommand, &kConfirmCommand, &kLogCommand, &kWatchCommand,
          &kSnapshotCreateCommand, &kSnapshotListCommand, &kSnapshotDeleteCommand,
          &kHistoryPurgeCommand, &kShadowEnableCommand, &kShadowStatusCommand,
          &kShadowDisableCommand}},
        {"Backup and repair",
         "Commands",
         {&kBackupCommand, &kBackupJobCommand, &kRecoverCommand, &kCheckCommand, &kRepairCommand,
          &kMergeCommand, &kImportCommand, &kExportCommand, &kGitExportCommand, &kChooseCommand,
          &kAcknowledgeCommand, &kAbortCommand}},
        {"Exports",
         "Commands",
         {&kMirrorCommand, &kMountNfsCommand, &kMount9pCommand, &kNfsLsCommand, &kNfsCatCommand,
          &kNfsStatCommand, &kNfsPutCommand, &kNfsMvCommand, &kNfsRmCommand, &kNfsClientsCommand}},
        {"Cluster", "Status", {&kClusterStatusCommand, &kClusterNodesCommand}},
        {"Cluster",
         "Membership",
         {&kClusterCreateCommand, &kClusterJoinCommand, &kClusterJoinInfoCommand,
          &kClusterInviteCommand, &kClusterInvitationsCommand, &kClusterLeaveCommand,
          &kClusterRemoveCommand, &kClusterDelNodeCommand, &kClusterCleanCommand,
          &kClusterRenameNodeCommand}},
        {"Cluster",
         "Quorum",
         {&kClusterForceQuorumCommand, &kClusterExpectedCommand, &kClusterVotesCommand,
          &kClusterQdeviceSetupCommand, &kClusterQdeviceStatusCommand,
          &kClusterQdeviceRemoveCommand, &kClusterWitnessCommand}},
        {"Cluster",
         "Links and configuration",
         {&kClusterNetworksCommand, &kClusterProbeCommand, &kClusterLinkAddCommand,
          &kClusterLinkAddressCommand, &kClusterLinkPriorityCommand, &kClusterLinkRemoveCommand,
          &kClusterEditCommand}},
        {"Cluster",
         "Keys and certificates",
         {&kClusterUpdateCertsCommand, &kClusterRekeyCommand, &kClusterRotateCaCommand,
          &kClusterKeygenCommand}},
        {"Cluster", "Commands", {&kGuestsTakeCommand, &kGuestsNextIdCommand}},
    };
    return sections;
}

const std::vector<const Command*>& hidden_commands() {
    static const std::vector<const Command*> commands{&kGetCommand,
                                                      &kSnapshotCommand,
                                                      &kClusterAddNodeCommand,
                                                      &kClusterCatchUpCommand,
                                                      &kClusterMtunnelCommand,
                                                      &kShadowAdoptCommand};
    return commands;
}

std::vector<const Command*> all_commands() {
    std::vector<const Command*> commands;
    for (const CommandSection& section : command_sections()) {
        commands.insert(commands.end(), section.commands.begin(), section.commands.end());
    }
    commands.insert(commands.end(), hidden_commands().begin(), hidden_commands().end());
    return commands;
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
