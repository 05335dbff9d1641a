// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal_index.h"

namespace cfsgate::store {

void JournalIndex::note(const SegmentPlace& place) {
    const MutexLock lock(mutex_);
    segments_[place.number].places.try_emplace(place.block(), place);
}

std::optional<SegmentPlace> JournalIndex::place_before(std::uint64_t number,
                                                       Sequence wanted) const {
    const MutexLock lock(mutex_);
    const auto segment = segments_.find(number);
    if (segment == segments_.end()) return {};
    const auto& places = segment->second.places;
    for (auto place = places.rbegin(); place != places.rend(); ++place) {
        if (place->second.next <= wanted) return place->second;
    }
    return {};
}

void JournalIndex::set_summary(std::uint64_t number, const SegmentSummary& summary) {
    const MutexLock lock(mutex_);
    segments_[number].summary = summary;
}

std::optional<SegmentSummary> JournalIndex::summary(std::uint64_t number) const {
    const MutexLock lock(mutex_);
    const auto segment = segments_.find(number);
    return segment == segments_.end() ? std::nullopt : segment->second.summary;
}

void JournalIndex::forget(std::uint64_t first, std::uint64_t last) {
    const MutexLock lock(mutex_);
    segments_.erase(segments_.lower_bound(first), segments_.upper_bound(last));
}

}  // namespace cfsgate::store
