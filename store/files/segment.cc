// SPDX-License-Identifier: Apache-2.0
#include "store/files/segment.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "store/base/bytes.h"
#include "store/base/crc32c.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kSegmentMagic = "cfsgate journal\n";  // 16 bytes
constexpr std::uint32_t kSegmentFormat = 1;
constexpr std::uint32_t kRecordMagic = 0x4a736663;   // "cfsJ"
constexpr std::uint32_t kFlushedMagic = 0x53736663;  // "cfsS": all before it had been flushed
/// Headers of earlier versions do not say it; all of those segments were made so large, or larger.
constexpr std::uint64_t kOldSegmentBytes = 16ULL << 20;
constexpr std::string_view kSegmentPrefix = "journal.";
/// More than any record has: a tree that was taken over, in one.
constexpr std::uint32_t kPayloadBytesMax = 1U << 30;

std::uint32_t record_crc(std::uint32_t previous, std::uint64_t sequence, std::string_view payload) {
    Crc32c crc;
    crc.add_number(previous);
    crc.add_number(static_cast<std::uint32_t>(payload.size()));
    crc.add_number(sequence);
    crc.add(payload);
    return crc.value();
}

bool is_record_magic(std::uint32_t magic) {
    return magic == kRecordMagic || magic == kFlushedMagic;
}

struct RawRecord {
    std::uint32_t magic = 0;
    std::uint64_t sequence = 0;
    std::uint32_t crc = 0;
    std::string_view payload;

    bool follows(std::uint32_t previous_crc) const {
        return crc == record_crc(previous_crc, sequence, payload);
    }
};

std::optional<RawRecord> take_record(ByteReader& in) {
    RawRecord record;
    record.magic = in.take<std::uint32_t>();
    const auto size = in.take<std::uint32_t>();
    record.sequence = in.take<std::uint64_t>();
    record.crc = in.take<std::uint32_t>();
    record.payload = in.take_bytes(size);
    if (in.failed() || !is_record_magic(record.magic)) return {};
    return record;
}

/// Whether the record at `at` in `rest` is the one behind the damaged record with which `rest` begins. One of
/// them can be said for certain: the damaged one's CRC, or all else of it, which gives the CRC that it had.
bool follows_the_damaged(std::string_view rest, std::size_t at, const RawRecord& record,
                         std::uint64_t damaged, std::uint32_t crc_before) {
    if (at < kRecordHeaderBytes || record.sequence != damaged + 1) return false;
    ByteReader stored(rest.substr(kRecordHeaderBytes - 4));
    return record.follows(stored.take<std::uint32_t>()) ||
           record.follows(record_crc(crc_before, damaged,
                                     rest.substr(kRecordHeaderBytes, at - kRecordHeaderBytes)));
}

/// Whether a good record in `rest` says that the one numbered `damaged`, with which it begins, had been flushed.
/// The bytes in front of a record say whether it is good, so two in a row are looked for, and the second counts.
/// Only after an accident, so it need not be fast.
bool tells_of_a_flush(std::string_view rest, std::uint64_t damaged, std::uint32_t crc_before) {
    for (std::size_t at = rest.find("cfs"); at != std::string_view::npos;
         at = rest.find("cfs", at + 1)) {
        ByteReader in(rest.substr(at));
        const auto first = take_record(in);
        if (!first) continue;
        if (first->magic == kFlushedMagic &&
            follows_the_damaged(rest, at, *first, damaged, crc_before)) {
            return true;
        }
        if (first->sequence < damaged) continue;
        const auto second = take_record(in);
        if (second && second->magic == kFlushedMagic && second->sequence == first->sequence + 1 &&
            second->follows(first->crc)) {
            return true;
        }
    }
    return false;
}

