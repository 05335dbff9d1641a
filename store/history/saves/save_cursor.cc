// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/save_cursor.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>

#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/history/past_tree.h"
#include "store/history/saves/condense.h"
#include "store/history/saves/grouping.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kForwardSliceBytes = 4ULL << 20;
/// Usually enough for all saves since the last snapshot. It changes no result.
constexpr std::uint64_t kCachedContentBytes = 10ULL << 20;
/// A journal with more saves, as after condensing has failed, is replayed once for each such slice.
constexpr std::size_t kJournalSliceSaves = 32768;

HistoryPoint point_after(const Save& save) {
    return {save.sequence, save.version, save.stamp.time};
}

}  // namespace

Result<SaveCursor> SaveCursor::open(SaveSource source) {
    SaveLog log = CFSGATE_TRY(SaveLog::open(source.files));
    return SaveCursor(std::move(source), std::move(log));
}

Sequence SaveCursor::condensed_end() const {
    return log_.parts().empty() ? Sequence() : log_.parts().back().header.end.sequence;
}

std::optional<HistoryPoint> SaveCursor::condensed_start() const {
    return log_.parts().empty() ? std::nullopt : std::optional(log_.parts().front().header.start);
}

Result<SaveTracker> SaveCursor::journal_start() const {
    return tracker_after(source_.files, log_, source_.ignored);
}

/// A point that was taken from a snapshot has the tree's mtime, which a program can set to any
/// value. The saves that end there have the time of the record.
HistoryPoint SaveCursor::with_record_time(const HistoryPoint& point) const {
    const auto part = std::ranges::find(
        log_.parts(), point.sequence, [](const SavesPart& one) { return one.header.end.sequence; });
    return part == log_.parts().end() ? point : part->header.end;
}

void SaveCursor::seek_past_edits_of(Sequence record) {
    std::int64_t latest = INT64_MAX;
    for (const SavesPart& part : log_.parts()) {
        const HistoryPoint& end = part.header.end;
        if (end.time > latest) return seek(std::min(end.sequence, source_.current));
        if (latest == INT64_MAX && end.sequence >= record) latest = end.time + kEditSecondsMax;
    }
    seek(source_.current);
}

// --- Backwards ---

std::vector<Error> SaveCursor::unusable_files_before() const {
    std::vector<Error> errors;
    for (const SaveLog::Unusable& unusable : log_.unusable()) {
        if (unusable.file < saves_file_name(position_)) errors.push_back(unusable.why);
    }
    return errors;
}

bool SaveCursor::has_older() const {
    const auto oldest = condensed_start();
    return position_ > (oldest ? oldest->sequence : journal_floor_) ||
           !unusable_files_before().empty();
}

Result<SaveSlice<DigestedSave>> SaveCursor::older(const SaveFilter& filter) {
    auto slice = position_ > journal_floor_ ? older_in_journal(filter) : older_in_files(filter);
    if (slice) position_ = std::min(position_, slice->reached.sequence);
    return slice;
}

void SaveCursor::Replay::add(std::vector<Save>& saves) {
    for (Save& save : saves) {
        if (save.kind == SaveKind::Jump) continue;
        recent_bytes += weight_of(save);
        recent.push_back(std::move(save));
    }
    if (recent_bytes <= kCachedContentBytes) return;
    // Folding first avoids hashing a large file once for each of its writes.
    fold_writes(recent);
    recent_bytes = 0;
    for (const Save& save : recent) recent_bytes += weight_of(save);
    if (recent_bytes <= kCachedContentBytes / 2) return;
    recent_bytes = 0;
    for (DigestedSave& save : digest_saves(std::exchange(recent, {})))
        digested.emplace_back(std::move(save)).drop_contents();
    while (digested.size() > kJournalSliceSaves &&
           digested.front().sequence < digested.back().sequence) {
        start = point_after(digested.front());
        while (digested.front().sequence == start.sequence) digested.pop_front();
    }
}

Status SaveCursor::replay_journal() {
    replay_.reset();
    SaveTracker tracker = CFSGATE_TRY(journal_start());
    journal_floor_ = tracker.point().sequence;
    Replay replay{with_record_time(tracker.point()), position_};
    const Status read = tracker.advance(position_, [&](std::vector<Save>& saves) {
        replay.add(saves);
        return Status();
    });
    if (!read && !is_unreadable(read.error())) return tl::unexpected(read.error());
    if (!read) replay.gaps.push_back(read.error());
    replay_ = std::move(replay);
    return {};
}

Result<SaveSlice<DigestedSave>> SaveCursor::older_in_journal(const SaveFilter& filter) {
    if (!replay_ || replay_->end != position_) CFSGATE_TRY(replay_journal());
    const Replay& replay = replay_.value();
    const auto accepts = [&](const Save& save) { return filter.accepts(save); };
    std::vector<Save> recent;
    std::ranges::copy_if(replay.recent, std::back_inserter(recent), accepts);
    fold_writes(recent);
    SaveSlice<DigestedSave> slice{replay.start, digest_saves(std::move(recent)), replay.gaps};
    const auto recent_count = std::ssize(slice.saves);
    std::ranges::copy_if(replay.digested, std::back_inserter(slice.saves), accepts);
    std::rotate(slice.saves.begin(), slice.saves.begin() + recent_count, slice.saves.end());
    return slice;
}

