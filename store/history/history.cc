// SPDX-License-Identifier: Apache-2.0
#include "store/history/history.h"

#include <algorithm>
#include <map>
#include <utility>

#include "store/base/clock.h"
#include "store/base/numbers.h"
#include "store/change/record.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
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

class Filter {
public:
    explicit Filter(const HistoryQuery& query) : query_(query) {}

    bool passes(const HistoryRecord& record) const {
        if (record.stamp.time < query_.since || record.stamp.time > query_.until) return false;
        if (query_.from && query_.oldest_first && record.sequence <= *query_.from) return false;
        if (query_.from && !query_.oldest_first && record.sequence >= *query_.from) return false;
        return concerns(record, {query_.path});
    }
    /// Nothing of the segment can pass.
    bool skips(const JournalSegment& segment) const {
        if (!query_.from) return false;
        if (query_.oldest_first) return segment.end.value() <= query_.from->value() + 1;
        return segment.first >= *query_.from;
    }

private:
    const HistoryQuery& query_;
};

/// A repair leaves a number without a record behind the journal that it found; nothing is missing there.
std::optional<HistoryGap> gap_behind(const JournalSegment& segment, const SegmentInfo& read,
                                     const JournalReader& journal) {
    const Sequence next(read.first.value() + read.records);
    if (segment.end == Sequence(UINT64_MAX) || next >= segment.end) return {};
    const auto& all = journal.segments();
    const bool next_is_there = std::any_of(all.begin(), all.end(), [&](const JournalSegment& one) {
        return one.number == segment.number + 1;
    });
    if (next_is_there && !read.torn && !read.cut_short()) return {};
    return HistoryGap{next, Sequence(segment.end.value() - 1)};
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

/// The times of the records around gaps: what is missing there is of the time between them.
class Surroundings {
public:
    using Place = std::pair<Sequence, std::uint32_t>;
    void add(const Place& record) { times_.insert(record); }
    bool may_pass(const HistoryGap& gap, const HistoryQuery& query) const {
        const auto behind = times_.find(Sequence(gap.last.value() + 1));
        if (behind != times_.end() && behind->second < query.since) return false;
        const auto before = times_.find(Sequence(gap.first.value() - 1));
        return gap.first == Sequence() || before == times_.end() || before->second <= query.until;
    }

private:
    std::map<Sequence, std::uint32_t> times_;  ///< of the first and last record of each segment
};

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

Result<History> History::open(const std::string& directory) {
    const StateFile state = CFSGATE_TRY(read_state_file(directory));
    return History(PastSource{directory, state.ids, state.from_empty},
                   CFSGATE_TRY(HistoryPin::take(directory)));
}

Result<std::vector<HistoryRecord>> History::find(const HistoryQuery& query,
                                                 std::vector<HistoryGap>* gaps) const {
    std::vector<HistoryGap> found;
    auto records = persistently([&] {
        found.clear();
        return try_find(query, found);
    });
    if (gaps != nullptr) *gaps = std::move(found);
    return records;
}

Result<std::vector<HistoryRecord>> History::try_find(const HistoryQuery& query,
                                                     std::vector<HistoryGap>& gaps) const {
    const JournalReader journal = CFSGATE_TRY(this->journal());
    std::vector<JournalSegment> segments = journal.segments();
    if (!query.oldest_first) std::reverse(segments.begin(), segments.end());
    const Filter filter(query);
    std::vector<HistoryRecord> found;
    Surroundings surroundings;
    for (const JournalSegment& segment : segments) {
        if (found.size() >= query.most) break;
        if (filter.skips(segment)) continue;
        std::vector<HistoryRecord> here;
        std::optional<Surroundings::Place> last;
        const SegmentInfo read = CFSGATE_TRY(
            journal.read(segment, [&](Sequence sequence, std::string_view payload) -> Status {
                HistoryRecord record = CFSGATE_TRY(describe_record(sequence, payload));
                if (!last) surroundings.add({sequence, record.stamp.time});
                last = {sequence, record.stamp.time};
                if (filter.passes(record)) here.push_back(std::move(record));
                return {};
            }));
        if (auto fault = hidden_by_fault(segment, read)) return tl::unexpected(*fault);
        if (last) surroundings.add(*last);
        for (const auto& gap : {gap_before(segment, journal), gap_behind(segment, read, journal)}) {
            if (gap) gaps.push_back(*gap);
        }
        if (!query.oldest_first) std::reverse(here.begin(), here.end());
        std::move(here.begin(), here.end(), std::back_inserter(found));
    }
    std::erase_if(gaps, [&](const HistoryGap& gap) { return !surroundings.may_pass(gap, query); });
    if (found.size() > query.most) found.resize(query.most);
    return found;
}

Result<Sequence> History::locate(const Position& position) const {
    return persistently([&]() -> Result<Sequence> {
        if (const auto* version = std::get_if<Version>(&position)) return locate_version(*version);
        if (const auto* sequence = std::get_if<Sequence>(&position)) return *sequence;
        if (const auto* name = std::get_if<std::string>(&position)) return locate_snapshot(*name);
        return locate_time(std::get<At>(position));
    });
}

/// The newest place that has it: after a takeover or a repair a version can come again. What a repair has
/// kept is a snapshot behind all records, and perhaps nothing else can be had of that version.
///
/// The versions of a tree only rise. If a lower one follows, another tree has taken the place of the one here, as when
/// this host joins a cluster. Other nodes mean something else by a version from before that.
Result<Sequence> History::locate_version(Version version) const {
    const JournalReader journal = CFSGATE_TRY(this->journal());
    const auto& segments = journal.segments();
    std::optional<Sequence> found;
    Sequence lower;  // the newest place with a lower version
    const auto look = [&](Sequence at, Version there) {
        if (there == version) found = std::max(at, found.value_or(at));
        if (there < version) lower = std::max(at, lower);
    };
    for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment) {
        CFSGATE_TRY(
            journal.read(*segment, [&](Sequence sequence, std::string_view payload) -> Status {
                look(sequence, CFSGATE_TRY(decode_record_head(payload)).version);
                return {};
            }));
        if (found) break;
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

Result<Sequence> History::locate_time(const At& at) const {
    const JournalReader journal = CFSGATE_TRY(this->journal());
    if (journal.segments().empty()) return fail(Errno::NotFound, "the journal is missing");
    return find_state_at_time(source_, journal, at.time, at.now);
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
                                const std::function<Sequence()>& last) {
    const auto history = CFSGATE_TRY(History::open(directory));
    if (auto* at = std::get_if<At>(&position)) at->now = system_wall_clock()();
    const Sequence sequence = CFSGATE_TRY(history.locate(position));
    if (sequence > last()) {
        return fail(Errno::NotFound,
                    "journal record " + std::to_string(sequence.value()) + " does not exist");
    }
    return history.state_at(sequence);
}

}  // namespace cfsgate::store
