// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/edit_boundaries.h"

#include <functional>
#include <memory>

#include "gateway/changes/past_trees.h"
#include "gateway/queries/queries.h"
#include "store/history/saves/neighbors.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Opens its own view, since a search is too long to keep one open.
Result<std::optional<store::SavedEntry>> current_saved_entry(const ChangeContext& context,
                                                             const std::string& path) {
    const auto view = CFSGATE_TRY(context.store.read());
    const auto number = view->resolve(path);
    if (!number) {
        const Errno code = number.error().code;
        if (code == Errno::NotFound || code == Errno::NotDirectory)
            return std::optional<store::SavedEntry>();
        return tl::unexpected(number.error());
    }
    const Inode inode = CFSGATE_TRY(view->inode(*number));
    store::SavedEntry entry;
    entry.type = inode.type;
    if (!inode.is_directory())
        entry.content = std::make_shared<const std::string>(CFSGATE_TRY(view->content(inode)));
    return std::optional(entry);
}

Result<store::Neighbors> search_neighbors(const ChangeContext& context, const store::Edit& edit) {
    const MutexLock lock(context.past_mutex);
    const auto history =
        CFSGATE_TRY(store::History::open(context.state_directory, context.store.journal_index()));
    return store::find_neighbors(save_source(context, history), edit,
                                 std::bind_front(current_saved_entry, std::cref(context)));
}

responses::Neighbors describe_neighbors(const Result<store::Neighbors>& found) {
    if (!found) return {.incomplete = found.error().detail};
    responses::Neighbors described;
    if (!found->why_incomplete.empty()) described.incomplete = found->why_incomplete;
    for (const store::Neighbor& edit : found->edits) {
        described.edits.push_back({edit.version.value(), edit.time,
                                   queries::describe_author(edit.origin), edit.has_other_files});
        auto& files = described.edits.back().files;
        for (const store::Neighbor::File& file : edit.files) {
            files.push_back({std::string(to_string(file.kind)), file.path});
            if (!file.moved_from.empty()) files.back().moved_from = file.moved_from;
        }
    }
    return described;
}

}  // namespace

void describe_boundaries(const ChangeContext& context, const store::Edit& edit,
                         responses::Restored& response) {
    response.neighbors = describe_neighbors(search_neighbors(context, edit));
    auto& beginnings = response.other_beginnings.emplace();
    for (const store::OtherBeginning& other : edit.other_beginnings)
        beginnings.push_back(
            {other.path, other.version.value(), other.has_file, std::string(other.why)});
}

}  // namespace cfsgate::gateway::daemon
