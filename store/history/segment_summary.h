// SPDX-License-Identifier: Apache-2.0
// Lets a search by time or version pass the segments that cannot have a match.
#pragma once

#include <optional>

#include "store/base/result.h"
#include "store/files/journal_reader.h"

namespace cfsgate::store {

/// Reads the segment once, and keeps the result in the journal's index. None for the last segment and
/// for one that is empty or lacks records; a search must read those.
Result<std::optional<SegmentSummary>> summarize_segment(const JournalReader& journal,
                                                        const JournalSegment& segment);

}  // namespace cfsgate::store
