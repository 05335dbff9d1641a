// SPDX-License-Identifier: Apache-2.0
// Where reading can begin within the segments of one journal.
//
// A record can be found only from the one before it: searching for its magic number could find the
// content of a file instead. The journal's writer and its readers therefore note the places that they
// pass, one for each block of a segment. A place is a hint. It includes the CRC of all earlier records,
// so SegmentReader notices when a purge or an erased write has outdated it. The index exists only in
// memory, and after a start the first reader of an older segment begins at its header.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "store/base/ids.h"
#include "store/base/mutex.h"

namespace cfsgate::store {

inline constexpr std::uint64_t kIndexBlockBytes = 64ULL << 10;

/// A place between two records of a segment.
struct SegmentPlace {
    std::uint64_t number = 0;
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;  ///< of the record before it
    Sequence next;          ///< of the record behind it

    std::uint64_t block() const { return offset / kIndexBlockBytes; }
};

/// Bounds for the records of a finished segment that has all of them. A purge changes none of these.
struct SegmentSummary {
    std::uint32_t earliest = UINT32_MAX;
    std::uint32_t latest = 0;
    Version lowest = Version(UINT64_MAX);
};

/// Threads: any.
class JournalIndex {
public:
    /// A record begins at `place`. The first place that is noted in a block stays.
    void note(const SegmentPlace& place) CFSGATE_EXCLUDES(mutex_);
    /// The last place in the segment from which reading reaches the record `wanted`.
    std::optional<SegmentPlace> place_before(std::uint64_t number, Sequence wanted) const
        CFSGATE_EXCLUDES(mutex_);

    void set_summary(std::uint64_t number, const SegmentSummary& summary) CFSGATE_EXCLUDES(mutex_);
    std::optional<SegmentSummary> summary(std::uint64_t number) const CFSGATE_EXCLUDES(mutex_);

    /// Forgets the segments from `first` to `last`, both included.
    void forget(std::uint64_t first, std::uint64_t last) CFSGATE_EXCLUDES(mutex_);

private:
    struct Segment {
        std::map<std::uint64_t, SegmentPlace> places;  ///< by block
        std::optional<SegmentSummary> summary;
    };
    mutable Mutex mutex_;
    std::map<std::uint64_t, Segment> segments_ CFSGATE_GUARDED_BY(mutex_);
};

/// The Journal of a running store owns one, and Store::journal_index() shares it. A reader that is
/// given null verifies each segment from its header, as recovery does.
using SharedIndex = std::shared_ptr<JournalIndex>;

}  // namespace cfsgate::store
