// SPDX-License-Identifier: Apache-2.0
#include "store/history/snapshots.h"

#include <algorithm>

namespace cfsgate::store {
namespace {

constexpr std::size_t kNewestKept = 2;

/// Bytes of the segments that have records behind `sequence`.
std::uint64_t bytes_behind(const std::vector<SegmentSpan>& segments, Sequence sequence) {
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; i < segments.size(); ++i) {
        const bool before =
            i + 1 < segments.size() && segments[i + 1].first.value() <= sequence.value() + 1;
        if (!before) bytes += segments[i].bytes;
    }
    return bytes;
}

/// When the segments that lie wholly up to `sequence` were written last.
std::int64_t last_write_before(const std::vector<SegmentSpan>& segments, Sequence sequence) {
    std::int64_t last = 0;
    for (std::size_t i = 1; i < segments.size(); ++i) {
        if (segments[i].first.value() > sequence.value() + 1) break;
        last = std::max(last, segments[i - 1].written);
    }
    return last;
}

/// Whether records may be missing between two bases; then only the later one leads on. After a failure the journal goes
/// on in a new segment right behind a snapshot, and records before that may be lost.
bool may_have_gap(const std::vector<SegmentSpan>& segments, Sequence from, Sequence to) {
    return std::any_of(segments.begin(), segments.end(), [&](const SegmentSpan& segment) {
        const std::uint64_t before = segment.first.value() - 1;
        return before == to.value() ||
               (segment.follows_gap && before > from.value() && before < to.value());
    });
}

struct Base {
    Sequence at;
    std::int64_t written = 0;
    std::string file;  ///< none: the empty tree
};

}  // namespace

RetentionPlan plan_retention(const std::vector<SnapshotFile>& automatic,
                             const std::vector<SegmentSpan>& segments, bool from_empty,
                             const RetentionPolicy& policy) {
    RetentionPlan plan;
    if (automatic.size() < kNewestKept) return plan;
    std::vector<Base> bases;
    if (from_empty && !segments.empty() && segments.front().first == Sequence(1)) {
        bases.emplace_back();
    }
    for (const SnapshotFile& snapshot : automatic) {
        const std::int64_t journal = last_write_before(segments, snapshot.journal);
        bases.push_back({snapshot.journal, std::max(snapshot.written, journal), snapshot.file});
    }
    const auto drop = [&](std::size_t i) {
        if (!bases[i].file.empty()) plan.drop.push_back(bases[i].file);
        bases.erase(bases.begin() + static_cast<std::ptrdiff_t>(i));
    };
    for (std::size_t i = 1; i + kNewestKept < bases.size();) {
        const std::uint64_t between =
            bytes_behind(segments, bases[i - 1].at) - bytes_behind(segments, bases[i + 1].at);
        if (between < policy.spacing_bytes &&
            !may_have_gap(segments, bases[i - 1].at, bases[i].at)) {
            drop(i);
        } else {
            ++i;
        }
    }
    while (bases.size() > kNewestKept && (bytes_behind(segments, bases[0].at) > policy.keep_bytes ||
                                          bases[1].written < policy.oldest_time)) {
        drop(0);
    }
    plan.prune_upto = bases[0].at;
    return plan;
}

}  // namespace cfsgate::store
