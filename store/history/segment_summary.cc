// SPDX-License-Identifier: Apache-2.0
#include "store/history/segment_summary.h"

#include <algorithm>

#include "store/change/record.h"

namespace cfsgate::store {

Result<std::optional<SegmentSummary>> summarize_segment(const JournalReader& journal,
                                                        const JournalSegment& segment) {
    if (segment.first >= segment.end || journal.find(segment.number + 1) == nullptr)
        return std::optional<SegmentSummary>();
    if (const auto known = journal.index().summary(segment.number)) return known;
    SegmentSummary summary;
    const auto add = [&](Sequence, std::string_view payload) -> Result<bool> {
        const RecordHead head = CFSGATE_TRY(decode_record_head(payload));
        summary.earliest = std::min(summary.earliest, head.time);
        summary.latest = std::max(summary.latest, head.time);
        summary.lowest = std::min(summary.lowest, head.version);
        return true;
    };
    const auto early_end = journal.read_forward(segment, segment.first, add);
    if (!early_end && !is_damage(early_end.error())) return tl::unexpected(early_end.error());
    if (!early_end || *early_end) return std::optional<SegmentSummary>();
    journal.index().set_summary(segment.number, summary);
    return std::optional(summary);
}

}  // namespace cfsgate::store
