// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/wal.h"

#include <unistd.h>

#include <bit>
#include <cerrno>
#include <cstring>
#include <utility>

namespace cfsgate::store {
namespace {

constexpr std::size_t kWalHeaderBytes = 32;
constexpr std::size_t kFrameHeaderBytes = 24;
constexpr std::size_t kWalPageSizeOffset = 8;
constexpr std::uint32_t kWalMagic = 0x377f0682;  // the lowest bit gives the checksum's byte order
constexpr std::uint32_t kWalPageBytesMin = 512;
constexpr std::uint32_t kWalPageBytesMax = 65536;
/// Far more resets than a frame outlasts, and few enough to tell a salt from arbitrary bytes.
constexpr std::uint32_t kLeftoverResetsMax = 1U << 20U;

}  // namespace

ReadAt read_at_descriptor(int fd, std::string path) {
    return [fd, path = std::move(path)](std::uint64_t offset,
                                        std::size_t count) -> Result<std::string> {
        std::string bytes(count, '\0');
        const ssize_t got = ::pread(fd, bytes.data(), count, static_cast<off_t>(offset));
        if (got < 0) return fail_posix(errno, path);
        if (std::cmp_not_equal(got, count)) bytes.clear();
        return bytes;
    };
}

std::uint32_t big_endian_at(std::string_view bytes, std::size_t offset) {
    std::uint32_t value = 0;
    for (const char byte : bytes.substr(offset, sizeof value)) {
        value = (value << 8U) | static_cast<unsigned char>(byte);
    }
    return value;
}

Result<std::optional<WalReader>> WalReader::open(ReadAt read) {
    const std::string header = CFSGATE_TRY(read(0, kWalHeaderBytes));
    if (header.empty()) return std::optional<WalReader>();
    WalReader reader;
    const std::uint32_t magic = big_endian_at(header, 0);
    reader.read_ = std::move(read);
    reader.salts_ = header.substr(16, 8);
    reader.page_bytes_ = big_endian_at(header, kWalPageSizeOffset);
    reader.is_big_endian_ = (magic & 1U) != 0;
    reader.add_to_sum(reader.position_, std::string_view(header).substr(0, 24));
    if ((magic & ~1U) != kWalMagic || reader.position_.first_sum != big_endian_at(header, 24) ||
        reader.position_.second_sum != big_endian_at(header, 28) ||
        !std::has_single_bit(reader.page_bytes_) || reader.page_bytes_ < kWalPageBytesMin ||
        reader.page_bytes_ > kWalPageBytesMax) {
        return std::optional<WalReader>();
    }
    return std::optional(std::move(reader));
}

Result<std::optional<std::uint64_t>> WalReader::find_damage(const ReadAt& read) {
    using Damage = std::optional<std::uint64_t>;
    std::optional<WalReader> wal = CFSGATE_TRY(open(read));
    if (!wal) return CFSGATE_TRY(read(0, 1)).empty() ? Damage() : Damage(0);
    for (Position next = wal->position_; CFSGATE_TRY(wal->scan(next, nullptr));)
        wal->position_ = next;
    return CFSGATE_TRY(wal->has_only_leftovers()) ? Damage()
                                                  : Damage(wal->offset_of(wal->frames()));
}

Result<bool> WalReader::has_only_leftovers() const {
    // The size of the database, which only a commit has, and the salts.
    const auto marks_of = [this](std::uint64_t frame) {
        return read_(offset_of(frame) + 4, 4 + salts_.size());
    };
    const std::string uncommitted = std::string(4, '\0') + salts_;
    std::uint64_t frame = frames();
    // A writer that was killed leaves such frames, and later transactions overwrite only some.
    while (CFSGATE_TRY(marks_of(frame)) == uncommitted) ++frame;
    const std::string marks = CFSGATE_TRY(marks_of(frame));
    if (marks.empty()) {
        const auto ends_at = [this](std::uint64_t size) -> Result<bool> {
            return !CFSGATE_TRY(read_(size - 1, 1)).empty() && CFSGATE_TRY(read_(size, 1)).empty();
        };
        if (CFSGATE_TRY(ends_at(offset_of(frame)))) return true;
        // The kill can also come between the header of a frame and its page.
        return frame > frames() ? ends_at(offset_of(frame - 1) + kFrameHeaderBytes) : false;
    }
    const std::string first = marks.substr(4);
    // A reset increments the first salt and replaces the second.
    const std::uint32_t resets = big_endian_at(salts_, 0) - big_endian_at(first, 0);
    if (resets == 0 || resets > kLeftoverResetsMax ||
        big_endian_at(first, 4) == big_endian_at(salts_, 4) || big_endian_at(first, 4) == 0) {
        return false;
    }
    while (true) {
        const std::string later = CFSGATE_TRY(marks_of(++frame));
        if (later.empty() || later.ends_with(salts_)) return later.empty();
    }
}

/// The size must be a multiple of 8.
void WalReader::add_to_sum(Position& position, std::string_view bytes) const {
    const bool swaps = is_big_endian_ != (std::endian::native == std::endian::big);
    const auto word_at = [start = bytes.begin(), swaps](std::size_t offset) {
        std::uint32_t word = 0;
        std::memcpy(&word, start + offset, sizeof word);
        return swaps ? __builtin_bswap32(word) : word;
    };
    for (std::size_t at = 0, size = bytes.size(); at < size; at += 8) {
        position.first_sum += word_at(at) + position.second_sum;
        position.second_sum += word_at(at + 4) + position.first_sum;
    }
}

std::uint64_t WalReader::offset_of(std::uint64_t frame) const {
    return kWalHeaderBytes + frame * (kFrameHeaderBytes + page_bytes_);
}

Result<std::optional<std::uint32_t>> WalReader::scan(Position& position,
                                                     const PageSink* sink) const {
    while (true) {
        const std::string frame =
            CFSGATE_TRY(read_(offset_of(position.frames), kFrameHeaderBytes + page_bytes_));
        if (frame.empty() || frame.compare(8, 8, salts_) != 0) break;
        const std::string_view page = std::string_view(frame).substr(kFrameHeaderBytes);
        add_to_sum(position, std::string_view(frame).substr(0, 8));
        add_to_sum(position, page);
        const std::uint32_t number = big_endian_at(frame, 0);
        if (number == 0 || position.first_sum != big_endian_at(frame, 16) ||
            position.second_sum != big_endian_at(frame, 20)) {
            break;
        }
        ++position.frames;
        if (sink != nullptr) CFSGATE_TRY((*sink)(number, page));
        if (const std::uint32_t pages = big_endian_at(frame, 4); pages != 0)
            return std::optional(pages);
    }
    return std::optional<std::uint32_t>();
}

/// Reads twice, because a transaction can be larger than the memory, and may never be committed.
Result<std::optional<std::uint32_t>> WalReader::next_commit(const PageSink& sink) {
    Position checked = position_;
    if (!CFSGATE_TRY(scan(checked, nullptr))) return std::optional<std::uint32_t>();
    Position read = position_;
    const auto pages = CFSGATE_TRY(scan(read, &sink));
    if (!pages) return fail(Errno::Busy, "the WAL was overwritten while it was read");
    position_ = read;
    return pages;
}

bool WalReader::is_next_generation_of(const WalReader& earlier) const {
    return big_endian_at(salts_, 0) == big_endian_at(earlier.salts_, 0) + 1;
}

Result<bool> WalReader::is_last_frame_intact() const {
    if (position_.frames == 0) return false;
    const std::string header =
        CFSGATE_TRY(read_(offset_of(position_.frames - 1), kFrameHeaderBytes));
    return !header.empty() && header.compare(8, 8, salts_) == 0;
}

}  // namespace cfsgate::store
