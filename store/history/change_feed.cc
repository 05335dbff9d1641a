// SPDX-License-Identifier: Apache-2.0
#include "store/history/change_feed.h"

#include <optional>
#include <utility>

#include "store/base/numbers.h"
#include "store/change/record.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
#include "store/history/snapshots.h"

namespace cfsgate::store {
namespace {

/// The newest record up to `cursor` that is not younger: what came in the place of lost changes is.
Result<std::optional<Version>> newest_common(const std::string& directory, std::uint64_t store_id,
                                             const Cursor& cursor) {
    const JournalReader journal = CFSGATE_TRY(JournalReader::open(directory, store_id));
    std::optional<Version> common;
    CFSGATE_TRY(
        journal.read(Sequence(0), cursor.record, [&](Sequence, std::string_view payload) -> Status {
            const RecordHead head = CFSGATE_TRY(decode_record_head(payload));
            if (head.time <= cursor.mark) common = head.version;
            return {};
        }));
    return common;
}

/// The place of the oldest snapshot that has this record's change, or a later one.
Result<std::optional<Cursor>> first_snapshot(const std::string& directory, Sequence record) {
    std::optional<Cursor> first;
    for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(directory))) {
        if (snapshot.journal < record || (first && first->record <= snapshot.journal)) continue;
        const auto header = read_snapshot_header(directory + "/" + snapshot.file);
        if (header) first = Cursor{header->head.version, snapshot.journal, header->head.mtime};
    }
    return first;
}

}  // namespace

std::string to_string(const Cursor& cursor) {
    return std::to_string(cursor.version.value()) + "." + std::to_string(cursor.record.value()) +
           "." + std::to_string(cursor.mark);
}

Result<Cursor> parse_cursor(std::string_view text) {
    const std::size_t first = text.find('.');
    const std::size_t second = first == std::string_view::npos ? first : text.find('.', first + 1);
    if (second != std::string_view::npos) {
        const auto version = parse_number(text.substr(0, first));
        const auto record = parse_number(text.substr(first + 1, second - first - 1));
        const auto mark = parse_number<std::uint32_t>(text.substr(second + 1));
        if (version && record && mark) return Cursor{Version(*version), Sequence(*record), *mark};
    }
    return fail(Errno::Invalid, "'" + std::string(text) + "' is not a valid cursor");
}

Result<ChangeFeed> ChangeFeed::behind(const std::string& directory, Sequence record) {
    const StateFile state = CFSGATE_TRY(read_state_file(directory));
    const std::uint64_t store = state.ids.store;
    if (record == Sequence(0)) {
        const Cursor beginning{Version(0), record, static_cast<std::uint32_t>(store)};
        return ChangeFeed(directory, JournalTail(directory, store, record), beginning);
    }
    auto feed = persistently([&]() -> Result<ChangeFeed> {
        JournalTail tail(directory, store, Sequence(record.value() - 1));
        Cursor cursor{Version(0), record, 0};
        CFSGATE_TRY(tail.read(record, 1, [&](Sequence, std::string_view payload) -> Status {
            const RecordHead head = CFSGATE_TRY(decode_record_head(payload));
            cursor.version = head.version;
            cursor.mark = head.time;
            return {};
        }));
        return ChangeFeed(directory, std::move(tail), cursor);
    });
    if (feed) return feed;
    // A repair leaves a place in the order that only a snapshot has.
    const auto snapshot = CFSGATE_TRY(first_snapshot(directory, record));
    if (!snapshot || snapshot->record != record) return feed;
    return ChangeFeed(directory, JournalTail(directory, store, record), *snapshot);
}

Result<ChangeFeed> ChangeFeed::from(const std::string& directory, const Cursor& cursor) {
    auto feed = behind(directory, cursor.record);
    if (feed && feed->cursor() == cursor) return feed;
    if (!feed && feed.error().code != Errno::NotFound && !is_damage(feed.error())) {
        return feed;
    }
    const StateFile state = CFSGATE_TRY(read_state_file(directory));
    const auto common = CFSGATE_TRY(newest_common(directory, state.ids.store, cursor));
    return fail(Errno::NotFound,
                "this node's history does not contain cursor " + to_string(cursor) +
                    (common ? "; the newest common version is " + std::to_string(common->value())
                            : " or any earlier change"));
}

/// In their place comes the next snapshot behind them.
Result<HistoryRecord> ChangeFeed::pass_lost_records(Sequence upto) {
    const Sequence lost(cursor_.record.value() + 1);
    const auto snapshot = CFSGATE_TRY(first_snapshot(directory_, lost));
    if (!snapshot || snapshot->record > upto) {
        return fail(Errno::Corrupt,
                    "journal record " + std::to_string(lost.value()) + " cannot be read");
    }
    tail_ = JournalTail(directory_, CFSGATE_TRY(read_state_file(directory_)).ids.store,
                        snapshot->record);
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
    const auto read = [&]() -> Status {
        if (!changes.empty())
            return {};  // an attempt that failed has got these, and the tail is behind them
        return tail_.read(upto, most, [&](Sequence sequence, std::string_view payload) -> Status {
            const bool is_last =
                !changes.empty() && changes.back().kind == HistoryRecord::Kind::Takeover;
            if (is_last || (!changes.empty() && is_takeover_record(payload))) {
                return fail(Errno::Interrupted);  // the next call gets it
            }
            changes.push_back(CFSGATE_TRY(describe_record(sequence, payload)));
            return {};
        });
    };
    const Status done = read();
    const bool is_lost = !done && changes.empty() && done.error().code != Errno::Interrupted;
    if (is_lost) {
        const Status again = persistently(read);
        if (!again && changes.empty() && is_damage(again.error())) {
            return std::vector{CFSGATE_TRY(pass_lost_records(upto))};
        }
        if (!again && changes.empty()) return tl::unexpected(again.error());
    }
    if (!changes.empty()) {
        const HistoryRecord& last = changes.back();
        cursor_ = {last.version, last.sequence, last.stamp.time};
    }
    return changes;
}

}  // namespace cfsgate::store
