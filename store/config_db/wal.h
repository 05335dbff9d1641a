// SPDX-License-Identifier: Apache-2.0
// Reads a write-ahead log of SQLite with plain reads, while another process may be writing it.
// The format: https://www.sqlite.org/fileformat2.html#the_write_ahead_log
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::store {

/// Returns `count` bytes of a file, or none if it ends before.
using ReadAt = std::function<Result<std::string>(std::uint64_t offset, std::size_t count)>;
/// Borrows the descriptor. `path` is for messages.
ReadAt read_at_descriptor(int fd, std::string path);

/// The 32-bit number at `offset`.
std::uint32_t big_endian_at(std::string_view bytes, std::size_t offset);

/// Reads one *generation* of a WAL: the frames written between two resets. A reset gives the header new
/// salts, and the next frames overwrite the old ones from the start.
class WalReader {
public:
    /// `number` counts from 1.
    using PageSink = std::function<Status(std::uint32_t number, std::string_view page)>;

    /// Empty if the file has no valid header.
    static Result<std::optional<WalReader>> open(ReadAt read);

    /// SQLite stops at the first invalid frame without an error, and so yields an older state. This
    /// returns the size of the intact transactions if anything else follows them than the frames of an
    /// earlier generation. A log that was cut directly after a transaction looks intact.
    static Result<std::optional<std::uint64_t>> find_damage(const ReadAt& read);

    /// Hands over the pages of the next transaction, if all of its frames are valid, and returns the
    /// size of the database in pages after it. Errors: Busy if it was overwritten after some pages were
    /// handed over; those of `sink` and of the file.
    Result<std::optional<std::uint32_t>> next_commit(const PageSink& sink);

    bool is_same_generation(const WalReader& other) const { return salts_ == other.salts_; }
    bool is_next_generation_of(const WalReader& earlier) const;
    /// Whether the last frame that was read is still in the file. If it is after a reset, no later
    /// frame has been overwritten either.
    Result<bool> is_last_frame_intact() const;

    std::uint32_t page_bytes() const { return page_bytes_; }
    /// The frames of the transactions read so far.
    std::uint64_t frames() const { return position_.frames; }

private:
    struct Position {
        std::uint64_t frames = 0;
        std::uint32_t first_sum = 0;
        std::uint32_t second_sum = 0;
    };

    WalReader() = default;
    void add_to_sum(Position& position, std::string_view bytes) const;
    std::uint64_t offset_of(std::uint64_t frame) const;
    /// Whether the frames after the last transaction that was read are none, or only leftovers.
    Result<bool> has_only_leftovers() const;
    /// Advances `position` to the end of the next transaction, or as far as the frames are valid.
    Result<std::optional<std::uint32_t>> scan(Position& position, const PageSink* sink) const;

    ReadAt read_;
    std::string salts_;
    std::uint32_t page_bytes_ = 0;
    bool is_big_endian_ = false;
    Position position_;
};

}  // namespace cfsgate::store
