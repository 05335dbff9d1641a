// SPDX-License-Identifier: Apache-2.0
// Which records a journal still has. Each segment is read separately, so that an unreadable one
// does not hide the others.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/files/journal_reader.h"
#include "store/files/state_file.h"
#include "store/recovery/finding.h"

namespace cfsgate::store {

/// Sequence numbers up to this far after a corrupt record are plausible. No segment has more records.
inline constexpr std::uint64_t kStrayDistanceMax = 1'000'000;
/// Later than any record.
inline constexpr Sequence kNoRecordLimit{UINT64_MAX - 1};

struct SurveyedSegment {
    std::uint64_t number = 0;
    JournalSegment place;  ///< determines which of its records are valid
    bool good = false;     ///< has a valid header of this store
    bool empty = false;    ///< contains only zeros
    std::uint64_t first = 0;
    std::uint64_t next = 0;   ///< one past its last valid record
    bool torn = false;        ///< other bytes follow the last valid record
    bool damaged = false;     ///< among them is a record that had been flushed
    bool is_short = false;    ///< the file is truncated
    bool cut = false;         ///< the truncation may have removed records
    std::uint64_t stray = 0;  ///< the highest sequence number among those bytes
    bool unreadable = false;  ///< the disk cannot read part or all of the file
    bool hidden = false;      ///< the unreadable part may contain records
};

struct JournalSurvey {
    std::vector<SurveyedSegment> segments;  ///< oldest first
    Sequence written;                       ///< the last record that is known to have existed
    bool open_end = false;  ///< unknown records may have followed the last valid one

    /// The last valid record.
    Sequence end() const;
    /// The last record of the unbroken run that follows `from`.
    Sequence reach(Sequence from) const;
};

/// Assumes that the segments have every record that their headers imply, up to `last`.
JournalSurvey outline_journal(const std::vector<JournalSegment>& segments,
                              Sequence last = kNoRecordLimit);

/// Reads the segments `numbers` completely and appends their defects to `damage`. A gap up to
/// `covered`, the record of a valid snapshot, is no defect.
Result<JournalSurvey> scan_journal(const std::string& directory, const StateFile& state,
                                   const std::vector<std::uint64_t>& numbers, Sequence covered,
                                   std::vector<Finding>& damage);

/// Passes the records after `after` and up to `upto` to `sink`, in order. Errors: NotFound if one is
/// missing or corrupt; InputOutput; those of the sink.
Status read_records(const std::string& directory, std::uint64_t store_id,
                    const JournalSurvey& journal, Sequence after, Sequence upto,
                    const RecordSink& sink, SharedIndex index = {});

/// "record 3" or "records 3 to 5".
std::string record_range_text(std::uint64_t first, std::uint64_t last);

}  // namespace cfsgate::store
