// SPDX-License-Identifier: Apache-2.0
#include "store/history/history.h"

#include <algorithm>
#include <utility>

#include "store/base/clock.h"
#include "store/base/numbers.h"
#include "store/change/record.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
#include "store/history/segment_summary.h"
#include "store/history/time_search.h"
#include "store/model/path.h"

namespace cfsgate::store {
namespace {

struct DescribeOperation {
    HistoryRecord& to;

    void as(HistoryRecord::Kind kind, const std::string& path) const {
        to.kind = kind;
        to.path = path;
    }
    void operator()(const CreateFile& op) const { as(HistoryRecord::Kind::Create, op.path); }
    void operator()(const WriteFile& op) const {
        as(HistoryRecord::Kind::Write, op.path);
        to.offset = op.offset;
        to.bytes = static_cast<std::uint32_t>(op.data.size());
        to.truncate = op.truncate;
    }
    void operator()(const MakeDirectory& op) const {
        as(HistoryRecord::Kind::MakeDirectory, op.path);
    }
    void operator()(const Delete& op) const { as(HistoryRecord::Kind::Delete, op.path); }
    void operator()(const Rename& op) const {
        as(HistoryRecord::Kind::Rename, op.path);
        to.target = op.target;
    }
    void operator()(const SetMtime& op) const {
        as(HistoryRecord::Kind::SetMtime, op.path);
        to.mtime = op.mtime;
    }
    void operator()(const Unlock& op) const { as(HistoryRecord::Kind::Unlock, op.path); }
};

bool is_at_or_below(const std::vector<std::string_view>& path, std::string_view of) {
    const auto components = path_components(of);
    return components.size() >= path.size() &&
           std::equal(path.begin(), path.end(), components.begin());
}

/// A repair leaves a number without a record behind the journal that it found; nothing is missing there.
std::optional<HistoryGap> gap_behind(const JournalSegment& segment,
                                     const std::optional<EarlyEnd>& end,
                                     const JournalReader& journal) {
    if (!end || segment.end == Sequence(UINT64_MAX)) return {};
    if (journal.find(segment.number + 1) != nullptr && !end->is_abrupt) return {};
    return HistoryGap{end->next, Sequence(segment.end.value() - 1)};
}

/// A segment without a good header does not say where it begins.
std::optional<HistoryGap> gap_before(const JournalSegment& segment, const JournalReader& journal) {
    const bool is_oldest = segment.number == journal.segments().front().number;
    if (!is_oldest || segment.first <= Sequence(1)) return {};
    // One that lies further back is left over: what followed it was pruned.
    const auto& bad = journal.unreadable();
    const bool is_behind_one = std::any_of(
        bad.begin(), bad.end(), [&](const auto& one) { return one.number + 1 == segment.number; });
    if (!is_behind_one) return {};
    return HistoryGap{Sequence(), Sequence(segment.first.value() - 1)};
}

/// `unknown` if the record cannot be read.
std::uint32_t time_of_record(const JournalReader& journal, std::uint64_t record,
                             std::uint32_t unknown) {
    std::uint32_t time = unknown;
    const auto take = [&](Sequence, std::string_view payload) -> Status {
        time = CFSGATE_TRY(decode_record_head(payload)).time;
        return {};
    };
    return journal.read(Sequence(record - 1), Sequence(record), take) ? time : unknown;
}

/// The missing records are from the time between their neighbors.
bool may_hide_match(const JournalReader& journal, const HistoryGap& gap,
                    const HistoryQuery& query) {
    return time_of_record(journal, gap.last.value() + 1, UINT32_MAX) >= query.since &&
           (gap.first <= Sequence(1) ||
            time_of_record(journal, gap.first.value() - 1, 0) <= query.until);
}

Result<std::vector<HistoryRecord>> find_records(const JournalReader& journal,
                                                const HistoryQuery& query,
                                                std::vector<HistoryGap>& gaps) {
    const std::vector<std::string> paths{query.path};
    std::vector<HistoryRecord> found;
    const auto add = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
        const std::uint32_t time = CFSGATE_TRY(decode_record_head(payload)).time;
        if (time < query.since || time > query.until) return true;
        HistoryRecord record = CFSGATE_TRY(describe_record(sequence, payload));
        if (query.path.empty() || concerns(record, paths)) found.push_back(std::move(record));
        return found.size() < query.most;
    };
    const bool ascends = query.oldest_first;
    const Sequence from = query.from.value_or(Sequence(ascends ? 0 : UINT64_MAX));
    std::vector<JournalSegment> segments = journal.segments();
    if (!ascends) std::reverse(segments.begin(), segments.end());
    for (const JournalSegment& segment : segments) {
        if (found.size() >= query.most) break;
        if (ascends ? segment.end.value() - 1 <= from.value() : segment.first >= from) continue;
        const auto end =
            CFSGATE_TRY(ascends ? journal.read_forward(segment, Sequence(from.value() + 1), add)
                                : journal.read_backward(segment, from, add));
        for (const auto& gap : {gap_before(segment, journal), gap_behind(segment, end, journal)}) {
            if (gap && may_hide_match(journal, *gap, query)) gaps.push_back(*gap);
        }
    }
    return found;
}

/// A search that has met damage is repeated without the store's index. It then sees what a start would:
/// each segment up to its first corrupt record.
template <class F>
auto search_journal(const PastSource& source, const F& search) {
    SharedIndex index = source.index;
    return persistently([&]() -> std::invoke_result_t<F, const JournalReader&> {
        auto journal = JournalReader::open(source.directory, source.ids.store, index);
        if (!journal) return tl::unexpected(journal.error());
        auto found = search(*journal);
        if (!found && is_damage(found.error())) index.reset();
        return found;
    });
}

Result<std::uint64_t> need_number(std::string_view text) {
    if (const auto number = parse_number(text)) return *number;
    return fail(Errno::Invalid, "'" + std::string(text) + "' is not a valid number");
}

}  // namespace

