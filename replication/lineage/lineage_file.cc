// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/lineage_file.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "replication/core/legacy_claim.h"
#include "replication/lineage/ancestor.h"
#include "replication/lineage/checked_file.h"
#include "replication/lineage/configuration_change.h"
#include "store/files/lineage_copy.h"
#include "store/files/state_file.h"
#include "store/history/history.h"
#include "store/model/corosync_conf.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::replication {
namespace {

using Kind = store::HistoryRecord::Kind;

constexpr int kLineageFormat = 3;
constexpr std::uint8_t kLineageCopyFormat = 1;

std::string lineage_title(int format) { return "cfsgate lineage " + std::to_string(format) + "\n"; }

void put_lineage_record(ByteWriter& out, const LineageRecord& record) {
    put_standing(out, record);
    out.put(record.sequence.value());
    out.put(record.version.value());
}

/// Format 1 does not say which epochs changed the configuration, so all are assumed to. Members that
/// are upgraded together keep their common epochs.
LineageRecord convert_lineage_1(LineageRecord record, const LegacyClaim& legacy) {
    auto& epochs = record.lineage.epochs;
    if (epochs.empty()) return record;
    // Its ID follows from that of the first epoch, which began with this state.
    epochs.insert(epochs.begin(), Epoch{.id = ~epochs.front().id, .is_established = true});
    Version end = record.version;
    for (Epoch& epoch : epochs | std::views::reverse) {
        epoch.end = std::exchange(end, epoch.start);
        if (epoch.end > epoch.start) epoch.last_change = epoch.end;
        if (record.rank && epoch.is_established)
            record.rank->protected_change = std::max(record.rank->protected_change, epoch.end);
    }
    const Epoch* const solitary = first_solitary_epoch(legacy, Version(UINT64_MAX));
    record.lineage.unrecorded = solitary != nullptr ? solitary->start : record.version;
    if (solitary == nullptr) epochs.back().is_mixed = true;
    return record;
}

LineageRecord take_lineage_record(ByteReader& in, int format) {
    const LegacyClaim legacy = format == 1 ? take_legacy_standing(in) : LegacyClaim();
    LineageRecord record{legacy};
    if (format > 1) record = {format == 2 ? take_standing_2(in) : take_standing(in)};
    record.sequence = Sequence(in.take<std::uint64_t>());
    record.version = Version(in.take<std::uint64_t>());
    return format == 1 ? convert_lineage_1(std::move(record), legacy) : record;
}

tl::unexpected<Error> outdated_lineage() {
    return fail(Errno::Corrupt,
                "the store was replaced, rolled back or changed by another program");
}

/// The journal does not say whether a save changed the content, so each one counts. The digests cancel it.
bool may_change_configuration(const store::HistoryRecord& change) {
    return change.kind != Kind::SetMtime &&
           (!is_routine_path(change.path) ||
            (change.kind == Kind::Rename && !is_routine_path(change.target)));
}

/// Adds the changes that were applied after `record` was written, up to this position.
Status add_later_changes(const std::string& directory, Sequence sequence, Version version,
                         const store::SharedIndex& index, LineageRecord& record) {
    const std::uint64_t count = sequence.value() - record.sequence.value();
    const store::History history = CFSGATE_TRY(store::History::open(directory, index));
    auto changes = CFSGATE_TRY(history.find({.from = Sequence(sequence.value() + 1),
                                             .most = std::min(count, kRecordsAfterLineageMax)}));
    std::erase_if(changes, [&](const auto& change) { return change.sequence <= record.sequence; });
    const bool is_complete = changes.size() == count;
    if (!is_complete) record.lineage.epochs.back().tail.clear();
    for (const store::HistoryRecord& change : changes | std::views::reverse) {
        if (change.kind == store::HistoryRecord::Kind::Takeover) return outdated_lineage();
        record.note_change(change.version, change.stamp.node, may_change_configuration(change));
        if ((change.kind == Kind::Rename || change.kind == Kind::Delete) &&
            parse_guest_path(change.path))
            record.lineage.epochs.back().has_moved_guest = true;
    }
    if (!is_complete)
        record.note_change(version, changes.empty() ? NodeId() : changes[0].stamp.node, true);
    return {};
}

Result<LineageRecord> record_of_view(const std::string& directory, LineageFile file,
                                     const store::ReadView& view, const store::SharedIndex& index) {
    const bool has_taken_over =
        file.after_takeover && view.journal() >= file.after_takeover->sequence;
    LineageRecord record = std::move(has_taken_over ? *file.after_takeover : file.record);
    const std::uint64_t count = view.journal().value() - record.sequence.value();
    const bool may_have_changed = !file.is_closed && !record.lineage.epochs.empty();
    if (file.store_id != CFSGATE_TRY(store::read_state_file(directory)).ids.store ||
        view.journal() < record.sequence || (count > 0 && !may_have_changed) ||
        view.head().version.value() != record.version.value() + count) {
        return outdated_lineage();
    }
    if (count > 0)
        CFSGATE_TRY(
            add_later_changes(directory, view.journal(), view.head().version, index, record));
    record.sequence = view.journal();
    record.version = view.head().version;
    return record;
}

}  // namespace

