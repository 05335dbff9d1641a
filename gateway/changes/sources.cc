// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/sources.h"

#include <algorithm>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

#include "store/base/numbers.h"
#include "store/changeset/undo.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kUndoTaskPrefix = "undo ";

Status require_restorable(const store::PathListing& now, const store::PathListing& then,
                          const std::string& path, bool may_be_absent) {
    if (is_below_lock_directory(path))
        return fail(Errno::Invalid, path + ": locks are not restored");
    if (has_trait(path, PathTrait::Fixed))
        return fail(Errno::NoAccess, path + " is managed by the daemon and is read-only");
    for (auto slash = path.find('/'); slash != std::string::npos;
         slash = path.find('/', slash + 1)) {
        const store::ListedEntry* const above = store::entry_at(now, path.substr(0, slash));
        if (above == nullptr || above->is_directory() || !then.contains(path)) continue;
        return fail(Errno::NotDirectory,
                    path.substr(0, slash) + ": was a directory but is now a file");
    }
    if (path.empty() || may_be_absent || then.contains(path)) return {};
    // A guest may have been on another node.
    const auto earlier = store::guest_paths_in(then);
    for (const auto& [vmid, present] : store::guest_paths_in(now)) {
        if (is_within(present, path) && earlier.contains(vmid)) return {};
    }
    return fail(Errno::NotFound, path + ": did not exist at that time");
}

/// For the guests among `paths` that are gone, as far as the history tells.
Result<std::map<std::uint32_t, std::string>> find_last_nodes(const ChangeContext& context,
                                                             const store::PathListing& now,
                                                             const std::set<std::string>& paths) {
    constexpr std::size_t kEditsPerPage = 256;
    const auto present = store::guest_paths_in(now);
    std::set<std::uint32_t> missing;
    for (const std::string& path : paths) {
        const auto guest = parse_guest_path(path);
        if (guest && !present.contains(guest->vmid)) missing.insert(guest->vmid);
    }
    std::map<std::uint32_t, std::string> nodes;
    if (missing.empty()) return nodes;
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    const store::SaveSource source = save_source(context, history);
    auto search = CFSGATE_TRY(store::EditSearch::open(source, {.path = "nodes"}));
    for (bool more = true; more && !missing.empty();) {
        const store::FoundEdits found = CFSGATE_TRY(search.next(kEditsPerPage));
        for (const store::Edit& edit : found.edits) {
            for (const store::FileEdit& file : edit.files | std::views::reverse) {
                const auto guest = parse_guest_path(file.path);
                if (guest && missing.erase(guest->vmid) > 0) nodes[guest->vmid] = guest->node;
            }
        }
        more = found.more;
    }
    return nodes;
}

Result<store::Plan> plan_restore(const ChangeContext& context, const RestoreScope& scope,
                                 const store::PastState& tree, const store::PathListing& now,
                                 const store::ClusterFacts& facts) {
    const store::PathListing then = CFSGATE_TRY(store::list_tree(tree));
    store::Proposal proposal = scope.options;
    proposal.may_extend = true;
    proposal.omits = [&](const std::string& path) {
        return tree.omits(path) || (scope.options.omits && scope.options.omits(path));
    };
    for (const std::string& path : scope.paths) {
        CFSGATE_TRY(tree.require_kept(path));
        CFSGATE_TRY(require_restorable(now, then, path, scope.removes_absent));
        proposal.paths.merge(store::paths_within(now, then, path));
        if (!path.empty()) proposal.named.insert(path);
    }
    if (!proposal.move_guests)
        proposal.last_nodes = CFSGATE_TRY(find_last_nodes(context, now, proposal.paths));
    store::Plan plan = store::make_plan(now, then, proposal, facts);
    // Skipping the only file that was asked for is no success.
    if (!scope.removes_absent && !plan.changes_content() && plan.left.size() == 1 &&
        proposal.paths.size() == 1 && proposal.named.contains(plan.left.front().path)) {
        return fail(Errno::Invalid,
                    "cannot restore " + plan.left.front().path + ": " + plan.left.front().why);
    }
    return plan;
}

Result<store::Edit> edit_with_version(const store::History& history,
                                      const store::SaveSource& source, Version version) {
    return store::find_whole_edit(source, CFSGATE_TRY(history.locate(version)), "");
}

Result<store::Edit> last_whole_edit(const store::SaveSource& source,
                                    const store::EditQuery& query) {
    const store::FileEdit last = CFSGATE_TRY(store::find_last_edit(source, query)).files.back();
    return store::find_whole_edit(source, last.sequence, last.path);
}

/// None unless `edit` is an undo whose own edit the history still has.
std::optional<store::Edit> edit_undone_by(const store::Edit& edit, const store::History& history,
                                          const store::SaveSource& source) {
    const std::string_view task = edit.origin.mark.task;
    if (!task.starts_with(kUndoTaskPrefix)) return {};
    const auto version = parse_number(task.substr(kUndoTaskPrefix.size()));
    auto undone = edit_with_version(history, source, Version(version.value_or(0)));
    return undone ? std::optional(std::move(*undone)) : std::nullopt;
}

}  // namespace

ChangeSource restore_source(const ChangeContext& context, RestoreScope scope,
                            store::HistoryPoint& position) {
    return [&context, scope = std::move(scope), &position]() -> Result<Planner> {
        const auto tree = std::make_shared<const store::PastState>(CFSGATE_TRY(scope.tree()));
        position = tree->point();
        return Planner([&context, scope, tree](const store::PathListing& now,
                                               const store::ClusterFacts& facts) {
            return plan_restore(context, scope, *tree, now, facts);
        });
    };
}

ChangeSource undo_source(const ChangeContext& context, UndoChoice choice, store::Edit& undone) {
    return [&context, choice = std::move(choice), &undone]() -> Result<Planner> {
        const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
        const store::SaveSource source = save_source(context, history);
        const store::Edit edit =
            CFSGATE_TRY(choice.version ? edit_with_version(history, source, *choice.version)
                                       : last_whole_edit(source, choice.query));
        const auto earlier = choice.version ? std::nullopt : edit_undone_by(edit, history, source);
        return Planner([choice, edit, earlier, &undone](
                           const store::PathListing& now,
                           const store::ClusterFacts& facts) -> Result<store::Plan> {
            // After a complete undo, nothing is left to plan.
            auto rest =
                earlier ? store::plan_undo(now, *earlier, true, facts) : fail(Errno::Invalid);
            undone = rest ? *earlier : edit;
            if (choice.expected && *choice.expected != undone.sequence) {
                return fail(Errno::Busy,
                            "it was edited again just now; nothing was changed; check it with "
                            "cfsgate history -p");
            }
            if (!rest) return store::plan_undo(now, edit, choice.version.has_value(), facts);
            rest->effects.emplace_back("this finishes an undo that was interrupted");
            return rest;
        });
    };
}

std::string undo_task(const store::Edit& undone) {
    return std::string(kUndoTaskPrefix) + std::to_string(undone.version.value());
}

}  // namespace cfsgate::gateway::daemon