Result<HistoryRecord> describe_record(Sequence sequence, std::string_view payload) {
    HistoryRecord found;
    found.sequence = sequence;
    if (is_takeover_record(payload)) {
        const TakeoverRecord record = CFSGATE_TRY(decode_takeover_record(payload));
        found.kind = HistoryRecord::Kind::Takeover;
        found.version = record.head.version;
        found.stamp.time = record.time;
        found.from = record.from;
        found.removed = record.removed.size();
        found.put = record.entries.size();
        return found;
    }
    const JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
    found.version = record.version;
    found.stamp = record.stamp;
    if (!record.note.empty()) {
        const ChangeNote note = CFSGATE_TRY(decode_change_note(record.note));
        found.origin = note.origin;
        // Earlier versions kept notes for NFS alone.
        if (found.origin.door == Door::Unknown) found.origin.door = Door::Nfs;
    }
    std::visit(DescribeOperation{found}, record.operation);
    return found;
}

bool concerns(const HistoryRecord& record, const std::vector<std::string>& paths) {
    if (record.kind == HistoryRecord::Kind::Takeover) return true;
    return std::any_of(paths.begin(), paths.end(), [&](const std::string& path) {
        const auto components = path_components(path);
        if (is_at_or_below(components, record.path)) return true;
        if (record.kind != HistoryRecord::Kind::Rename) return false;
        // A directory above it may have been renamed, with all that is in it.
        return is_at_or_below(components, record.target) ||
               is_at_or_below(path_components(record.path), path) ||
               is_at_or_below(path_components(record.target), path);
    });
}

std::string_view to_string(HistoryRecord::Kind kind) {
    switch (kind) {
        case HistoryRecord::Kind::Create: return "create";
        case HistoryRecord::Kind::Write: return "write";
        case HistoryRecord::Kind::MakeDirectory: return "mkdir";
        case HistoryRecord::Kind::Delete: return "delete";
        case HistoryRecord::Kind::Rename: return "rename";
        case HistoryRecord::Kind::SetMtime: return "mtime";
        case HistoryRecord::Kind::Unlock: return "unlock";
        case HistoryRecord::Kind::Takeover: return "takeover";
    }
    return "unknown";
}

Result<Position> parse_position(std::string_view text) {
    if (text.starts_with(kTimePositionPrefix)) {
        const std::uint64_t time =
            CFSGATE_TRY(need_number(text.substr(kTimePositionPrefix.size())));
        return Position(At{static_cast<std::uint32_t>(std::min<std::uint64_t>(time, UINT32_MAX))});
    }
    if (text.starts_with('#')) {
        return Position(Sequence(CFSGATE_TRY(need_number(text.substr(1)))));
    }
    const bool is_number =
        std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
    if (text.empty() || !is_number) {
        if (text.empty()) return fail(Errno::Invalid, "missing position after '@'");
        return Position(std::string(text));
    }
    return Position(Version(CFSGATE_TRY(need_number(text))));
}

Result<History> History::open(const std::string& directory, SharedIndex index) {
    const StateFile state = CFSGATE_TRY(read_state_file(directory));
    HistoryPin pin = CFSGATE_TRY(HistoryPin::take(directory));
    return History({directory, state.ids, state.from_empty, std::move(index)}, std::move(pin));
}

Result<std::vector<HistoryRecord>> History::find(const HistoryQuery& query,
                                                 std::vector<HistoryGap>* gaps) const {
    std::vector<HistoryGap> found;
    auto records = search_journal(source_, [&](const JournalReader& journal) {
        found.clear();
        return find_records(journal, query, found);
    });
    if (gaps != nullptr) *gaps = std::move(found);
    return records;
}

