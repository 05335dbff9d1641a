// SPDX-License-Identifier: Apache-2.0
#include "store/files/segment.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "store/base/bytes.h"
#include "store/base/crc32c.h"
#include "store/base/list_files.h"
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

std::uint32_t record_crc(std::uint32_t previous, std::uint64_t sequence, std::string_view payload) {
    // Most records are so short that the number of calls decides the cost.
    const std::array fields{
        little_endian(std::uint64_t{previous} | std::uint64_t{payload.size()} << 32U),
        little_endian(sequence)};
    Crc32c crc;
    crc.add({reinterpret_cast<const char*>(fields.data()), sizeof(fields)});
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

Result<SegmentReader> SegmentReader::open(const std::string& directory, std::uint64_t number,
                                          std::uint64_t store_id, SharedIndex index) {
    SegmentReader reader;
    reader.path_ = segment_path(directory, number);
    const std::string& path = reader.path_;
    reader.file_ = CFSGATE_TRY(open_file(path, O_RDONLY));
    const auto bytes = CFSGATE_TRY(read_range(reader.file_.get(), 0, kSegmentHeaderBytes, path));
    reader.header_ = CFSGATE_TRY(decode_segment_header(bytes, path));
    if (!reader.header_.belongs_to(store_id, number)) {
        return fail(Errno::Corrupt, path + ": belongs to another store or journal position");
    }
    const off_t size = ::lseek(reader.file_.get(), 0, SEEK_END);
    if (size < 0) return fail_posix(errno, path);
    reader.file_bytes_ = static_cast<std::uint64_t>(size);
    reader.index_ = std::move(index);
    reader.rewind();
    return reader;
}

/// The bytes from the current place on that have been read.
std::string_view SegmentReader::buffered() const {
    if (place_.offset < piece_offset_ || place_.offset > piece_offset_ + piece_.size()) return {};
    return std::string_view(piece_).substr(place_.offset - piece_offset_);
}

/// Buffers `size` bytes, if the file has so many. Reads end at multiples of the piece size, so that an
/// unreadable block hides no record before it.
Status SegmentReader::fill(std::size_t size) {
    constexpr std::size_t kPieceBytes = 16UL << 10;
    std::size_t filled = buffered().size();
    piece_.erase(0, piece_.size() - filled);
    piece_offset_ = place_.offset;
    piece_.resize(size + (kPieceBytes - (piece_offset_ + size) % kPieceBytes) % kPieceBytes);
    Status done;
    while (filled < size) {
        const ssize_t count = ::pread(file_.get(), piece_.data() + filled, piece_.size() - filled,
                                      static_cast<off_t>(piece_offset_ + filled));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) done = fail_posix(errno, path_);
        if (count <= 0) break;
        filled += static_cast<std::size_t>(count);
    }
    piece_.resize(filled);
    return done;
}

Result<std::optional<std::string_view>> SegmentReader::next() {
    if (buffered().size() < kRecordHeaderBytes) CFSGATE_TRY(fill(kRecordHeaderBytes));
    ByteReader head(buffered());
    const auto magic = head.take<std::uint32_t>();
    const std::size_t size = kRecordHeaderBytes + head.take<std::uint32_t>();
    is_torn_ = magic != 0;
    if (!is_record_magic(magic) || place_.offset + size > file_bytes_) {
        return std::optional<std::string_view>();
    }
    if (buffered().size() < size) CFSGATE_TRY(fill(size));
    ByteReader in(buffered());
    const auto record = take_record(in);
    if (!record || Sequence(record->sequence) != place_.next || !record->follows(place_.crc)) {
        return std::optional<std::string_view>();
    }
    if (index_ && std::exchange(noted_block_, place_.block()) != place_.block()) {
        index_->note(place_);
    }
    follows_flush_ = magic == kFlushedMagic;
    place_.offset += size;
    place_.crc = record->crc;
    place_.next = Sequence(record->sequence + 1);
    return std::optional(record->payload);
}

/// A read error only disqualifies the place. If it matters, reading from the first record meets it too.
bool SegmentReader::resume_at(const SegmentPlace& place) {
    place_ = place;
    const bool continues = place.number == header_.number && next().value_or(std::nullopt);
    place_ = place;
    if (!continues) rewind();
    return continues;
}

void SegmentReader::move_near(Sequence wanted) {
    const auto hint = index_ ? index_->place_before(header_.number, wanted) : std::nullopt;
    if (!hint) return rewind();
    if (!resume_at(*hint)) index_->forget(header_.number, header_.number);
}

Status SegmentReader::seek(Sequence wanted) {
    move_near(wanted);
    while (place_.next < wanted) {
        if (!CFSGATE_TRY(next())) break;
    }
    return {};
}

Result<SegmentInfo> scan_segment(const std::string& directory, std::uint64_t number,
                                 std::uint64_t store_id, const RecordSink& sink,
                                 SharedIndex index) {
    auto reader = CFSGATE_TRY(SegmentReader::open(directory, number, store_id, std::move(index)));
    SegmentInfo info;
    info.number = number;
    info.first = reader.header().first;
    info.unproven = kSegmentHeaderBytes;
    info.made_bytes = reader.header().file_bytes;
    SegmentPlace end = reader.place();
    auto payload = reader.next();
    for (; payload && *payload; payload = reader.next()) {
        if (sink) CFSGATE_TRY(sink(end.next, **payload));
        if (reader.follows_flush()) info.unproven = end.offset;
        end = reader.place();
    }
    if (!payload && !is_damage(payload.error())) return tl::unexpected(payload.error());
    info.records = end.next.value() - info.first.value();
    info.end = end.offset;
    info.last_crc = end.crc;

    SparseBytes rest = CFSGATE_TRY(read_sparse_file(segment_path(directory, number), info.end));
    info.file_bytes = rest.size;
    // Records after a failed read are unknown, also if the disk has returned them the second time.
    info.fault = payload ? rest.fault : std::optional(payload.error());
    info.readable = payload ? rest.readable : info.end;
    info.rest = std::move(rest.bytes);
    // A record there can end in the zeros that were left out.
    if (!info.rest.empty()) info.rest.resize(rest.size - info.end, '\0');
    info.torn = ByteReader(info.rest).take<std::uint32_t>() != 0;
    info.damaged = tells_of_a_flush(info.rest, end.next.value(), end.crc);
    return info;
}

Result<std::optional<std::string>> change_segment(const std::string& directory,
                                                  std::uint64_t number, std::uint64_t store_id,
                                                  Sequence end, const PayloadChange& change) {
    const std::string path = segment_path(directory, number);
    const std::string before = CFSGATE_TRY(read_file(path));
    const SegmentInfo info = CFSGATE_TRY(scan_segment(directory, number, store_id, nullptr));
    if (info.fault) return tl::unexpected(*info.fault);
    const std::uint64_t next = info.first.value() + info.records;
    if (next < end.value() && !info.rest.empty()) {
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