Result<SaveSlice<DigestedSave>> SaveCursor::older_in_files(const SaveFilter& filter) const {
    using Slice = SaveSlice<DigestedSave>;
    const auto part = std::find_if(
        log_.parts().rbegin(), log_.parts().rend(),
        [this](const SavesPart& one) { return one.header.start.sequence < position_; });
    if (part == log_.parts().rend()) return Slice{{}, {}, unusable_files_before()};
    if (const HistoryPoint& end = part->header.end; end.sequence < position_) {
        const Error missing{Errno::NotFound,
                            "journal records " + std::to_string(end.sequence.value() + 1) + " to " +
                                std::to_string(position_.value()) + " are missing"};
        return Slice{end, {}, {missing}};
    }
    SaveFilter unread = filter;
    unread.save = [&](const Save& save) {
        return save.sequence <= position_ && save.kind != SaveKind::Jump &&
               (!filter.save || filter.save(save)) && !source_.ignored.contains(save.path);
    };
    const HistoryPoint start = with_record_time(part->header.start);
    auto saves = log_.read(*part, std::move(unread));
    if (!saves && !is_unreadable(saves.error())) return tl::unexpected(saves.error());
    if (!saves) return Slice{start, {}, {saves.error()}};
    fold_writes(*saves);
    Slice slice{start, digest_saves(std::move(*saves))};
    for (DigestedSave& save : slice.saves) save.drop_contents();
    return slice;
}

Status SaveCursor::load(const std::vector<WantedContent>& wanted) const {
    std::multimap<std::pair<Sequence, std::string_view>, const WantedContent*> missing;
    std::set<std::string_view> paths;
    for (const WantedContent& one : wanted) {
        missing.insert({{one.record, one.path}, &one});
        paths.insert(one.path);
    }
    const auto deliver = [&](const std::vector<Save>& saves) {
        for (const Save& save : saves) {
            while (const auto node = missing.extract({save.sequence, save.path})) {
                SavedEntry& entry = *node.mapped()->entry;
                const std::optional<SavedEntry>& found = save.*node.mapped()->side;
                if (!found || found->inode != entry.inode || found->version != entry.version)
                    return Status(not_in_history(save.sequence));
                entry = *found;
            }
        }
        return Status();
    };
    const SaveFilter filter{
        .path = [&](const std::string& path) { return paths.contains(path); },
        .save = [&](const Save& save) { return missing.contains({save.sequence, save.path}); }};
    for (const SavesPart& part : log_.parts()) {
        if (missing.empty() || missing.begin()->first.first > part.header.end.sequence) continue;
        const std::vector<Save> saves = CFSGATE_TRY(log_.read(part, filter));
        CFSGATE_TRY(deliver(saves));
    }
    if (missing.empty()) return {};
    SaveTracker tracker = CFSGATE_TRY(journal_start());
    CFSGATE_TRY(tracker.advance(missing.rbegin()->first.first, deliver));
    if (missing.empty()) return {};
    return not_in_history(missing.begin()->first.first);
}

// --- Forwards ---

Result<SaveSlice<Save>> SaveCursor::newer(const SaveFilter& filter) {
    auto slice = is_in_journal() ? newer_in_journal(filter) : newer_in_files(filter);
    if (slice) position_ = slice->reached.sequence;
    return slice;
}

Result<SaveSlice<Save>> SaveCursor::newer_in_files(const SaveFilter& filter) const {
    using Slice = SaveSlice<Save>;
    const SavesPart& part = *std::ranges::find_if(
        log_.parts(), [this](const SavesPart& one) { return one.header.end.sequence > position_; });
    if (part.header.start.sequence > position_)
        return Slice{
            part.header.start, {}, {not_in_history(Sequence(position_.value() + 1)).value()}};
    HistoryPoint end = part.header.end;
    std::uint64_t bytes = 0;
    SaveFilter unread = filter;
    unread.save = [&](const Save& save) {
        if (save.sequence <= position_ || save.sequence > end.sequence) return false;
        if (filter.save && !filter.save(save)) return false;
        bytes += weight_of(save);
        if (bytes > kForwardSliceBytes) end = point_after(save);
        return true;
    };
    auto saves = log_.read(part, std::move(unread));
    if (saves) return Slice{end, std::move(*saves)};
    if (!is_damage(saves.error())) return tl::unexpected(saves.error());
    return Slice{part.header.end, {}, {saves.error()}};
}

Result<SaveSlice<Save>> SaveCursor::newer_in_journal(const SaveFilter& filter) const {
    SaveTracker tracker = CFSGATE_TRY(SaveTracker::open(source_.files, position_, source_.ignored));
    std::vector<Save> found;
    std::uint64_t bytes = 0;
    const Status read = tracker.advance(source_.current, [&](std::vector<Save>& saves) -> Status {
        for (Save& save : saves) {
            if (!filter.accepts(save)) continue;
            bytes += weight_of(save);
            found.push_back(std::move(save));
        }
        return bytes > kForwardSliceBytes ? fail(Errno::Interrupted) : Status();
    });
    if (!read && bytes <= kForwardSliceBytes) return tl::unexpected(read.error());
    return SaveSlice<Save>{tracker.point(), std::move(found)};
}

Result<SavedState> SaveCursor::first_state() const {
    const Sequence from = std::min(position_, source_.current);
    for (const SavesPart& part : log_.parts()) {
        if (part.header.end.sequence <= from) continue;
        auto state = log_.state_at(std::max(from, part.header.start.sequence));
        if (state ||
            (state.error().code != Errno::NotFound && state.error().code != Errno::Corrupt))
            return state;
    }
    const SaveTracker tracker =
        CFSGATE_TRY(tracker_after(source_.files, log_, source_.ignored, from));
    PathTree tree = CFSGATE_TRY(tracker.tree());
    return SavedState{tracker.point(), std::move(tree), source_.ignored};
}

}  // namespace cfsgate::store
