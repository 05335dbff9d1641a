// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <list>
#include <memory>
#include <utility>

#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/control/purge_worker.h"
#include "gateway/control/records.h"
#include "gateway/file_system/by_path.h"
#include "store/base/base64.h"
#include "store/history/saves/edit_search.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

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

nlohmann::json describe_file(const store::FileEdit& file, const requests::History& request) {
    const bool is_hidden =
        request.hide_credentials && (classify_path(file.path) == PathClass::Credentials ||
                                     classify_path(file.moved_from) == PathClass::Credentials);
    const bool with_data = request.patch && !is_hidden;
    nlohmann::json entry{
        {"path", file.path},
        {"what", std::string(to_string(file.kind()))},
        {"private", is_private_path(file.path) || is_private_path(file.moved_from)},
        {"previous", "#" + std::to_string(file.previous.value())},
        {"saves", file.saves},
        {"locked", file.leaves_guest_locked()},
        {"before", edit_side(file.before, with_data)},
        {"after", edit_side(file.after, with_data)}};
    if (file.previous_version != Version())
        entry["previous_version"] = file.previous_version.value();
    if (is_hidden && request.patch) entry["hidden"] = true;
    if (!file.moved_from.empty()) entry["moved_from"] = file.moved_from;
    if (!file.moved_to.empty()) entry["moved_to"] = file.moved_to;
    return entry;
}

/// Adds one entry for each file. They repeat what belongs to the whole edit.
void describe_edit(const ControlContext& context, const store::Edit& edit,
                   const requests::History& request, nlohmann::json& entries) {
    std::uint32_t open_seconds = 0;
    for (const store::FileEdit& file : edit.files) {
        if (!edit.transferred)
            open_seconds =
                std::max(open_seconds, store::continuation_seconds(file.path, file.after));
    }
    nlohmann::json shared{{"sequence", edit.sequence.value()},
                          {"version", edit.version.value()},
                          {"time", edit.time},
                          {"node", edit.node.value()},
                          {"node_name", edit.transferred ? "" : node_name(context, edit.node)},
                          {"transferred", edit.transferred},
                          {"inferred", edit.is_inferred()},
                          {"files", edit.files.size()},
                          {"open_seconds", open_seconds}};
    if (edit.origin.door != store::Door::Unknown) shared["by"] = to_json(edit.origin);
    for (const store::FileEdit& file : edit.files) {
        entries.push_back(describe_file(file, request));
        entries.back().update(shared);
    }
}

/// Continues the search of the previous page if it was kept. That one holds no pin, so it is started
/// again if it finds files missing.
Result<store::FoundEdits> next_page(ControlContext& context, const store::SaveSource& source,
                                    const store::EditQuery& query, std::size_t count) {
    constexpr std::size_t kSearchesKept = 2;
    std::list<KeptSearch>& kept = context.searches;
    kept.remove_if([&](const KeptSearch& one) { return one.purges != context.purges.count(); });
    const auto previous = std::ranges::find(
        kept, query, [](const KeptSearch& one) { return one.search->remaining(); });
    std::shared_ptr<store::EditSearch> search;
    Result<store::FoundEdits> found = fail(Errno::NotFound);
    if (previous != kept.end()) {
        search = previous->search;
        kept.erase(previous);
        found = search->next(count);
    }
    if (!found || !found->gaps.empty()) {
        search = std::make_shared<store::EditSearch>(
            CFSGATE_TRY(store::EditSearch::open(source, query)));
        found = search->next(count);
    }
    if (found && found->more &&
        (count == requests::History::kCountMax || found->edits.size() < count)) {
        kept.push_front({std::move(search), context.purges.count()});
        if (kept.size() > kSearchesKept) kept.pop_back();
    }
    return found;
}

Result<nlohmann::json> answer_history(ControlContext& context, const requests::History& request,
                                      const std::stop_token&) {
    if (request.count > requests::History::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::History::kCountMax));
    }
    const std::string path = normalized_path(context.tree.stored_path(request.path.value_or("")));
    const MutexLock lock(context.past_mutex);
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    const store::SaveSource source = save_source(context, history);
    const store::EditQuery query{.path = path,
                                 .guest = request.guest,
                                 .since = request.since,
                                 .until = request.until,
                                 .after = Sequence(request.after),
                                 .before = Sequence(request.before)};
    store::FoundEdits found;
    if (request.last) {
        found.edits.push_back(CFSGATE_TRY(store::find_last_edit(source, query)));
    } else {
        found = CFSGATE_TRY(next_page(context, source, query, request.count));
    }
    nlohmann::json edits = nlohmann::json::array();
    for (const store::Edit& edit : found.edits) describe_edit(context, edit, request, edits);
    return nlohmann::json{{"edits", std::move(edits)}, {"more", found.more}, {"gaps", found.gaps}};
}

}  // namespace

extern const ControlCommand kHistory = serve(answer_history);

}  // namespace cfsgate::gateway::daemon
