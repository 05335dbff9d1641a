// SPDX-License-Identifier: Apache-2.0
#include "store/history/change_feed.h"

#include <optional>
#include <utility>

#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/change/record.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
#include "store/history/snapshots.h"

namespace cfsgate::store {

std::string to_string(const Cursor& cursor) {
    return std::to_string(cursor.version.value()) + "." + std::to_string(cursor.record.value()) +
           "." + std::to_string(cursor.mark);
}

Result<Cursor> parse_cursor(std::string_view text) {
    if (const auto parts = split_fields(text, '.'); parts.size() == 3) {
        const auto version = parse_number(parts[0]);
        const auto record = parse_number(parts[1]);
        const auto mark = parse_number<std::uint32_t>(parts[2]);
        if (version && record && mark) return Cursor{Version(*version), Sequence(*record), *mark};
    }
    return fail(Errno::Invalid, "'" + std::string(text) + "' is not a valid cursor");
}

Result<ChangeFeed> ChangeFeed::behind(const std::string& directory, Sequence record,
                                      const SharedIndex& index) {
    const std::uint64_t store = CFSGATE_TRY(read_state_file(directory)).ids.store;
    if (record == Sequence(0)) {
        const Cursor beginning{Version(0), record, static_cast<std::uint32_t>(store)};
        return ChangeFeed(directory, JournalTail(directory, store, record, index), beginning);
    }
    // Reading the record moves the cursor behind it.
    const Sequence previous(record.value() - 1);
    ChangeFeed feed(directory, JournalTail(directory, store, previous, index),
                    {Version(0), previous});
    const auto read = feed.next(record, 1);
    // A repair leaves a place in the order that only a snapshot has.
    if (read || feed.pass_lost_records(record)) return feed;
    return tl::unexpected(read.error());
}

Result<ChangeFeed> ChangeFeed::from(const std::string& directory, const Cursor& cursor,
                                    const SharedIndex& index) {
    auto feed = behind(directory, cursor.record, index);
    if (feed && feed->cursor() == cursor) return feed;
    if (!feed && feed.error().code != Errno::NotFound && !is_damage(feed.error())) {
        return feed;
    }
    // The changes that have replaced lost ones are younger than the cursor.
    const History history = CFSGATE_TRY(History::open(directory, index));
    const HistoryQuery older{
        .until = cursor.mark, .from = Sequence(cursor.record.value() + 1), .most = 1};
    const auto common = CFSGATE_TRY(history.find(older));
    const std::string text = "this node's history does not contain cursor " + to_string(cursor);
    if (common.empty()) return fail(Errno::NotFound, text + " or any earlier change");
    return fail(Errno::NotFound, text + "; the newest common version is " +
                                     std::to_string(common[0].version.value()));
}

/// In their place comes the next snapshot behind them.
Result<HistoryRecord> ChangeFeed::pass_lost_records(Sequence upto) {
    const Sequence lost(cursor_.record.value() + 1);
    std::optional<Cursor> snapshot;
    for (const SnapshotFile& file : CFSGATE_TRY(list_snapshots(directory_))) {
        if (file.journal < lost || (snapshot && snapshot->record <= file.journal)) continue;
        const auto header = read_snapshot_header(directory_ + "/" + file.file);
        if (header) snapshot = Cursor{header->head.version, file.journal, header->head.mtime};
    }
    if (!snapshot || snapshot->record > upto) {
        return fail(Errno::Corrupt,
                    "journal record " + std::to_string(lost.value()) + " cannot be read");
    }
    tail_.skip_to(snapshot->record);
    cursor_ = *snapshot;
    HistoryRecord record;
    record.kind = HistoryRecord::Kind::Takeover;
    record.sequence = cursor_.record;
    record.version = cursor_.version;
    record.stamp.time = cursor_.mark;
    record.from = "a snapshot (journal records are missing)";
    return record;
}

Result<std::vector<HistoryRecord>> ChangeFeed::next(Sequence upto, std::size_t most) {
    std::vector<HistoryRecord> changes;
    const auto add = [&](Sequence sequence, std::string_view payload) -> Status {
        if (!changes.empty() &&
            (changes.back().kind == HistoryRecord::Kind::Takeover || is_takeover_record(payload)))
            return fail(Errno::Interrupted);
        changes.push_back(CFSGATE_TRY(describe_record(sequence, payload)));
        cursor_ = {changes.back().version, sequence, changes.back().stamp.time};
        return {};
    };
    const Status read = persistently([&] {
        const Status done = tail_.read(upto, most, add);
        return changes.empty() ? done : Status();  // the next call gets the record that has failed
    });
    if (read) return changes;
    if (!is_damage(read.error())) return tl::unexpected(read.error());
    changes.push_back(CFSGATE_TRY(pass_lost_records(upto)));
    return changes;
}

}  // namespace cfsgate::store