/// Finds the end of the good records. The last one may reach into zeros that were left out; these are
/// put back.
std::size_t end_of_records(SparseBytes& segment, const SegmentHeader& header) {
    std::size_t end = kSegmentHeaderBytes;
    std::uint32_t crc = header.crc;
    for (std::uint64_t expected = header.first.value();; ++expected) {
        const auto put_back = [&](std::size_t size) {
            segment.bytes.resize(
                std::max(segment.bytes.size(), std::min<std::size_t>(segment.size, size)), '\0');
        };
        put_back(end + kRecordHeaderBytes);
        ByteReader sizes(std::string_view(segment.bytes).substr(end));
        sizes.take<std::uint32_t>();
        const auto payload_bytes = sizes.take<std::uint32_t>();
        if (payload_bytes > segment.size - end) return end;
        put_back(end + kRecordHeaderBytes + payload_bytes);
        ByteReader in(std::string_view(segment.bytes).substr(end));
        const auto record = take_record(in);
        if (!record || record->sequence != expected || !record->follows(crc)) return end;
        crc = record->crc;
        end += kRecordHeaderBytes + payload_bytes;
    }
}

}  // namespace

std::string segment_name(std::uint64_t number) {
    return std::string(kSegmentPrefix) + zero_padded(number, 12);
}

std::string segment_path(const std::string& directory, std::uint64_t number) {
    return directory + "/" + segment_name(number);
}

std::optional<std::uint64_t> parse_segment_name(std::string_view name) {
    if (!name.starts_with(kSegmentPrefix)) return {};
    const auto number = parse_number(name.substr(kSegmentPrefix.size()));
    if (!number || segment_name(*number) != name) return {};
    return *number;
}

Result<std::vector<std::uint64_t>> segment_numbers(const std::string& directory) {
    std::vector<std::uint64_t> numbers;
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kSegmentPrefix))) {
        if (const auto number = parse_segment_name(name)) numbers.push_back(*number);
    }
    std::sort(numbers.begin(), numbers.end());
    return numbers;
}

std::string encode_segment_header(SegmentHeader& header) {
    ByteWriter out;
    out.put_bytes(kSegmentMagic);
    out.put(kSegmentFormat);
    out.put(std::uint32_t{0});
    out.put(header.store_id);
    out.put(header.number);
    out.put(header.first.value());
    out.put(header.file_bytes);
    std::string bytes = out.take();
    bytes.resize(kSegmentHeaderBytes - 4);
    header.crc = Crc32c::of(bytes);
    ByteWriter tail;
    tail.put(header.crc);
    return bytes + tail.bytes();
}

Result<SegmentHeader> decode_segment_header(std::string_view bytes, const std::string& path) {
    ByteReader in(bytes.substr(0, kSegmentHeaderBytes));
    const std::string_view magic = in.take_bytes(kSegmentMagic.size());
    const auto format = in.take<std::uint32_t>();
    in.take<std::uint32_t>();
    SegmentHeader header;
    header.store_id = in.take<std::uint64_t>();
    header.number = in.take<std::uint64_t>();
    header.first = Sequence(in.take<std::uint64_t>());
    header.file_bytes = in.take<std::uint64_t>();
    if (header.file_bytes == 0) header.file_bytes = kOldSegmentBytes;
    if (in.failed() || bytes.size() < kSegmentHeaderBytes || magic != kSegmentMagic) {
        return fail(Errno::Corrupt, path + ": not a journal segment");
    }
    ByteReader tail(bytes.substr(kSegmentHeaderBytes - 4, 4));
    header.crc = tail.take<std::uint32_t>();
    if (header.crc != Crc32c::of(bytes.substr(0, kSegmentHeaderBytes - 4))) {
        return fail(Errno::Corrupt, path + ": corrupt segment header");
    }
    if (format != kSegmentFormat) {
        return fail(Errno::Corrupt,
                    path + ": journal format " + std::to_string(format) + " is not supported");
    }
    return header;
}

Result<SegmentHeader> read_segment_header(const std::string& directory, std::uint64_t number) {
    const std::string path = segment_path(directory, number);
    const std::string bytes = CFSGATE_TRY(read_file(path, kSegmentHeaderBytes));
    return decode_segment_header(bytes, path);
}

