// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/group_reader.h"

#include <algorithm>
#include <iterator>

#include "store/history/saves/condense.h"

namespace cfsgate::store {
namespace {

/// With more saves than this in memory, the newest group is returned although it may be incomplete.
constexpr std::size_t kHeldSavesMax = 262144;
/// The same for a listing, without the group's own saves.
constexpr std::size_t kListedSavesMax = 8192;
/// A listing judges a group with at least so much of the day before it, wherever a snapshot has
/// divided the history. This bounds its work. A thorough search does not rely on it.
constexpr std::uint64_t kContextBytes = 4ULL << 20;
/// All held saves are grouped again after a read, so a read may multiply them by this.
constexpr std::size_t kReadGrowth = 8;

}  // namespace

bool GroupReader::has_read_all_of(const SaveGroup& group, std::int64_t margin_seconds) const {
    // After an overflow, every edit is partial anyway.
    const std::int64_t from =
        options_.is_thorough && !has_overflowed_
            ? std::min({group.earliest, group.earliest_other, group.earliest_inferred})
            : group.earliest;
    return !cursor_.has_older() || reached_time_ < from - margin_seconds;
}

bool GroupReader::needs_older() const {
    if (due_.empty()) return cursor_.has_older() && cursor_.position() > options_.after;
    const SaveGroup& group = *due_.back().group;
    return held_saves_ <= kHeldSavesMax &&
           (options_.is_thorough || held_saves_ - group.saves.size() <= kListedSavesMax) &&
           !has_read_all_of(group, due_bytes_ < kContextBytes ? kEditSecondsMax : 0);
}

Status GroupReader::read_more() {
    std::vector<std::vector<DigestedSave>> slices;
    const std::size_t kept = held_saves_;
    do {
        const Sequence last = cursor_.position();
        SaveSlice<DigestedSave> slice = CFSGATE_TRY(cursor_.older(options_.filter));
        reached_time_ = slice.reached.time;
        for (Error& gap : slice.gaps) gaps_.push_back({last, std::move(gap.detail)});
        for (const Save& save : slice.saves) due_bytes_ += weight_of(save);
        held_saves_ += slice.saves.size();
        slices.push_back(std::move(slice.saves));
    } while (held_saves_ < kReadGrowth * kept && needs_older());
    if (held_saves_ == kept) return {};
    saves_.resize(kept);
    is_passed_.resize(kept);
    is_passed_.insert(is_passed_.begin(), held_saves_ - kept, false);
    slices.insert(slices.begin(), std::move(saves_));
    saves_ = std::move(slices.back());
    saves_.reserve(held_saves_);
    for (slices.pop_back(); !slices.empty(); slices.pop_back())
        std::ranges::move(slices.back(), std::back_inserter(saves_));
    regroup();
    return {};
}

void GroupReader::regroup() {
    groups_ = group_saves(saves_);
    due_.clear();
    for (SaveGroup& group : groups_) {
        std::erase_if(group.saves, [this](std::size_t index) -> bool { return is_passed_[index]; });
        if (group.saves.empty()) continue;
        const auto last =
            std::find_if(group.saves.rbegin(), group.saves.rend(),
                         [this](std::size_t index) { return options_.selects(saves_[index]); });
        const bool is_selected = last != group.saves.rend();
        due_.push_back({&group, is_selected ? *last : group.saves.back(), is_selected});
    }
    std::ranges::sort(due_, {}, &Found::last);
}

Result<std::optional<GroupReader::Found>> GroupReader::next() {
    while (due_.empty() || saves_[due_.back().last].sequence > options_.after) {
        while (held_saves_ > 0 && is_passed_[held_saves_ - 1]) --held_saves_;
        if (needs_older()) {
            CFSGATE_TRY(read_more());
            continue;
        }
        if (due_.empty()) break;
        const Found found = due_.back();
        due_.pop_back();
        for (const std::size_t index : found.group->saves) {
            is_passed_[index] = true;
            due_bytes_ -= weight_of(saves_[index]);
        }
        has_overflowed_ = has_overflowed_ || !has_read_all_of(*found.group);
        if (found.is_selected) return std::optional(found);
    }
    return std::optional<Found>();
}

}  // namespace cfsgate::store
