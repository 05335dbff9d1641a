// SPDX-License-Identifier: Apache-2.0
// The queries about history: edits, journal records and snapshots.
#include <algorithm>
#include <utility>
#include <vector>

#include "gateway/queries/queries.h"
#include "store/base/base64.h"
#include "store/base/files.h"
#include "store/base/random_secret.h"
#include "store/files/snapshot.h"
#include "store/model/corosync_conf.h"
#include "store/model/gap.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/tree/file_text.h"

namespace cfsgate::queries {
namespace {

using store::HistoryRecord;

/// Each entry of an edit repeats them.
constexpr std::ptrdiff_t kOtherPathsMax = 10;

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

/// The view ends here, since a search is too long to keep it open.
Sequence published_record(const Source& source) {
    const auto tree = source.read();
    return tree ? (*tree)->journal() : source.last();
}

}  // namespace

void describe_edit(const Source& source, const store::Edit& edit, const requests::History& request,
                   std::vector<responses::EditedFile>& entries) {
    responses::EditedFile shared;
    shared.sequence = edit.sequence.value();
    shared.version = edit.version.value();
    shared.time = edit.time;
    shared.node = edit.node.value();
    shared.node_name = edit.transferred ? "" : source.name_of(edit.node);
    shared.by = describe_author(edit.origin);
    shared.transferred = edit.transferred;
    if (store::is_gap_origin(edit.origin)) shared.gap = true;
    shared.inferred = edit.is_inferred();
    shared.files = edit.files.size();
    if (const auto& others = edit.other_paths; !others.empty()) {
        shared.other_files = others.size();
        shared.other_paths.emplace(others.begin(),
                                   others.begin() + std::min(std::ssize(others), kOtherPathsMax));
    }
    for (const store::FileEdit& file : edit.files) {
        if (edit.transferred) break;
        shared.open_seconds = std::max(shared.open_seconds,
                                       store::continuation_seconds(file.after, file.after_facts));
    }
    for (const store::FileEdit& file : edit.files)
        entries.push_back(describe_file(shared, file, request));
}

std::optional<responses::Author> describe_author(const store::Origin& origin) {
    if (origin.door == store::Door::Unknown) return {};
    const auto if_known = [](const std::string& text) {
        return text.empty() ? std::nullopt : std::optional(text);
    };
    return responses::Author{.door = std::string(to_string(origin.door)),
                             .uid = origin.uid,
                             .program = if_known(origin.program),
                             .login = if_known(origin.login),
                             .user = if_known(origin.user),
                             .host = if_known(origin.host),
                             .task = if_known(origin.mark.task)};
}

Result<std::string> read_export_key(const std::string& directory) {
    const std::string file = directory + "/" + kExportKeyFile;
    const std::string text = CFSGATE_TRY(read_small_file(file));
    if (text.starts_with(kExportKeyHeader) &&
        text.size() == kExportKeyHeader.size() + kRandomSecretBytes)
        return text.substr(kExportKeyHeader.size());
    return fail(
        Errno::Corrupt,
        file + " is corrupt, or from a newer cfsgate; delete it, which changes all hidden values");
}

bool filter_difference(const pve::ExportFilter& filter, responses::Difference& change) {
    const std::string old_path = change.moved_from.value_or(change.path);
    const bool is_shown = !is_secret_path(change.path) && !is_secret_path(old_path);
    for (auto* const side : {&change.before, &change.after}) {
        if (!*side || !(*side)->data) continue;
        const std::string content = decode_base64(*std::exchange((*side)->data, {})).value_or("");
        const std::string& path = side == &change.before ? old_path : change.path;
        if (is_shown) (*side)->data = encode_base64(filter.apply(path, content));
    }
    return is_shown;
}

Result<std::string> configured_node_name(const store::ReadView& tree, NodeId node) {
    const auto text = CFSGATE_TRY(store::file_text(tree, std::string(kCorosyncConfFile)));
    if (!text) return fail(Errno::NotFound);
    const ConfSection root = CFSGATE_TRY(parse_corosync_conf(*text));
    for (const ConfSection& one : root.section("nodelist").sections) {
        if (one.number("nodeid", 0) == node.value())
            return one.value("name", one.value("ring0_addr"));
    }
    return fail(Errno::NotFound);
}

std::string Source::name_of(NodeId node) const {
    if (node == NodeId(0)) return "local";
    return node_name(node).value_or("node " + std::to_string(node.value()));
}

responses::Record describe_change(const Source& source, const HistoryRecord& record) {
    const bool is_takeover = record.kind == HistoryRecord::Kind::Takeover;
    responses::Record entry{{.sequence = record.sequence.value(),
                             .version = record.version.value(),
                             .time = record.stamp.time,
                             .what = std::string(to_string(record.kind)),
                             .node = record.stamp.node.value(),
                             .node_name = is_takeover ? "" : source.name_of(record.stamp.node),
                             .by = describe_author(record.origin)}};
    if (is_takeover) {
        entry.from = record.from;
        entry.removed = record.removed;
        entry.entries = record.put;
        return entry;
    }
    entry.path = record.path;
    if (record.kind == HistoryRecord::Kind::Rename) entry.target = record.target;
    if (record.kind == HistoryRecord::Kind::SetMtime) entry.mtime = record.mtime;
    if (record.kind == HistoryRecord::Kind::Write) {
        entry.offset = record.offset;
        entry.bytes = record.bytes;
        entry.truncate = record.truncate;
    }
    return entry;
}

Result<responses::Edits> answer(const Source& source, const requests::History& request,
                                const FindEdits& find) {
    if (request.count > requests::History::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::History::kCountMax));
    }
    const std::string path =
        normalized_path(CFSGATE_TRY(source.stored_path(request.path.value_or(""))));
    const auto history = CFSGATE_TRY(store::History::open(source.directory, source.index));
    const store::SaveSource saves{history.source(), source.ignored, published_record(source)};
    const store::EditQuery query{.path = path,
                                 .guest = request.guest,
                                 .since = request.since,
                                 .until = request.until,
                                 .after = Sequence(request.after),
                                 .before = Sequence(request.before),
                                 .with_content = request.patch};
    store::FoundEdits found;
    if (request.last) {
        found.edits.push_back(CFSGATE_TRY(store::find_last_edit(saves, query)));
        store::select_files(found.edits.back(),
                            [&](const std::string& file) { return query.selects(file); });
    } else {
        found = CFSGATE_TRY(find(saves, query, request.count));
    }
    responses::Edits page{{}, found.more, std::move(found.gaps)};
    for (const store::Edit& edit : found.edits) describe_edit(source, edit, request, page.edits);
    return page;
}