Result<SegmentPlace> SegmentReader::first_place(const std::string& directory, std::uint64_t number,
                                                std::uint64_t store_id) {
    const SegmentHeader header = CFSGATE_TRY(read_segment_header(directory, number));
    if (!header.belongs_to(store_id, number)) {
        return fail(Errno::Corrupt, segment_path(directory, number) +
                                        ": belongs to another store or journal position");
    }
    return SegmentPlace{number, kSegmentHeaderBytes, header.crc, header.first};
}

Result<SegmentReader> SegmentReader::open(const std::string& directory, const SegmentPlace& place) {
    return SegmentReader(CFSGATE_TRY(open_file(segment_path(directory, place.number), O_RDONLY)),
                         place);
}

/// At least `size` bytes, if the file has so many.
Result<std::string_view> SegmentReader::bytes_from_here(std::size_t size) {
    constexpr std::size_t kPieceBytes = 64UL << 10;
    const std::uint64_t used = place_.offset - piece_offset_;
    if (used + size > piece_.size()) {
        piece_.resize(std::max(size, kPieceBytes));
        piece_offset_ = place_.offset;
        std::size_t filled = 0;
        while (filled < size) {
            const ssize_t count =
                ::pread(file_.get(), piece_.data() + filled, piece_.size() - filled,
                        static_cast<off_t>(piece_offset_ + filled));
            if (count < 0) return fail_posix(errno, "cannot read the journal");
            if (count == 0) break;
            filled += static_cast<std::size_t>(count);
        }
        piece_.resize(filled);
    }
    return std::string_view(piece_).substr(place_.offset - piece_offset_);
}

Result<std::optional<std::string_view>> SegmentReader::next() {
    ByteReader head(CFSGATE_TRY(bytes_from_here(kRecordHeaderBytes)));
    const bool is_record = is_record_magic(head.take<std::uint32_t>());
    const auto payload_bytes = head.take<std::uint32_t>();
    if (!is_record || payload_bytes > kPayloadBytesMax) return std::optional<std::string_view>();
    const std::size_t size = kRecordHeaderBytes + payload_bytes;
    ByteReader in(CFSGATE_TRY(bytes_from_here(size)));
    const auto record = take_record(in);
    if (!record || Sequence(record->sequence) != place_.next || !record->follows(place_.crc)) {
        return std::optional<std::string_view>();
    }
    place_.offset += size;
    place_.crc = record->crc;
    place_.next = Sequence(record->sequence + 1);
    return std::optional(record->payload);
}

Result<SparseBytes> read_segment(const std::string& path) {
    SparseBytes segment = CFSGATE_TRY(read_sparse_file(path));
    if (segment.fault && segment.readable < kSegmentHeaderBytes) {
        return tl::unexpected(*segment.fault);
    }
    if (const auto header = decode_segment_header(segment.bytes, path)) {
        const std::size_t end = end_of_records(segment, *header);
        if (all_zero(std::string_view(segment.bytes).substr(end))) return segment;
    }
    segment.bytes.resize(segment.size, '\0');
    return segment;
}

Result<SegmentInfo> scan_segment(const std::string& directory, std::uint64_t number,
                                 std::uint64_t store_id, const RecordSink& sink) {
    const std::string path = segment_path(directory, number);
    const SparseBytes segment = CFSGATE_TRY(read_segment(path));
    SegmentInfo info = CFSGATE_TRY(scan_segment_bytes(segment.bytes, path, number, store_id, sink));
    info.file_bytes = segment.size;
    info.fault = segment.fault;
    return info;
}

