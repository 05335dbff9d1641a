// SPDX-License-Identifier: Apache-2.0
// Which snapshots and segments retention proposes to delete.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/files/snapshot_list.h"

namespace cfsgate::store {

/// The limits of the past that is kept.
struct RetentionPolicy {
    std::uint64_t keep_bytes = 0;     ///< of journal
    std::int64_t oldest_time = 0;     ///< seconds since 1970
    std::uint64_t spacing_bytes = 0;  ///< of journal between two snapshots, at least
};

struct SegmentSpan {
    Sequence first;  ///< its first record
    std::uint64_t bytes = 0;
    std::int64_t written = 0;  ///< when last, in seconds since 1970
    bool follows_gap = false;  ///< the segment before it is missing, or cannot be read
};

struct RetentionPlan {
    std::vector<std::string> drop;  ///< files
    Sequence prune_upto;            ///< segments that lie wholly up to there can go
};

/// The past begins with a tree that is whole: the empty one, or a snapshot. So it is cut off only
/// from one snapshot to the next, as long as what would be left is within neither limit: more than
/// `keep_bytes` of journal are behind the oldest snapshot, or the next one is old enough. Its file can look
/// older than it is, if the clock was behind; so the journal before it has to be as old. The newest two
/// snapshots always stay. Between those, one that lies too near to its neighbours goes as well, unless the
/// journal before it may have a gap: a segment is missing there, or begins right behind it.
/// `automatic` and `segments`: oldest first. `from_empty`: record 1 was made on the empty tree.
RetentionPlan plan_retention(const std::vector<SnapshotFile>& automatic,
                             const std::vector<SegmentSpan>& segments, bool from_empty,
                             const RetentionPolicy& policy);

}  // namespace cfsgate::store
