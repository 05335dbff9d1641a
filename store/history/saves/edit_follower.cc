// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edit_follower.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <ranges>
#include <string_view>
#include <unordered_set>

#include "store/history/history.h"
#include "store/history/saves/save_cursor.h"

namespace cfsgate::store {
namespace {

/// Longer than the pause between two calls of one program that grouping.cc allows.
constexpr std::int64_t kQuietSeconds = 3;
constexpr std::int64_t kQuietTaskSeconds = 30;
/// A follower must also pass the records of runtime state, which wake nobody, before they expire.
constexpr std::int64_t kIdleSecondsMax = 60;
/// With more saves than this in memory, the oldest edits are taken to have ended.
constexpr std::uint64_t kFollowedBytes = 12ULL << 20;
constexpr std::size_t kRecordsPerRead = 10'000;

std::uint64_t memory_of(const DigestedSave& save) {
    return sizeof(save) + save.path.size() + (save.before ? save.before->text().size() : 0) +
           (save.after ? save.after->text().size() : 0);
}

template <class T>
void remove_marked(std::vector<T>& items, const std::vector<bool>& marks) {
    std::erase_if(items, [&](const T& item) { return marks[std::size_t(&item - items.data())]; });
    items.shrink_to_fit();
}

}  // namespace

EditFollower::EditFollower(std::string directory, IgnoredPaths ignored, FollowPosition start,
                           std::vector<std::string> paths, SharedIndex index, bool with_content)
    : directory_(std::move(directory)),
      ignored_(std::move(ignored)),
      start_(std::move(start)),
      paths_(std::move(paths)),
      index_(std::move(index)),
      with_content_(with_content),
      read_(start_.held.empty() ? start_.after : Sequence(start_.held.begin()->value() - 1)),
      taken_(start_.after) {}

Status EditFollower::read(Sequence current, std::int64_t now) {
    if (is_cut_) return {};
    Status done;
    if (read_ < current && bytes_ <= kFollowedBytes) {
        if (!live_) done = reopen(current, false);
        if (live_ && !read_journal(current)) done = reopen(current, true);
    }
    is_behind_ = read_ < current;
    if (!is_behind_) now_ = now;
    for (Arrival& arrival : arrivals_) {
        if (arrival.time == 0) arrival.time = now_;
    }
    return done;
}

Status EditFollower::read_journal(Sequence current) {
    Live& live = live_.value();
    std::vector<Save> saves;
    const Status done = live.tail.read(
        current, kRecordsPerRead, [&](Sequence sequence, std::string_view payload) -> Status {
            if (bytes_ > kFollowedBytes) return fail(Errno::Interrupted);
            saves.clear();
            CFSGATE_TRY(live.tracker.apply_record(sequence, payload, saves));
            add(saves, live.tracker.point());
            return {};
        });
    return bytes_ > kFollowedBytes ? Status() : done;
}

/// Reads one slice of the condensed history, or else begins to follow the journal. With `bridge`, it
/// reads all of that journal at once, which passes records that are missing or corrupt.
Status EditFollower::reopen(Sequence current, bool bridge) {
    live_.reset();
    const History history = CFSGATE_TRY(History::open(directory_, index_));
    SaveCursor cursor = CFSGATE_TRY(SaveCursor::open({history.source(), ignored_, current}));
    for (cursor.seek(read_); !cursor.is_in_journal(); read_ = cursor.position()) {
        SaveSlice<Save> slice = CFSGATE_TRY(cursor.newer());
        if (slice.gaps.empty()) {
            add(slice.saves, slice.reached);
            return {};
        }
        skip(read_, cursor.position());
    }
    SaveTracker tracker = CFSGATE_TRY(cursor.journal_start());
    skip(read_, tracker.point().sequence);
    read_ = std::max(read_, tracker.point().sequence);
    if (bridge) {
        CFSGATE_TRY(tracker.advance(current, [&](std::vector<Save>& saves) {
            add(saves, tracker.point());
            return Status();
        }));
        read_ = std::max(read_, current);
    }
    JournalTail tail(directory_, history.source().ids.store, tracker.point().sequence, index_);
    live_.emplace(Live{std::move(tracker), std::move(tail)});
    return {};
}

void EditFollower::add(std::vector<Save>& saves, const HistoryPoint& reached) {
    if (reached.sequence <= read_) return;
    std::vector<Save> due;
    for (Save& save : saves) {
        if (save.sequence <= read_) continue;
        if (save.kind == SaveKind::Jump) {
            // A state transfer is one record.
            if (save.sequence.value() > save.from.sequence.value() + 1)
                skip(std::max(read_, save.from.sequence), save.sequence);
        } else if ((save.sequence > start_.after || start_.held.contains(save.sequence)) &&
                   !ignored_.contains(save.path)) {
            due.push_back(std::move(save));
        }
    }
    for (DigestedSave& save : digest_saves(std::move(due))) {
        // Any file may later be moved to a selected path, so the paths do not decide this.
        if (!with_content_) save.drop_contents();
        bytes_ += memory_of(save);
        // Otherwise read() sets the time, because the clock of another node can be wrong.
        arrivals_.push_back(
            {is_behind_ ? save.stamp.time : 0, continuation_seconds(save.after, save.after_facts)});
        saves_.push_back(std::move(save));
    }
    read_ = reached.sequence;
    reached_ = reached;
    now_ = reached.time;
}

bool EditFollower::selects(const std::string& path) const {
    return std::ranges::any_of(paths_,
                               [&](const std::string& one) { return is_within(path, one); });
}

/// Counts the due records after `from` and up to `to` as lost.
void EditFollower::skip(Sequence from, Sequence to) {
    if (to <= from) return;
    lost_ += static_cast<std::uint64_t>(
        std::distance(start_.held.upper_bound(from), start_.held.upper_bound(to)));
    lost_ += to.value() - std::min(to, std::max(from, start_.after)).value();
}

/// A file that the group has left unfinished keeps it open, unless a later save has finished the file.
std::int64_t EditFollower::pause_of(const SaveGroup& group, const LatestSaves& latest) const {
    const Save& last = saves_[group.saves.back()];
    if (last.kind == SaveKind::Transferred) return -1;
    std::int64_t seconds = last.origin.mark.is_task() ? kQuietTaskSeconds : kQuietSeconds;
    std::set<std::string_view> seen;
    for (const std::size_t index : group.saves | std::views::reverse) {
        const std::string& path = saves_[index].path;
        if (!seen.insert(path).second) continue;
        seconds = std::max<std::int64_t>(
            seconds,
            std::min(arrivals_[index].open_seconds, arrivals_[latest.at(path)].open_seconds));
    }
    return seconds;
}

std::vector<bool> EditFollower::find_open(const std::vector<SaveGroup>& groups, Release release) {
    idle_seconds_ = kIdleSecondsMax;
    std::vector<bool> is_open(groups.size());
    if (release == Release::InOrder && !is_behind_) return is_open;
    LatestSaves latest;
    for (std::size_t index = 0; index < saves_.size(); ++index) latest[saves_[index].path] = index;
    std::unordered_set<std::string_view> ended_paths;
    const auto has_ended = [&](std::size_t index) {
        return ended_paths.contains(saves_[index].path);
    };
    for (std::size_t at = groups.size(); at-- > 0;) {
        const std::vector<std::size_t>& own = groups[at].saves;
        const std::int64_t pause = pause_of(groups[at], latest);
        const std::int64_t age = now_ - arrivals_[own.back()].time;
        // The clock may have been set back.
        is_open[at] = std::abs(age) <= pause && std::ranges::none_of(own, has_ended) &&
                      (release != Release::AtShutdown || pause > kQuietTaskSeconds);
        if (is_open[at]) {
            idle_seconds_ = std::min(idle_seconds_, pause - age + 1);
        } else {
            for (const std::size_t index : own) ended_paths.insert(saves_[index].path);
        }
    }
    return is_open;
}

std::vector<EndedEdit> EditFollower::take(std::size_t most, Release release) {
    const std::vector<SaveGroup> groups = group_saves(saves_);
    const std::vector<bool> is_open = find_open(groups, release);
    std::vector<EndedEdit> ended;
    std::vector<bool> is_taken(saves_.size());
    const bool was_full = bytes_ > kFollowedBytes;
    is_cut_ = false;
    Sequence previous;
    for (std::size_t at = 0; at < groups.size(); ++at) {
        const SaveGroup& group = groups[at];
        const Sequence record = saves_[group.saves.back()].sequence;
        if (record != previous) {
            const bool is_held = is_open[at] && !(was_full && bytes_ > kFollowedBytes / 2);
            if (is_held && release != Release::InOrder) continue;
            is_cut_ = !is_held && ended.size() >= most;
            if (is_held || is_cut_) break;
        }
        previous = record;
        taken_ = std::max(taken_, record);
        EndedEdit one{make_edit(saves_, group), {}};
        select_files(one.edit, [this](const std::string& path) { return selects(path); });
        for (const std::size_t index : group.saves) {
            is_taken[index] = true;
            bytes_ -= memory_of(saves_[index]);
            one.records.push_back(saves_[index].sequence);
        }
        if (!ended.empty() && ended.back().edit.sequence == record) {
            std::ranges::move(one.edit.files, std::back_inserter(ended.back().edit.files));
        } else if (!one.edit.files.empty()) {
            ended.push_back(std::move(one));
        }
    }
    remove_marked(saves_, is_taken);
    remove_marked(arrivals_, is_taken);
    return ended;
}

FollowPosition EditFollower::position() const {
    const Sequence settled = saves_.empty() ? read_ : Sequence(saves_.front().sequence.value() - 1);
    FollowPosition position{std::max(taken_, settled),
                            {start_.held.upper_bound(read_), start_.held.end()}};
    for (const Save& save : saves_) {
        if (save.sequence <= position.after) position.held.insert(save.sequence);
    }
    return position;
}

}  // namespace cfsgate::store
