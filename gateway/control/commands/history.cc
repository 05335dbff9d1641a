// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "gateway/control/past.h"
#include "gateway/control/purge_worker.h"
#include "gateway/control/records.h"
#include "gateway/file_system/by_path.h"
#include "store/base/base64.h"
#include "store/history/saves/edit_search.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

nlohmann::json edit_side(const std::optional<store::SavedEntry>& entry, bool with_data) {
    if (!entry) return {};
    nlohmann::json side{{"kind", entry->is_directory() ? "directory" : "file"},
                        {"size", entry->size}};
    if (entry->purged) side["purged"] = true;
    if (with_data && entry->content) side["data"] = encode_base64(*entry->content);
    return side;
}

nlohmann::json describe_edit(const ControlContext& context, const store::Edit& edit, bool patch) {
    nlohmann::json entry{
        {"path", edit.path},
        {"what", std::string(to_string(edit.kind()))},
        {"private", is_private_path(edit.path) || is_private_path(edit.moved_from)},
        {"sequence", edit.sequence.value()},
        {"version", edit.version.value()},
        {"previous", "#" + std::to_string(edit.first.value() - 1)},
        {"time", edit.stamp.time},
        {"node", edit.stamp.node.value()},
        {"node_name", edit.transferred ? "" : node_name(context, edit.stamp.node)},
        {"transferred", edit.transferred},
        {"saves", edit.saves},
        {"locked", edit.leaves_guest_locked()},
        {"open_seconds", edit.transferred ? 0 : store::continuation_seconds(edit.path, edit.after)},
        {"before", edit_side(edit.before, patch)},
        {"after", edit_side(edit.after, patch)}};
    if (edit.origin.door != store::Door::Unknown) entry["by"] = to_json(edit.origin);
    if (edit.after && !edit.moved_from.empty()) entry["moved_from"] = edit.moved_from;
    if (!edit.moved_to.empty()) entry["moved_to"] = edit.moved_to;
    return entry;
}

Result<nlohmann::json> answer_history(ControlContext& context, const requests::History& request,
                                      const std::stop_token&) {
    if (request.count > requests::History::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::History::kCountMax));
    }
    const std::string path =
        store::normalized_path(context.tree.stored_path(request.path.value_or("")));
    const MutexLock lock(context.purges.past_mutex());
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    const store::SaveSource source = save_source(context, history);
    store::FoundEdits found;
    if (request.last) {
        found.edits.push_back(CFSGATE_TRY(store::find_undo_target(source, path)).edit);
    } else {
        found = CFSGATE_TRY(store::find_edits(source, {.path = path,
                                                       .guest = request.guest,
                                                       .since = request.since,
                                                       .until = request.until,
                                                       .after = Sequence(request.after),
                                                       .before = Sequence(request.before),
                                                       .most = request.count}));
    }
    nlohmann::json edits = nlohmann::json::array();
    for (const store::Edit& edit : found.edits) {
        edits.push_back(describe_edit(context, edit, request.patch));
    }
    return nlohmann::json{{"edits", std::move(edits)}, {"more", found.more}, {"gaps", found.gaps}};
}

}  // namespace

extern const ControlCommand kHistory = serve(answer_history);

}  // namespace cfsgate::gateway::daemon
