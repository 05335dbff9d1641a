// SPDX-License-Identifier: Apache-2.0
#include "store/history/time_search.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "store/change/record.h"
#include "store/files/file_io.h"
#include "store/files/snapshot.h"
#include "store/history/history.h"
#include "store/history/saves/save_cursor.h"
#include "store/history/segment_summary.h"
#include "store/history/time_lookup.h"
#include "store/model/gap.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

TimeLookup::Record kind_of_record(const HistoryRecord& record) {
    const auto is_runtime = [](const std::string& path) {
        return classify_path(path) == PathClass::Runtime;
    };
    if (record.removed + record.put > 0) {
        return record.from == kShadowGapSource ? TimeLookup::Record::Bridge
                                               : TimeLookup::Record::Transfer;
    }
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

/// Adds the saves from the cursor to the record `upto`. Returns the last record that they cover.
Result<Sequence> add_saves(SaveCursor& cursor, Sequence upto, TimeLookup& lookup) {
    Sequence covered = cursor.position();
    const auto add = [&](const Save& save) {
        if (save.sequence > upto) return false;
        const bool jumps = save.kind == SaveKind::Jump;
        if (jumps) lookup.add(save.from.sequence, save.from.time, TimeLookup::Record::Runtime);
        if (jumps && save.from.sequence.value() + 1 < save.sequence.value())
            lookup.add_gap(Sequence(save.from.sequence.value() + 1));
        const auto jump =
            is_gap_origin(save.origin) ? TimeLookup::Record::Bridge : TimeLookup::Record::Transfer;
        lookup.add(save.sequence, save.stamp.time, jumps ? jump : TimeLookup::Record::Change);
        return false;
    };
    const SaveFilter each{.save = add, .with_content = false};
    while (cursor.position() < upto && !cursor.is_in_journal()) {
        if (cursor.position() > covered) lookup.add_gap(Sequence(covered.value() + 1));
        if (CFSGATE_TRY(cursor.newer(each)).gaps.empty())
            covered = std::min(upto, cursor.position());
    }
    return covered;
}

/// Gives a TimeLookup the same result as adding every record would. With correct clocks, it decodes a
/// single record, and reads only the segment that has it and the last one.
class JournalTimes {
public:
    /// Adds the records after `start`. `lookup` has seen those up to `last`.
    JournalTimes(const JournalReader& journal, TimeLookup& lookup, Sequence start, Sequence last)
        : journal_(journal), lookup_(lookup), from_(start.value() + 1), last_(last) {}

    Status add_all() {
        for (const JournalSegment& segment : journal_.segments()) {
            if (segment.end > from_) CFSGATE_TRY(add_segment(segment));
        }
        note_gap_before(journal_.segments().back().first);
        return {};
    }

private:
    Status add_segment(const JournalSegment& segment) {
        const Sequence first = std::max(segment.first, from_);
        const auto summary = CFSGATE_TRY(summarize_segment(journal_, segment));
        const auto pass_rest = [&](Sequence from) {
            return summary && from < segment.end &&
                   pass(from, Sequence(segment.end.value() - 1), summary->earliest,
                        summary->latest);
        };
        if (pass_rest(first)) return {};
        const auto add = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
            const std::uint32_t time = CFSGATE_TRY(decode_record_head(payload)).time;
            if (pass(sequence, sequence, time, time)) return true;
            CFSGATE_TRY(add_postponed());
            CFSGATE_TRY(add_decoded(sequence, payload));
            last_ = sequence;
            return !pass_rest(Sequence(sequence.value() + 1));
        };
        CFSGATE_TRY(journal_.read_forward(segment, first, add));
        return {};
    }

    /// Accounts for these records by their times alone, if that is possible.
    bool pass(Sequence first, Sequence last, std::uint32_t earliest, std::uint32_t latest) {
        note_gap_before(first);
        switch (lookup_.effect_of(earliest, latest)) {
            case TimeLookup::Effect::DependsOnKind: return false;
            case TimeLookup::Effect::Extend:
                lookup_.add(last, latest, TimeLookup::Record::Runtime);
                break;
            case TimeLookup::Effect::Follow:
                if (!postponed_after_) postponed_after_ = Sequence(first.value() - 1);
                break;
        }
        last_ = last;
        return true;
    }

    /// The time has gone back, so it matters whether one of the passed records was a change.
    Status add_postponed() {
        const auto after = std::exchange(postponed_after_, std::nullopt);
        if (!after || !lookup_.has_open_match()) return {};
        return journal_.read(*after, last_, [this](Sequence sequence, std::string_view payload) {
            return lookup_.has_open_match() ? add_decoded(sequence, payload) : Status();
        });
    }

    Status add_decoded(Sequence sequence, std::string_view payload) {
        const HistoryRecord record = CFSGATE_TRY(describe_record(sequence, payload));
        lookup_.add(sequence, record.stamp.time, kind_of_record(record));
        return {};
    }

    void note_gap_before(Sequence next) {
        if (last_.value() + 1 < next.value()) lookup_.add_gap(Sequence(last_.value() + 1));
    }

    const JournalReader& journal_;
    TimeLookup& lookup_;
    const Sequence from_;
    Sequence last_;
    std::optional<Sequence> postponed_after_;
};

}  // namespace

Result<Sequence> find_state_at_time(const PastSource& source, const JournalReader& journal,
                                    std::uint32_t time, std::uint32_t now) {
    const auto [journal_start, journal_time] = CFSGATE_TRY(start_of_journal(source, journal));
    SaveCursor cursor = CFSGATE_TRY(SaveCursor::open({source, {}, journal_start}));
    const auto condensed = cursor.condensed_start();
    const bool uses_saves = condensed && condensed->sequence < journal_start;
    const HistoryPoint start =
        uses_saves ? *condensed : HistoryPoint{journal_start, {}, journal_time.value_or(0)};
    cursor.seek(start.sequence);
    const bool is_empty_tree = start.sequence == Sequence() && source.from_empty;
    TimeLookup lookup(time, now, start.sequence,
                      !is_empty_tree && (uses_saves || journal_time) && start.time <= time);
    const Sequence last =
        uses_saves ? CFSGATE_TRY(add_saves(cursor, journal_start, lookup)) : journal_start;
    CFSGATE_TRY(JournalTimes(journal, lookup, journal_start, last).add_all());
    return lookup.finish();
}

}  // namespace cfsgate::store