Result<SegmentInfo> scan_segment_bytes(std::string_view bytes, const std::string& path,
                                       std::uint64_t number, std::uint64_t store_id,
                                       const RecordSink& sink) {
    const SegmentHeader header = CFSGATE_TRY(decode_segment_header(bytes, path));
    if (!header.belongs_to(store_id, number)) {
        return fail(Errno::Corrupt, path + ": belongs to another store or journal position");
    }
    SegmentInfo info;
    info.number = number;
    info.first = header.first;
    info.end = kSegmentHeaderBytes;
    info.unproven = kSegmentHeaderBytes;
    info.last_crc = header.crc;
    info.file_bytes = bytes.size();
    info.made_bytes = header.file_bytes;
    ByteReader in(bytes.substr(kSegmentHeaderBytes));
    for (std::uint64_t expected = header.first.value();; ++expected) {
        const auto record = take_record(in);
        if (!record || record->sequence != expected || !record->follows(info.last_crc)) break;
        if (sink) CFSGATE_TRY(sink(Sequence(expected), record->payload));
        if (record->magic == kFlushedMagic) info.unproven = info.end;
        info.last_crc = record->crc;
        info.records += 1;
        info.end += kRecordHeaderBytes + record->payload.size();
    }
    const std::string_view rest = bytes.substr(info.end);
    info.torn = ByteReader(rest).take<std::uint32_t>() != 0;
    info.damaged = !all_zero(rest) &&
                   tells_of_a_flush(rest, header.first.value() + info.records, info.last_crc);
    return info;
}

Result<std::optional<std::string>> change_segment(const std::string& directory,
                                                  std::uint64_t number, std::uint64_t store_id,
                                                  Sequence end, const PayloadChange& change) {
    const std::string path = segment_path(directory, number);
    const std::string before = CFSGATE_TRY(read_file(path));
    const SegmentInfo info =
        CFSGATE_TRY(scan_segment_bytes(before, path, number, store_id, nullptr));
    const std::uint64_t next = info.first.value() + info.records;
    if (next < end.value() && !all_zero(std::string_view(before).substr(info.end))) {
        return fail(Errno::Corrupt, path + ": record " + std::to_string(next) +
                                        " is corrupt, and more records may follow it");
    }
    std::string bytes = before.substr(0, kSegmentHeaderBytes);
    std::uint32_t crc = CFSGATE_TRY(decode_segment_header(bytes, path)).crc;
    ByteReader in(
        std::string_view(before).substr(kSegmentHeaderBytes, info.end - kSegmentHeaderBytes));
    for (auto record = take_record(in); record && Sequence(record->sequence) < end;
         record = take_record(in)) {
        const std::string payload =
            CFSGATE_TRY(change(Sequence(record->sequence), record->payload));
        crc = record_crc(crc, record->sequence, payload);
        ByteWriter out;
        out.put(record->magic);
        out.put(static_cast<std::uint32_t>(payload.size()));
        out.put(record->sequence);
        out.put(crc);
        bytes += out.bytes();
        bytes += payload;
    }
    if (bytes.size() < before.size()) bytes.resize(before.size(), '\0');
    if (bytes == before) return std::optional<std::string>();
    return std::optional<std::string>(std::move(bytes));
}

void append_record(std::string& records, Sequence sequence, std::string payload) {
    ByteWriter out;
    out.put(kRecordMagic);
    out.put(static_cast<std::uint32_t>(payload.size()));
    out.put(sequence.value());
    out.put(std::uint32_t{0});
    if (records.empty() && payload.size() > records.capacity()) {
        // To move a whole tree within its memory takes less time than to touch new memory.
        records = std::move(payload.insert(0, out.bytes()));
        return;
    }
    records.append(out.bytes());
    records.append(payload);
}

std::uint32_t seal_records(std::string& records, std::uint32_t previous, bool all_flushed) {
    if (all_flushed) {
        ByteWriter magic;
        magic.put(kFlushedMagic);
        records.replace(0, magic.bytes().size(), magic.bytes());
    }
    std::uint32_t crc = previous;
    for (std::size_t at = 0; at < records.size();) {
        ByteReader in(std::string_view(records).substr(at + 4));
        const auto size = in.take<std::uint32_t>();
        const auto sequence = in.take<std::uint64_t>();
        const std::string_view payload =
            std::string_view(records).substr(at + kRecordHeaderBytes, size);
        crc = record_crc(crc, sequence, payload);
        ByteWriter field;
        field.put(crc);
        records.replace(at + kRecordHeaderBytes - 4, 4, field.bytes());
        at += kRecordHeaderBytes + size;
    }
    return crc;
}

}  // namespace cfsgate::store
