// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/sources.h"

#include <memory>
#include <string_view>
#include <utility>

#include "gateway/changes/guest_traces.h"
#include "gateway/changes/history_notes.h"
#include "store/base/numbers.h"
#include "store/changeset/undo.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/text.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kUndoTaskPrefix = "undo ";

Status require_restorable(const store::PathListing& now, const store::PathListing& then,
                          const std::string& path, bool may_be_absent) {
    if (is_below_lock_directory(path))
        return fail(Errno::Invalid, path + ": locks are not restored");
    if (has_trait(path, PathTrait::Fixed))
        return fail(Errno::NoAccess, path + " is managed by the daemon and is read-only");
    if (const std::string file = store::file_above(now, path); !file.empty() && then.contains(path))
        return fail(Errno::NotDirectory, file + ": was a directory but is now a file");
    if (path.empty() || may_be_absent || then.contains(path)) return {};
    // A guest may have been on another node.
    const auto earlier = store::guest_paths_in(then);
    for (const auto& [vmid, present] : store::guest_paths_in(now)) {
        if (is_within(present, path) && earlier.contains(vmid)) return {};
    }
    return fail(Errno::NotFound, path + ": did not exist at that time");
}

Result<store::Plan> plan_restore(const ChangeContext& context, const RestoreScope& scope,
                                 const store::PastState& tree, const store::PathListing& now,
                                 const store::ClusterFacts& facts) {
    const store::PathListing then = CFSGATE_TRY(store::list_tree(tree));
    store::Proposal proposal = scope.options;
    proposal.may_extend = true;
    proposal.omits = [&](const std::string& path) {
        const store::ListedEntry* const is = store::entry_at(now, path);
        const bool may_be_lost = is_secret_path(path) || (is != nullptr && is->is_directory());
        return (scope.is_partial && may_be_lost && !then.contains(path)) || tree.omits(path) ||
               (scope.options.omits && scope.options.omits(path));
    };
    for (const std::string& path : scope.paths) {
        CFSGATE_TRY(tree.require_kept(path));
        CFSGATE_TRY(require_restorable(now, then, path, proposal.is_unattended));
        proposal.paths.merge(store::paths_within(now, then, path));
        if (!path.empty()) proposal.named.insert(path);
    }
    const auto since = scope.is_from_file ? std::nullopt : std::optional(tree.point().sequence);
    // A snapshot stays usable if the history after it is lost. The identities are then unknown.
    auto traces = trace_guests(context, now, then, since, proposal.paths);
    if (traces || (traces.error().code != Errno::NotFound && traces.error().code != Errno::Corrupt))
        proposal.traces = CFSGATE_TRY(std::move(traces));
    store::Plan plan = store::make_plan(now, then, proposal, facts);
    // Skipping the only file that was asked for is no success.
    if (!proposal.is_unattended && !plan.changes_content() && plan.left.size() == 1 &&
        proposal.paths.size() == 1 && proposal.named.contains(plan.left.front().path)) {
        return fail(Errno::Invalid,
                    "cannot restore " + plan.left.front().path + ": " + plan.left.front().why);
    }
    return plan;
}

/// The time in a tree is that of a file if its last change has set an mtime. It is only displayed, so
/// it has to do if the record cannot be read.
Result<std::uint32_t> time_of(const ChangeContext& context, const store::HistoryPoint& point) {
    const auto history =
        CFSGATE_TRY(store::History::open(context.state_directory, context.store.journal_index()));
    const auto last = history.find({.from = Sequence(point.sequence.value() + 1), .most = 1});
    const bool is_found = last && !last->empty() && last->front().sequence == point.sequence;
    return is_found ? last->front().stamp.time : point.time;
}

Result<store::Edit> edit_with_version(const store::History& history,
                                      const store::SaveSource& source, Version version) {
    return store::find_whole_edit(source, CFSGATE_TRY(history.locate(version)), "");
}

/// None unless `edit` is an undo that was interrupted, and whose own edit the history still has.
std::optional<store::Edit> edit_undone_by(const store::Edit& edit, const store::History& history,
                                          const store::SaveSource& source) {
    const auto words = pve::split_words(edit.origin.mark.task);
    if (!edit.origin.mark.task.starts_with(kUndoTaskPrefix) || words.size() != 3 ||
        edit.records >= parse_number(words[2]).value_or(0)) {
        return {};
    }
    const auto version = parse_number(words[1]);
    auto undone = edit_with_version(history, source, Version(version.value_or(0)));
    return undone ? std::optional(std::move(*undone)) : std::nullopt;
}

}  // namespace

ChangeSource restore_source(const ChangeContext& context, RestoreScope scope,
                            store::HistoryPoint& position) {
    return [&context, scope = std::move(scope), &position]() -> Result<Planner> {
        const auto tree = std::make_shared<const store::PastState>(CFSGATE_TRY(scope.tree()));
        position = tree->point();
        if (!scope.is_from_file) position.time = CFSGATE_TRY(time_of(context, position));
        std::optional<std::string> note;
        if (!scope.is_from_file && !scope.options.is_unattended && !scope.paths.at(0).empty())
            note = note_on_unfinished_edit(context, scope.paths.at(0), position.sequence);
        return Planner([&context, scope, tree, note](const store::PathListing& now,
                                                     const store::ClusterFacts& facts) {
            auto plan = plan_restore(context, scope, *tree, now, facts);
            if (plan && note) plan->effects.push_back(*note);
            return plan;
        });
    };
}

ChangeSource undo_source(const ChangeContext& context, UndoChoice choice, store::Edit& undone) {
    return [&context, choice = std::move(choice), &undone]() -> Result<Planner> {
        const auto history = CFSGATE_TRY(
            store::History::open(context.state_directory, context.store.journal_index()));
        const store::SaveSource source = save_source(context, history);
        const store::Edit edit =
            CFSGATE_TRY(choice.version ? edit_with_version(history, source, *choice.version)
                                       : store::find_last_edit(source, choice.query));
        const auto earlier = choice.version ? std::nullopt : edit_undone_by(edit, history, source);
        return Planner([&context, choice, edit, earlier, &undone](
                           const store::PathListing& now,
                           const store::ClusterFacts& facts) -> Result<store::Plan> {
            auto rest = earlier ? store::plan_undo(now, *earlier, {}, facts) : fail(Errno::Invalid);
            undone = rest ? *earlier : edit;
            if (choice.expected && *choice.expected != undone.sequence) {
                return fail(Errno::Busy,
                            "it was edited again just now; nothing was changed; check it with "
                            "cfsgate history -p");
            }
            if (rest) {
                rest->effects.emplace_back("this finishes an undo that was interrupted");
                return rest;
            }
            const store::UndoSelection selects = [&](const std::string& path) {
                return choice.query.selects(path);
            };
            auto plan = store::plan_undo(now, edit, choice.version ? nullptr : selects, facts);
            if (!plan || !choice.query.guest) return plan;
            if (auto note = note_on_later_ha_change(context, now, edit, *choice.query.guest))
                plan->effects.push_back(std::move(*note));
            return plan;
        });
    };
}

std::string undo_task(const store::Edit& undone, const store::Plan& plan) {
    return std::string(kUndoTaskPrefix) + std::to_string(undone.version.value()) + " " +
           std::to_string(plan.content_steps());
}

}  // namespace cfsgate::gateway::daemon
