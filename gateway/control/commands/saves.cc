// SPDX-License-Identifier: Apache-2.0
// History read forwards: a complete state, and the saves that follow it. Both have only what may leave the host.
#include <optional>
#include <set>
#include <utility>

#include "gateway/api/responses_edits.h"
#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/queries/queries.h"
#include "store/base/base64.h"
#include "store/base/files.h"
#include "store/base/random_secret.h"
#include "store/history/saves/save_cursor.h"
#include "store/model/path_rules.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

bool is_file(const std::optional<store::SavedEntry>& entry) {
    return entry && !entry->is_directory();
}

bool is_shareable(const store::SaveSource& source, const std::string& path) {
    return !is_secret_path(path) && !source.ignored.contains(path);
}

/// Appends the content to `body`, if there is one.
responses::SavedFile describe_saved(const pve::ExportFilter& filter, const std::string& path,
                                    const std::optional<store::SavedEntry>& entry,
                                    std::optional<std::string>& body) {
    responses::SavedFile file;
    file.path = path;
    if (!is_file(entry)) return file;
    file.inode = entry->inode.value();
    if (entry->purged) return file;
    const std::string content = filter.apply(path, entry->text());
    if (body) {
        file.offset = body->size();
        file.size = content.size();
        *body += content;
    } else {
        file.data = encode_base64(content);
    }
    return file;
}

}  // namespace

Result<pve::ExportFilter> export_filter(const ControlContext& context) {
    const std::string file = context.state_directory + "/" + queries::kExportKeyFile;
    if (!exists(file)) {
        const std::string key = CFSGATE_TRY(random_secret());
        CFSGATE_TRY(write_file_atomically(file, std::string(queries::kExportKeyHeader) + key, 0600,
                                          Flush::Yes));
    }
    return pve::ExportFilter{CFSGATE_TRY(queries::read_export_key(context.state_directory)),
                             context.export_show};
}

Result<responses::SavedState> respond(ControlContext& context, const requests::SavedState& request,
                                      const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    const pve::ExportFilter filter = CFSGATE_TRY(export_filter(context));
    const auto history =
        CFSGATE_TRY(store::History::open(context.state_directory, context.store.journal_index()));
    const store::SaveSource source = save_source(context, history);
    CFSGATE_TRY(context.store.sync(source.current));
    auto cursor = CFSGATE_TRY(store::SaveCursor::open(source));
    cursor.seek(Sequence(request.from));
    const auto state = CFSGATE_TRY(cursor.first_state());
    responses::SavedState response{
        .store = source.files.ids.store,
        .durable = source.current.value(),
        .point = {state.point.sequence.value(), state.point.version.value(), state.point.time}};
    if (request.raw) response.body.emplace();
    for (const auto& [path, entry] : state.tree) {
        if (!entry.is_directory() && is_shareable(source, path))
            response.files.push_back(describe_saved(filter, path, entry, response.body));
    }
    return response;
}

Result<responses::Saves> respond(ControlContext& context, const requests::Saves& request,
                                 const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    const pve::ExportFilter filter = CFSGATE_TRY(export_filter(context));
    const auto history =
        CFSGATE_TRY(store::History::open(context.state_directory, context.store.journal_index()));
    const store::SaveSource source = save_source(context, history);
    auto cursor = CFSGATE_TRY(store::SaveCursor::open(source));
    cursor.seek(Sequence(request.after));
    const auto slice = CFSGATE_TRY(cursor.newer());
    if (!slice.gaps.empty()) return tl::unexpected(slice.gaps.front());
    responses::Saves response{.store = source.files.ids.store,
                              .end = cursor.position().value(),
                              .more = cursor.position() < source.current};
    if (request.raw) response.body.emplace();
    // Inodes also reveal a rename within a state transfer, which names no other path.
    std::set<std::pair<Sequence, InodeNumber>> credentials;
    for (const store::Save& save : slice.saves) {
        if (save.before && is_secret_path(save.path))
            credentials.emplace(save.sequence, save.before->inode);
    }
    for (const store::Save& save : slice.saves) {
        if ((!is_file(save.before) && !is_file(save.after)) || !is_shareable(source, save.path))
            continue;
        response.saves.push_back(
            {describe_saved(filter, save.path, save.after, response.body),
             {save.sequence.value(), save.version.value(), save.stamp.time},
             save.after && credentials.contains({save.sequence, save.after->inode})});
    }
    return response;
}

}  // namespace cfsgate::gateway::daemon
