// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/lineage_file.h"

#include <algorithm>
#include <utility>

#include "replication/lineage/checked_file.h"
#include "store/files/state_file.h"
#include "store/history/history.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kLineageTitle = "cfsgate lineage 1\n";
constexpr std::uint64_t kTailRecordsRead = 256;

void put_lineage_record(ByteWriter& out, const LineageRecord& record) {
    put_lineage(out, record.lineage);
    out.put(record.promised);
    out.put(record.sequence.value());
    out.put(record.version.value());
}

LineageRecord take_lineage_record(ByteReader& in) {
    LineageRecord record;
    record.lineage = take_lineage(in);
    record.promised = in.take<std::uint64_t>();
    record.sequence = Sequence(in.take<std::uint64_t>());
    record.version = Version(in.take<std::uint64_t>());
    return record;
}

tl::unexpected<Error> outdated_lineage() {
    return fail(Errno::Corrupt,
                "the store was replaced, rolled back or changed by another program");
}

/// Adds the writers of the last `count` records, which were applied after `record` was written.
Status read_tail(const std::string& directory, std::uint64_t count, LineageRecord& record) {
    const store::History history = CFSGATE_TRY(store::History::open(directory));
    const auto records = CFSGATE_TRY(history.find({.most = std::min(count, kTailRecordsRead)}));
    if (records.size() < count) record.lineage.epochs.back().tail.clear();
    for (auto change = records.rbegin(); change != records.rend(); ++change) {
        if (change->sequence <= record.sequence) continue;
        if (change->kind == store::HistoryRecord::Kind::Takeover) return outdated_lineage();
        note_writer(record.lineage, change->version, change->stamp.node);
    }
    return {};
}

}  // namespace

Status write_lineage_file(const std::string& directory, const LineageFile& file) {
    ByteWriter out;
    out.put(file.store_id);
    out.put(static_cast<std::uint8_t>(file.is_closed));
    put_lineage_record(out, file.record);
    if (file.after_takeover) put_lineage_record(out, *file.after_takeover);
    return write_checked_file(directory + "/" + kLineageFileName, kLineageTitle, out.bytes());
}

Result<LineageFile> read_lineage_file(const std::string& directory) {
    const std::string path = directory + "/" + kLineageFileName;
    const std::string body = CFSGATE_TRY(read_checked_file(path, kLineageTitle));
    ByteReader in(body);
    LineageFile file;
    file.store_id = in.take<std::uint64_t>();
    file.is_closed = in.take<std::uint8_t>() != 0;
    file.record = take_lineage_record(in);
    if (in.remaining() > 0) file.after_takeover = take_lineage_record(in);
    if (!in.finish("lineage")) return fail(Errno::Corrupt, path + ": invalid length");
    return file;
}

Result<LineageRecord> load_lineage(const std::string& directory, const store::Store& store) {
    LineageFile file = CFSGATE_TRY(read_lineage_file(directory));
    const auto view = CFSGATE_TRY(store.read());
    const bool has_taken_over =
        file.after_takeover && view->journal() >= file.after_takeover->sequence;
    LineageRecord record = std::move(has_taken_over ? *file.after_takeover : file.record);
    const std::uint64_t count = view->journal().value() - record.sequence.value();
    const bool may_have_changed = !file.is_closed && !record.lineage.epochs.empty();
    if (file.store_id != CFSGATE_TRY(store::read_state_file(directory)).ids.store ||
        view->journal() < record.sequence || (count > 0 && !may_have_changed) ||
        view->head().version.value() != record.version.value() + count) {
        return outdated_lineage();
    }
    if (count > 0) CFSGATE_TRY(read_tail(directory, count, record));
    record.sequence = view->journal();
    record.version = view->head().version;
    return record;
}

}  // namespace cfsgate::replication
