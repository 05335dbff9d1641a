// SPDX-License-Identifier: Apache-2.0
// One file of the journal: its name and its bytes.
//
// Segments `journal.<number>` have a fixed size, are zeroed ahead and overwritten in place. A segment
// starts with a header of 64 bytes, which says how large the file was made: a shorter one was cut.
// Records follow each other without gaps:
//   u32 magic | u32 payload length | u64 sequence | u32 CRC32C | payload
// The CRC covers the previous record's CRC (the header's for the first), length, sequence and
// payload. So a record left from an older, torn write never continues a newer one. There are two
// magic numbers: one says that everything before this record had been flushed when it was written.
// So a damaged record with such a one behind it is no torn write: it was good once.
//
// A segment alone does not tell which of its records count: JournalReader does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/files/file_io.h"
#include "store/files/journal_index.h"

namespace cfsgate::store {

inline constexpr std::size_t kSegmentHeaderBytes = 64;
inline constexpr std::size_t kRecordHeaderBytes = 20;

/// The name of a segment's file in the state directory.
std::string segment_name(std::uint64_t number);
std::string segment_path(const std::string& directory, std::uint64_t number);
/// None unless `name` is that of a segment.
std::optional<std::uint64_t> parse_segment_name(std::string_view name);
/// The numbers of the segments in a directory, ascending.
Result<std::vector<std::uint64_t>> segment_numbers(const std::string& directory);

struct SegmentHeader {
    std::uint64_t store_id = 0;
    std::uint64_t number = 0;
    Sequence first;                ///< of its first record
    std::uint64_t file_bytes = 0;  ///< the file's size when it was begun
    std::uint32_t crc = 0;         ///< the first record's CRC goes on from it

    bool belongs_to(std::uint64_t store, std::uint64_t place) const {
        return store_id == store && number == place;
    }
};
/// The file's first bytes. `crc` is set, not read.
std::string encode_segment_header(SegmentHeader& header);
/// `path` is for messages. Errors: Corrupt.
Result<SegmentHeader> decode_segment_header(std::string_view bytes, const std::string& path);
/// Errors: NotFound, Corrupt.
Result<SegmentHeader> read_segment_header(const std::string& directory, std::uint64_t number);

/// The result of scanning one segment.
struct SegmentInfo {
    std::uint64_t number = 0;
    Sequence first;  ///< sequence of its first record
    std::uint64_t records = 0;
    std::uint64_t end = 0;       ///< offset behind the last good record
    std::uint64_t unproven = 0;  ///< offset of the first record that may never have been flushed
    std::uint32_t last_crc = 0;
    std::uint64_t file_bytes = 0;
    std::uint64_t made_bytes = 0;     ///< the file's size when it was begun
    bool torn = false;                ///< bytes that are no record follow the last good one
    bool damaged = false;             ///< among them is a record that had been flushed
    std::optional<Error> fault = {};  ///< why the disk cannot read all of the file
    std::uint64_t readable = 0;       ///< the offset of that fault
    std::string rest;                 ///< the file from `end` on; empty if that is all zeros

    /// The missing part may have held records, unless zeros follow the last good one.
    bool cut_short() const { return file_bytes < made_bytes; }
};

using RecordSink = std::function<Status(Sequence, std::string_view payload)>;

/// Reads a segment record by record, also while it is written. All reading of the journal goes through
/// it. It holds one record and a few KiB. Threads: one at a time.
class SegmentReader {
public:
    /// Before the first record. It notes the places that it passes in `index`, which may be null.
    /// Errors: NotFound; Corrupt for a bad header, or one of another store or number; InputOutput.
    static Result<SegmentReader> open(const std::string& directory, std::uint64_t number,
                                      std::uint64_t store_id, SharedIndex index);

    const SegmentHeader& header() const { return header_; }
    const SegmentPlace& place() const { return place_; }
    /// The payload of the next record, until the next call. None if no good one follows.
    /// Errors: InputOutput.
    Result<std::optional<std::string_view>> next();
    /// All records before the last one from next() had been flushed when it was written.
    bool follows_flush() const { return follows_flush_; }
    /// After next() has returned none: other bytes than zeros follow, or the file was truncated.
    bool ends_abruptly() const { return is_torn_ || file_bytes_ < header_.file_bytes; }

    /// Moves to `place` if a good record of this file continues it, and otherwise to the first record.
    bool resume_at(const SegmentPlace& place);
    /// Moves to the last indexed place from which reading reaches the record `wanted`.
    void move_near(Sequence wanted);
    /// Moves before the record `wanted`, or to the end of the good records before it.
    Status seek(Sequence wanted);

private:
    SegmentReader() = default;
    void rewind() { place_ = {header_.number, kSegmentHeaderBytes, header_.crc, header_.first}; }
    std::string_view buffered() const;
    Status fill(std::size_t size);

    std::string path_;
    UniqueFd file_;
    std::uint64_t file_bytes_ = 0;
    SegmentHeader header_;
    SharedIndex index_;
    SegmentPlace place_;
    std::uint64_t noted_block_ = 0;
    std::string piece_;
    std::uint64_t piece_offset_ = 0;
    bool follows_flush_ = false;
    bool is_torn_ = false;
};

/// Verifies a whole segment, including what follows its records, for a start, a check or a repair.
/// `sink` gets each good record, up to a place that the disk cannot read. Errors: those of
/// SegmentReader::open() and of the sink.
Result<SegmentInfo> scan_segment(const std::string& directory, std::uint64_t number,
                                 std::uint64_t store_id, const RecordSink& sink,
                                 SharedIndex index = {});

/// Returns what a record's payload is to be.
using PayloadChange = std::function<Result<std::string>(Sequence, std::string_view payload)>;
/// A finished segment with other payloads: a whole file with the same records in the same order, and zeros
/// behind them. Nothing if the file would not change. Records from
/// `end` on do not count and are left out. Errors: Corrupt, where a damaged record is in front of others.
Result<std::optional<std::string>> change_segment(const std::string& directory,
                                                  std::uint64_t number, std::uint64_t store_id,
                                                  Sequence end, const PayloadChange& change);

/// Appends a record to `records`, which seal_records() makes valid.
void append_record(std::string& records, Sequence sequence, std::string payload);
/// Writes the chain of CRCs into records that are to follow the CRC `previous`, and returns the last one.
/// `all_flushed`: everything before them is on stable storage.
std::uint32_t seal_records(std::string& records, std::uint32_t previous, bool all_flushed);

}  // namespace cfsgate::store
