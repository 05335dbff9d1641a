// SPDX-License-Identifier: Apache-2.0
#include "store/history/time_search.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "store/files/file_io.h"
#include "store/files/snapshot.h"
#include "store/history/history.h"
#include "store/history/saves/save_log.h"
#include "store/history/time_lookup.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

TimeLookup::Record kind_of_record(const HistoryRecord& record) {
    const auto is_runtime = [](const std::string& path) {
        return classify_path(path) == PathClass::Runtime;
    };
    if (record.removed + record.put > 0) return TimeLookup::Record::Transfer;
    const bool renames = record.kind == HistoryRecord::Kind::Rename;
    return is_runtime(record.path) && (!renames || is_runtime(record.target))
               ? TimeLookup::Record::Runtime
               : TimeLookup::Record::Change;
}

/// The oldest state that the journal continues. Its time is none if it is the empty tree, or lost.
Result<std::pair<Sequence, std::optional<std::uint32_t>>> start_of_journal(
    const PastSource& source, const JournalReader& journal) {
    const Sequence before(journal.segments().front().first.value() - 1);
    if (before == Sequence() && source.from_empty) return std::pair(before, std::nullopt);
    for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(source.directory))) {
        if (snapshot.journal < before) continue;
        const auto header = read_snapshot_header(source.directory + "/" + snapshot.file);
        if (header) return std::pair(header->journal, std::optional(header->head.mtime));
    }
    return std::pair(before, std::nullopt);
}

/// Adds the saves up to the record `upto`. Returns the last record that they cover.
Result<Sequence> add_saves(const SaveLog& log, Sequence upto, TimeLookup& lookup) {
    Sequence covered = log.parts().front().header.start.sequence;
    const auto add = [&](const Save& save) {
        if (save.sequence > upto) return false;
        const bool jumps = save.kind == SaveKind::Jump;
        if (jumps) lookup.add(save.from.sequence, save.from.time, TimeLookup::Record::Runtime);
        if (jumps && save.from.sequence.value() + 1 < save.sequence.value())
            lookup.add_gap(Sequence(save.from.sequence.value() + 1));
        lookup.add(save.sequence, save.stamp.time,
                   jumps ? TimeLookup::Record::Transfer : TimeLookup::Record::Change);
        return false;
    };
    const SaveFilter each{.save = add, .with_content = false};
    for (const SavesPart& part : log.parts()) {
        if (part.header.start.sequence >= upto) break;
        if (part.header.start.sequence > covered) lookup.add_gap(Sequence(covered.value() + 1));
        const auto read = log.read(part, each);
        if (!read && !is_damage(read.error())) return tl::unexpected(read.error());
        if (read) covered = std::min(upto, part.header.end.sequence);
    }
    return covered;
}

}  // namespace

Result<Sequence> find_state_at_time(const PastSource& source, const JournalReader& journal,
                                    std::uint32_t time, std::uint32_t now) {
    const auto [journal_start, journal_time] = CFSGATE_TRY(start_of_journal(source, journal));
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source));
    const bool uses_saves =
        !log.parts().empty() && log.parts().front().header.start.sequence < journal_start;
    const HistoryPoint start = uses_saves
                                   ? log.parts().front().header.start
                                   : HistoryPoint{journal_start, {}, journal_time.value_or(0)};
    const bool is_empty_tree = start.sequence == Sequence() && source.from_empty;
    TimeLookup lookup(time, now, start.sequence,
                      !is_empty_tree && (uses_saves || journal_time) && start.time <= time);
    Sequence last = uses_saves ? CFSGATE_TRY(add_saves(log, journal_start, lookup)) : journal_start;
    CFSGATE_TRY(journal.read(journal_start, Sequence(UINT64_MAX),
                             [&](Sequence sequence, std::string_view payload) -> Status {
                                 if (sequence.value() != last.value() + 1)
                                     lookup.add_gap(Sequence(last.value() + 1));
                                 const HistoryRecord record =
                                     CFSGATE_TRY(describe_record(sequence, payload));
                                 lookup.add(sequence, record.stamp.time, kind_of_record(record));
                                 last = sequence;
                                 return {};
                             }));
    const Sequence final_segment = journal.segments().back().first;
    if (last.value() + 1 < final_segment.value()) lookup.add_gap(Sequence(last.value() + 1));
    return lookup.finish();
}

}  // namespace cfsgate::store
