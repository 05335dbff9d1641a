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

    /// The missing part may have held records, unless zeros follow the last good one.
    bool cut_short() const { return file_bytes < made_bytes; }
};

using RecordSink = std::function<Status(Sequence, std::string_view payload)>;

/// Reads one segment; `sink` gets each good record, up to a place that the disk cannot read. Errors: Corrupt
/// for a bad header, or one of another store or number; InputOutput for one that cannot be read; those of the sink.
Result<SegmentInfo> scan_segment(const std::string& directory, std::uint64_t number,
                                 std::uint64_t store_id, const RecordSink& sink);
/// The same for a file's bytes; `path` is for messages.
Result<SegmentInfo> scan_segment_bytes(std::string_view bytes, const std::string& path,
                                       std::uint64_t number, std::uint64_t store_id,
                                       const RecordSink& sink);
/// A place between two records of a segment.
struct SegmentPlace {
    std::uint64_t number = 0;
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;  ///< of the record before it
    Sequence next;          ///< of the record behind it
};

/// Reads a segment record by record from any place on, also while it is written.
class SegmentReader {
public:
    /// Errors: NotFound; Corrupt for a bad header, or one of another store or number.
    static Result<SegmentPlace> first_place(const std::string& directory, std::uint64_t number,
                                            std::uint64_t store_id);
    /// Errors: NotFound.
    static Result<SegmentReader> open(const std::string& directory, const SegmentPlace& place);

    const SegmentPlace& place() const { return place_; }
    /// The payload of the next record, until the next call. None where no good one follows: at the end, or
    /// where the file was written anew.
    Result<std::optional<std::string_view>> next();

private:
    SegmentReader(UniqueFd file, const SegmentPlace& place)
        : file_(std::move(file)), place_(place) {}
    Result<std::string_view> bytes_from_here(std::size_t size);

    UniqueFd file_;
    SegmentPlace place_;
    std::string piece_;
    std::uint64_t piece_offset_ = 0;
};

/// The whole file, for who scans it and looks at the rest too. The zeros behind its records, which are
/// most of it, are left out unless anything else stands there: memory that is touched costs more than
/// reading. Errors: NotFound; InputOutput where not even the header can be read.
Result<SparseBytes> read_segment(const std::string& path);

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