Result<responses::Log> answer(const Source& source, const requests::Log& request) {
    if (request.count > requests::Log::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::Log::kCountMax));
    }
    store::HistoryQuery query;
    if (request.path) query.path = CFSGATE_TRY(source.stored_path(*request.path));
    query.since = request.since;
    query.until = request.until;
    query.oldest_first = request.oldest_first;
    if (request.from) query.from = Sequence(*request.from);
    query.most = request.count;
    const auto history = CFSGATE_TRY(store::History::open(source.directory, source.index));
    responses::Log log;
    std::vector<store::HistoryGap> found_gaps;
    for (const HistoryRecord& record : CFSGATE_TRY(history.find(query, &found_gaps))) {
        log.records.push_back(describe_change(source, record));
    }
    for (const store::HistoryGap& gap : found_gaps) {
        log.gaps.push_back({gap.first.value(), gap.last.value()});
    }
    return log;
}

Result<responses::Snapshots> answer(const Source& source, const requests::SnapshotList&) {
    responses::Snapshots listed;
    for (const store::SnapshotFile& snapshot :
         CFSGATE_TRY(store::list_snapshots(source.directory))) {
        const auto header = store::read_snapshot_header(source.directory + "/" + snapshot.file);
        if (!header && header.error().code == Errno::NotFound) continue;
        listed.snapshots.push_back({snapshot.name, std::string(to_string(snapshot.kind)),
                                    snapshot.journal.value(), snapshot.bytes, snapshot.written});
        if (!header) continue;
        listed.snapshots.back().version = header->head.version.value();
        listed.snapshots.back().entries = header->entries;
    }
    return listed;
}

}  // namespace cfsgate::queries
