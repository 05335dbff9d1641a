// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>

#include "clients/commands/command_table.h"
#include "clients/history/neighbor_text.h"
#include "clients/history/review.h"
#include "clients/instance/tree_path.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr Option kUndoGuest{.name = "guest",
                            .value = "VMID",
                            .help = "undo the last edit of this guest, on any node",
                            .max = UINT32_MAX};
constexpr Option kUndoEdit{.name = "edit",
                           .value = "VERSION",
                           .help =
                               "undo the edit that cfsgate history lists with this version; "
                               "separate several versions with commas"};

struct UndoOutcome {
    int code = kOk;
    std::uint64_t version = 0;
    responses::Neighbors neighbors = {};
    bool would_refuse = false;
};

UndoOutcome undo_one(const Arguments& arguments, const requests::Restore& request) {
    const ReviewedCommand plain =
        reviewed_restore(arguments, request, request.path ? arguments.operands[0] : "/");
    UndoOutcome outcome;
    const auto ask_daemon = [&](const std::optional<nlohmann::json>& preview) {
        Answer answer = plain.ask(preview);
        // The daemon searches for them only in a dry run.
        if (preview && answer.response && preview->contains("neighbors"))
            (*answer.response)["neighbors"] = preview->at("neighbors");
        return answer;
    };
    const auto read_response = [&](const nlohmann::json& response) {
        const auto done = responses::decode<responses::Restored>(response);
        outcome.version = done.position.edit_version.value_or(0);
        outcome.neighbors = done.neighbors.value_or(responses::Neighbors());
        outcome.would_refuse = done.refusal.has_value();
        Preview preview = plain.read(response);
        if (!request.edit_version &&
            std::ranges::any_of(outcome.neighbors.edits, &responses::Neighbor::other_files)) {
            preview.question = neighbor_notice(arguments, outcome.neighbors, {outcome.version}) +
                               "Undo only edit " + std::to_string(outcome.version) + "?" +
                               (preview.question.empty() ? "" : " " + preview.question);
        }
        return preview;
    };
    outcome.code = run_reviewed(arguments, {ask_daemon, read_response});
    // The notices on standard error follow the result.
    std::fflush(stdout);
    return outcome;
}

void print_neighbors(const Arguments& arguments, const responses::Neighbors& neighbors,
                     const EditVersions& selected) {
    const EditVersions pending = arguments.has(kDryRun) ? selected : EditVersions();
    std::fputs(neighbor_notice(arguments, neighbors, pending).c_str(), stderr);
}

void print_remaining(const Arguments& arguments, EditVersions remaining) {
    const std::string stopped = "stopped at edit " + std::to_string(*remaining.begin());
    if (arguments.has(kDryRun)) {
        report({kOk, stopped + "; not previewed: " + version_list(remaining) +
                         "; a dry run checks each edit against the current files, so it cannot " +
                         "preview two edits of one file"});
        return;
    }
    std::string text = stopped + "; not undone: " + version_list(remaining);
    remaining.erase(remaining.begin());
    if (!remaining.empty())
        text += "; to skip that edit: " + undo_edits_command(arguments, remaining);
    report({kOk, text});
}

int undo_each(const Arguments& arguments, const EditVersions& versions) {
    std::map<std::uint64_t, responses::Neighbor, std::greater<>> unlisted;
    responses::Neighbors left;
    EditVersions refused;
    for (auto version = versions.begin(); version != versions.end(); ++version) {
        const UndoOutcome outcome = undo_one(arguments, {.undo = true, .edit_version = *version});
        if (outcome.code != kOk && versions.size() > 1)
            print_remaining(arguments, {version, versions.end()});
        if (outcome.code != kOk) return outcome.code;
        // An override applies to the whole list, so the preview must show the rest too.
        if (outcome.would_refuse) refused.insert(*version);
        for (const responses::Neighbor& neighbor : outcome.neighbors.edits) {
            if (!versions.contains(neighbor.version)) unlisted[neighbor.version] = neighbor;
        }
        if (outcome.neighbors.incomplete) left.incomplete = outcome.neighbors.incomplete;
    }
    if (!refused.empty()) {
        if (versions.size() == 1) return kOk;
        report({kOk, "without an override, the undo would stop at edit " +
                         std::to_string(*refused.begin())});
    }
    for (const auto& entry : unlisted) left.edits.push_back(entry.second);
    print_neighbors(arguments, left, versions);
    return kOk;
}

int undo_listed(const Arguments& arguments) {
    const std::string list = arguments.text(kUndoEdit);
    EditVersions versions;
    for (const std::string_view field : split_fields(list, ',')) {
        const auto version = parse_number(field);
        if (!version) {
            return report({kUsage, "invalid value '" + list + "' for --edit: expected a version, " +
                                       "or several separated by commas"});
        }
        versions.insert(*version);
    }
    if (versions.size() > 1 && arguments.has(kPreviewedPlan))
        return report({kUsage, "undo: --plan applies to one edit, but --edit lists several"});
    return undo_each(arguments, versions);
}

int run_undo(const Arguments& arguments) {
    requests::Restore request{.undo = true};
    if (!arguments.operands.empty()) request.path = tree_path(arguments, arguments.operands[0]);
    if (arguments.has(kUndoGuest)) request.guest = arguments.number(kUndoGuest);
    const bool is_listed = arguments.has(kUndoEdit);
    if (arguments.operands.size() + (request.guest ? 1 : 0) + (is_listed ? 1 : 0) != 1)
        return report(
            {kUsage, "undo: specify one of PATH, --guest and --edit; see cfsgate undo --help"});
    if (is_listed) return undo_listed(arguments);
    const UndoOutcome outcome = undo_one(arguments, request);
    if (outcome.code == kOk && !outcome.would_refuse)
        print_neighbors(arguments, outcome.neighbors, {outcome.version});
    return outcome.code;
}

}  // namespace

const DeclaredCommand kUndoCommand({
    .name = "undo",
    .operands = "[PATH]",
    .forms = {"PATH", "--guest VMID", "--edit VERSION[,VERSION...]"},
    .summary = "Reverse an edit",
    .description =
        "Reverses the last edit that cfsgate history shows for PATH or a guest, with all files "
        "that "
        "it changed. It refuses if one of them has changed since, or if files alone cannot reverse "
        "the operation, as with a migration. The undo is itself an edit, so a second undo reverses "
        "it. One command can be several edits, so undo names the neighboring edits that it leaves "
        "in "
        "place. With a list, --edit undoes each edit, newest first, and stops at a refusal.",
    .examples = {"cfsgate undo storage.cfg", "cfsgate undo --guest 100 --dry-run",
                 "cfsgate undo --edit 17,16,14"},
    .options = {kUndoGuest, kUndoEdit, kAllowChange, kForceChange, kPreviewedPlan, kWithoutAsking,
                kDryRun},
    .run = run_undo,
    .listed = {Section::History, 4},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