Status write_lineage_file(const std::string& directory, const LineageFile& file) {
    ByteWriter out;
    out.put(file.store_id);
    out.put(static_cast<std::uint8_t>(file.is_closed));
    put_lineage_record(out, file.record);
    if (file.after_takeover) put_lineage_record(out, *file.after_takeover);
    return write_checked_file(directory + "/" + kLineageFileName, lineage_title(kLineageFormat),
                              out.bytes());
}

Result<LineageFile> read_lineage_file(const std::string& directory) {
    const std::string path = directory + "/" + kLineageFileName;
    int format = kLineageFormat;
    auto body = read_checked_file(path, lineage_title(format));
    while (!body && body.error().code == Errno::Corrupt && format > 1)
        body = read_checked_file(path, lineage_title(--format));
    if (!body) return tl::unexpected(body.error());
    ByteReader in(*body);
    LineageFile file;
    file.store_id = in.take<std::uint64_t>();
    file.is_closed = in.take<std::uint8_t>() != 0;
    file.record = take_lineage_record(in, format);
    if (in.remaining() > 0) file.after_takeover = take_lineage_record(in, format);
    if (!in.finish("lineage")) return fail(Errno::Corrupt, path + ": invalid length");
    return file;
}

Result<LineageRecord> load_lineage(const std::string& directory, const store::Store& store) {
    LineageFile file = CFSGATE_TRY(read_lineage_file(directory));
    const auto view = CFSGATE_TRY(store.read());
    return record_of_view(directory, std::move(file), *view, store.journal_index());
}

Result<std::string> copy_lineage(const std::string& directory, const store::ReadView& view,
                                 const store::SharedIndex& index) {
    auto file = read_lineage_file(directory);
    if (!file || !view.resolve(kCorosyncConfFile)) return std::string();
    if (file->record.sequence > view.journal()) return fail(Errno::Busy, "the lineage is newer");
    const auto record = record_of_view(directory, std::move(*file), view, index);
    if (!record) return std::string();
    ByteWriter out;
    out.put(kLineageCopyFormat);
    put_lineage(out, record->lineage);
    return out.take();
}

Result<std::unique_ptr<store::ReadView>> read_with_lineage(const std::string& directory,
                                                           const store::Store& store,
                                                           std::string& lineage) {
    constexpr int kAttemptsMax = 3;
    for (int attempt = 1;; ++attempt) {
        std::unique_ptr<store::ReadView> view = CFSGATE_TRY(store.read());
        const auto copied = copy_lineage(directory, *view, store.journal_index());
        lineage = copied.value_or("");
        if (copied || attempt == kAttemptsMax) return view;
    }
}

Status adopt_lineage_copy(const std::string& directory, const store::Store& store) {
    const auto view = CFSGATE_TRY(store.read());
    LineageFile file;
    file.store_id = CFSGATE_TRY(store::read_state_file(directory)).ids.store;
    file.is_closed = true;
    file.record.sequence = view->journal();
    file.record.version = view->head().version;
    const std::string copy = store::read_lineage_copy(
        directory, {file.store_id, file.record.sequence, file.record.version});
    if (copy.empty()) return {};
    const auto own = load_lineage(directory, store);
    if (own) return {};
    if (own.error().code != Errno::NotFound && own.error().code != Errno::Corrupt)
        return tl::unexpected(own.error());
    ByteReader in(copy);
    if (in.take<std::uint8_t>() != kLineageCopyFormat)
        return fail(Errno::Corrupt, "it was written by a newer release");
    file.record.lineage = take_lineage(in);
    CFSGATE_TRY(in.finish("lineage"));
    CFSGATE_TRY(remove_file(directory, kAncestorFileName));
    return write_lineage_file(directory, file);
}

}  // namespace cfsgate::replication