Result<std::vector<HistoryGap>> History::find_gaps() const {
    using Gaps = std::vector<HistoryGap>;
    return search_journal(source_, [](const JournalReader& journal) -> Result<Gaps> {
        const auto skip = [](Sequence, std::string_view) -> Result<bool> { return true; };
        Gaps gaps;
        for (const JournalSegment& segment : journal.segments()) {
            const auto end = CFSGATE_TRY(journal.read_forward(segment, segment.first, skip));
            if (const auto gap = gap_before(segment, journal)) gaps.push_back(*gap);
            if (const auto gap = gap_behind(segment, end, journal)) gaps.push_back(*gap);
        }
        return gaps;
    });
}

Result<Sequence> History::locate(const Position& position) const {
    if (const auto* sequence = std::get_if<Sequence>(&position)) return *sequence;
    if (const auto* name = std::get_if<std::string>(&position)) return locate_snapshot(*name);
    return search_journal(source_, [&](const JournalReader& journal) -> Result<Sequence> {
        const auto* const at = std::get_if<At>(&position);
        if (at == nullptr) return locate_version(journal, std::get<Version>(position));
        if (journal.segments().empty()) return fail(Errno::NotFound, "the journal is missing");
        return find_state_at_time(source_, journal, at->time, at->now);
    });
}

/// The newest place that has it: after a takeover or a repair a version can come again. What a repair has
/// kept is a snapshot behind all records, and perhaps nothing else can be had of that version.
///
/// The versions of a tree only rise. If a lower one follows, another tree has taken the place of the one here, as when
/// this host joins a cluster. Other nodes mean something else by a version from before that.
Result<Sequence> History::locate_version(const JournalReader& journal, Version version) const {
    const auto& segments = journal.segments();
    std::optional<Sequence> found;
    Sequence lower;  // the newest place with a lower version
    const auto look = [&](Sequence at, Version there) {
        if (there == version) found = std::max(at, found.value_or(at));
        if (there < version) lower = std::max(at, lower);
    };
    const auto visit = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
        look(sequence, CFSGATE_TRY(decode_record_head(payload)).version);
        return true;
    };
    for (auto segment = segments.rbegin(); segment != segments.rend() && !found; ++segment) {
        const auto summary = CFSGATE_TRY(summarize_segment(journal, *segment));
        if (summary && summary->lowest > version) continue;
        const auto read = journal.read_forward(*segment, segment->first, visit);
        // A snapshot or the saves may have a version that the disk cannot read here.
        if (!read && read.error().code != Errno::InputOutput) return tl::unexpected(read.error());
    }
    for (const SnapshotFile& snapshot : CFSGATE_TRY(snapshots())) {
        if (found && snapshot.journal <= *found) continue;
        const auto header = read_snapshot_header(source_.directory + "/" + snapshot.file);
        if (header) look(header->journal, header->head.version);
    }
    if (!found) {
        const SaveLog log = CFSGATE_TRY(SaveLog::open(source_));
        CFSGATE_TRY(log.for_each_range([&](const HistoryPoint& first, const HistoryPoint& last) {
            if (first.version <= version && version <= last.version) {
                look(Sequence(first.sequence.value() + (version.value() - first.version.value())),
                     version);
            }
            look(first.sequence, first.version);
            return !found;
        }));
    }
    if (found && lower <= *found) return *found;
    if (found) {
        return fail(Errno::NotFound, "version " + std::to_string(version.value()) +
                                         " in this node's history belongs to a state that was "
                                         "later replaced; to select it anyway, use #" +
                                         std::to_string(found->value()));
    }
    if (version == TreeHead().version && source_.from_empty) return Sequence(0);
    return fail(Errno::NotFound,
                "this node's history has no version " + std::to_string(version.value()) +
                    "; list the available versions with cfsgate history or cfsgate snapshot list");
}

Result<Sequence> History::locate_snapshot(const std::string& name) const {
    for (const SnapshotFile& snapshot : CFSGATE_TRY(snapshots())) {
        if (snapshot.name == name) return snapshot.journal;
    }
    return fail(Errno::NotFound, "'" + name + "': no such snapshot; see cfsgate snapshot list");
}

Result<PastState> History::state_at(Sequence at) const {
    auto tree = tree_at(at);
    if (tree) {
        auto purges = CFSGATE_TRY(purged());
        return PastState{std::make_unique<MemoryTree>(std::move(*tree)), std::move(purges)};
    }
    if (tree.error().code != Errno::NotFound && !is_damage(tree.error()))
        return tl::unexpected(tree.error());
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source_));
    if (!log.covers(at)) return tl::unexpected(tree.error());
    return build_past_state(CFSGATE_TRY(log.state_at(at)));
}

Result<PastState> load_state_at(const std::string& directory, Position position,
                                const std::function<Sequence()>& last, SharedIndex index) {
    const auto history = CFSGATE_TRY(History::open(directory, std::move(index)));
    if (auto* at = std::get_if<At>(&position)) at->now = system_wall_clock()();
    const Sequence sequence = CFSGATE_TRY(history.locate(position));
    if (sequence > last()) {
        return fail(Errno::NotFound,
                    "journal record " + std::to_string(sequence.value()) + " does not exist");
    }
    return history.state_at(sequence);
}

}  // namespace cfsgate::store
