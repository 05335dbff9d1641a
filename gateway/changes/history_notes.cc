// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/history_notes.h"

#include "gateway/changes/past_trees.h"
#include "store/history/saves/edit_search.h"
#include "store/pve/ha_config.h"
#include "store/store.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Keeps the restore of an old version from reading all later history.
constexpr std::uint64_t kUnfinishedEditRecords = 1000;

Result<std::optional<std::string>> find_unfinished_edit(const ChangeContext& context,
                                                        const std::string& path,
                                                        Sequence position) {
    const auto history =
        CFSGATE_TRY(store::History::open(context.state_directory, context.store.journal_index()));
    const store::EditQuery query{.path = path,
                                 .after = position,
                                 .before = Sequence(position.value() + kUnfinishedEditRecords),
                                 .with_content = false};
    auto search = CFSGATE_TRY(store::EditSearch::open(save_source(context, history), query));
    for (bool more = true; more;) {
        const store::FoundEdits found = CFSGATE_TRY(search.next(kUnfinishedEditRecords));
        for (const store::Edit& edit : found.edits) {
            for (const store::FileEdit& file : edit.files) {
                if (!query.selects(file.path) || file.previous >= position ||
                    file.sequence <= position)
                    continue;
                return std::optional("that position lies inside edit " +
                                     std::to_string(edit.version.value()) + ", so " + file.path +
                                     " may be incomplete; the version before that edit is " +
                                     std::to_string(file.previous_version.value()));
            }
        }
        more = found.more;
    }
    return std::optional<std::string>();
}

std::optional<pve::HaState> ha_state_of(std::uint32_t vmid, std::string_view resources) {
    const auto states = pve::ha_states(resources);
    return states.contains(vmid) ? std::optional(states.at(vmid)) : std::nullopt;
}

Result<std::string> ha_resources_at(const ChangeContext& context, Sequence position) {
    const store::PastState then = CFSGATE_TRY(tree_at(context, position));
    CFSGATE_TRY(then.require_kept(pve::kHaResourcesFile));
    return std::string(
        CFSGATE_TRY(store::file_text(*then.tree, pve::kHaResourcesFile)).value_or(""));
}

}  // namespace

std::optional<std::string> note_on_unfinished_edit(const ChangeContext& context,
                                                   const std::string& path, Sequence position) {
    const auto note = find_unfinished_edit(context, path, position);
    if (note) return *note;
    return "cannot check whether that position lies inside an edit: " + note.error().detail;
}

std::optional<std::string> note_on_later_ha_change(const ChangeContext& context,
                                                   const store::PathListing& now,
                                                   const store::Edit& edit, std::uint32_t vmid) {
    const store::ListedEntry* const file = store::entry_at(now, pve::kHaResourcesFile);
    if (file == nullptr || file->inode.version <= edit.version) return {};
    const auto then = ha_resources_at(context, edit.sequence);
    if (then && ha_state_of(vmid, *then) == ha_state_of(vmid, file->content)) return {};
    return "guest " + std::to_string(vmid) + ": its HA settings " + (then ? "have" : "may have") +
           " changed since that edit, and stay as they are; see cfsgate history -p " +
           pve::kHaResourcesFile;
}

}  // namespace cfsgate::gateway::daemon
