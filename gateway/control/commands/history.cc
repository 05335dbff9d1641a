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

std::optional<responses::Side> edit_side(const std::optional<store::SavedEntry>& entry,
                                         bool with_data) {
    if (!entry) return {};
    responses::Side side{entry->is_directory() ? "directory" : "file", entry->size};
    if (entry->purged) side.purged = true;
    if (with_data && entry->content) side.data = encode_base64(*entry->content);
    return side;
}

/// `entry` has what belongs to the whole edit.
responses::EditedFile describe_file(responses::EditedFile entry, const store::FileEdit& file,
                                    const requests::History& request) {
    const bool is_hidden =
        request.hide_credentials &&
        (classify_path(file.path) == PathClass::Credentials || file.was_credential);
    entry.path = file.path;
    entry.what = to_string(file.kind());
    entry.is_private = is_private_path(file.path) || is_private_path(file.moved_from);
    entry.previous = "#" + std::to_string(file.previous.value());
    entry.saves = file.saves;
    entry.locked = file.leaves_guest_locked();
    entry.before = edit_side(file.before, request.patch && !is_hidden);
    entry.after = edit_side(file.after, request.patch && !is_hidden);
    if (file.previous_version != Version()) entry.previous_version = file.previous_version.value();
    if (is_hidden && request.patch) entry.hidden = true;
    if (!file.moved_from.empty()) entry.moved_from = file.moved_from;
    if (!file.moved_to.empty()) entry.moved_to = file.moved_to;
    return entry;
}

/// Adds one entry for each file.
void describe_edit(const ControlContext& context, const store::Edit& edit,
                   const requests::History& request, std::vector<responses::EditedFile>& entries) {
    responses::EditedFile shared;
    shared.sequence = edit.sequence.value();
    shared.version = edit.version.value();
    shared.time = edit.time;
    shared.node = edit.node.value();
    shared.node_name = edit.transferred ? "" : node_name(context, edit.node);
    shared.by = describe_author(edit.origin);
    shared.transferred = edit.transferred;
    shared.inferred = edit.is_inferred();
    shared.files = edit.files.size();
    for (const store::FileEdit& file : edit.files) {
        if (edit.transferred) break;
        shared.open_seconds =
            std::max(shared.open_seconds, store::continuation_seconds(file.path, file.after));
    }
    for (const store::FileEdit& file : edit.files)
        entries.push_back(describe_file(shared, file, request));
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

}  // namespace

Result<nlohmann::json> respond(ControlContext& context, const requests::History& request,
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
    responses::Edits page{{}, found.more, std::move(found.gaps)};
    for (const store::Edit& edit : found.edits) describe_edit(context, edit, request, page.edits);
    return responses::encode(page);
}

}  // namespace cfsgate::gateway::daemon
