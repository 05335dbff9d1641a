// SPDX-License-Identifier: Apache-2.0
//
// The offsets are those of https://www.sqlite.org/fileformat2.html.
#include "store/config_db/generation.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <limits>
#include <random>
#include <string_view>
#include <vector>

#include "store/base/files.h"
#include "store/base/unique_fd.h"
#include "store/config_db/leftover_files.h"
#include "store/model/digest.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kDatabaseHeaderBytes = 100;
constexpr std::size_t kWalHeaderBytes = 32;
constexpr std::size_t kFrameHeaderBytes = 24;
constexpr std::uint32_t kWalMagic = 0x377f0682;  // the lowest bit gives the checksum's byte order
constexpr std::uint32_t kWalPageBytesMin = 512;
constexpr std::uint32_t kWalPageBytesMax = 65536;

struct DatabaseHeader {
    std::uint32_t schema_cookie = 0;
    std::uint32_t generation = 0;
    std::uint32_t predecessor = 0;
};

std::uint32_t big_endian_at(std::string_view bytes, std::size_t offset) {
    std::uint32_t value = 0;
    for (const char byte : bytes.substr(offset, sizeof value)) {
        value = (value << 8U) | static_cast<unsigned char>(byte);
    }
    return value;
}

DatabaseHeader parse_database_header(std::string_view bytes) {
    if (bytes.size() < kDatabaseHeaderBytes || !bytes.starts_with("SQLite format 3")) return {};
    return {big_endian_at(bytes, 40), big_endian_at(bytes, 60), big_endian_at(bytes, 68)};
}

/// Empty if the file ends before `count` bytes.
Result<std::string> read_exactly(int fd, std::uint64_t offset, std::size_t count,
                                 const std::string& path) {
    std::string bytes(count, '\0');
    const ssize_t got = ::pread(fd, bytes.data(), count, static_cast<off_t>(offset));
    if (got < 0) return fail_posix(errno, path);
    return static_cast<std::size_t>(got) == count ? bytes : std::string();
}

/// The checksum that runs through the WAL's header and all its frames.
class WalChecksum {
public:
    explicit WalChecksum(bool is_big_endian) : is_big_endian_(is_big_endian) {}

    /// The size must be a multiple of 8.
    void add(std::string_view bytes) {
        for (std::size_t at = 0; at < bytes.size(); at += 8) {
            first_ += word_at(bytes, at) + second_;
            second_ += word_at(bytes, at + 4) + first_;
        }
    }
    bool is_stored_at(std::string_view bytes, std::size_t offset) const {
        return first_ == big_endian_at(bytes, offset) &&
               second_ == big_endian_at(bytes, offset + 4);
    }

private:
    std::uint32_t word_at(std::string_view bytes, std::size_t offset) const {
        const std::uint32_t word = big_endian_at(bytes, offset);
        return is_big_endian_ ? word : __builtin_bswap32(word);
    }

    bool is_big_endian_;
    std::uint32_t first_ = 0;
    std::uint32_t second_ = 0;
};

/// Every committed version of the database header in the WAL, oldest first. Like SQLite's recovery,
/// this stops at the first invalid frame and drops the frames after the last commit.
Result<std::vector<DatabaseHeader>> headers_in_wal(const std::string& path) {
    std::vector<DatabaseHeader> headers;
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid() && errno == ENOENT) return headers;
    if (!fd.valid()) return fail_posix(errno, path);
    const std::string start = CFSGATE_TRY(read_exactly(fd.get(), 0, kWalHeaderBytes, path));
    if (start.empty()) return headers;
    const std::uint32_t magic = big_endian_at(start, 0);
    const std::uint32_t page_bytes = big_endian_at(start, 8);
    WalChecksum checksum((magic & 1U) != 0);
    checksum.add(std::string_view(start).substr(0, 24));
    if ((magic & ~1U) != kWalMagic || !checksum.is_stored_at(start, 24) ||
        !std::has_single_bit(page_bytes) || page_bytes < kWalPageBytesMin ||
        page_bytes > kWalPageBytesMax) {
        return headers;
    }
    const std::size_t frame_bytes = kFrameHeaderBytes + page_bytes;
    std::size_t committed = 0;
    for (std::uint64_t at = kWalHeaderBytes;; at += frame_bytes) {
        const std::string frame = CFSGATE_TRY(read_exactly(fd.get(), at, frame_bytes, path));
        if (frame.empty() || frame.substr(8, 8) != start.substr(16, 8)) break;  // the salt
        const std::string_view page = std::string_view(frame).substr(kFrameHeaderBytes);
        checksum.add(std::string_view(frame).substr(0, 8));
        checksum.add(page);
        const std::uint32_t page_number = big_endian_at(frame, 0);
        if (page_number == 0 || !checksum.is_stored_at(frame, 16)) break;
        if (page_number == 1) headers.push_back(parse_database_header(page));
        const bool is_commit = big_endian_at(frame, 4) != 0;
        if (is_commit) committed = headers.size();
    }
    headers.resize(committed);
    return headers;
}

/// Valid for one boot: a power failure during the checkpoint can also change only the file.
std::string hash_of_stamp(const std::string& stamp) {
    constexpr std::size_t kDigits = 16;
    const std::string boot = read_small_file("/proc/sys/kernel/random/boot_id").value_or("");
    return to_hex(Sha256::of(boot + stamp)).substr(0, kDigits);
}

bool is_stale_wal(const std::vector<DatabaseHeader>& wal, const DatabaseHeader& file,
                  const DatabaseStamp& stamp, const CopyGenerations& recorded) {
    const bool is_file_swapped = recorded.blocked_wal == hash_of_stamp(stamp.wal) &&
                                 recorded.blocked_file != hash_of_stamp(stamp.file);
    if (wal.empty()) return is_file_swapped && !recorded.contains(file.generation);
    if (wal.back().generation == file.generation) return false;
    if (wal.back().generation == 0 || wal.back().predecessor == 0) return false;  // not ours
    if (is_file_swapped) return true;
    // sqlite3's .restore writes another database through the WAL, with a new schema cookie.
    if (recorded.contains(file.generation) && wal.back().schema_cookie != file.schema_cookie) {
        return false;
    }
    return std::ranges::none_of(wal, [&](const DatabaseHeader& header) {
        return header.generation == file.generation || header.predecessor == file.generation;
    });
}

Result<CopyIdentity> read_identity(const std::string& database, const DatabaseStamp& stamp,
                                   const CopyGenerations& recorded) {
    const DatabaseHeader file =
        parse_database_header(CFSGATE_TRY(read_small_file(database, kDatabaseHeaderBytes)));
    const auto wal = CFSGATE_TRY(headers_in_wal(database + "-wal"));
    CopyIdentity identity;
    identity.has_stale_wal = has_leftover_wal(database) || is_stale_wal(wal, file, stamp, recorded);
    const DatabaseHeader& visible = wal.empty() || identity.has_stale_wal ? file : wal.back();
    if (recorded.contains(visible.generation)) identity.generation = visible.generation;
    return identity;
}

}  // namespace

std::uint32_t random_generation() {
    std::random_device device;
    // SQLite's pragmas take signed numbers.
    return std::uniform_int_distribution<std::uint32_t>(
        1, std::numeric_limits<std::int32_t>::max())(device);
}

Result<CopyIdentity> identify_copy(const std::string& database, const DatabaseStamp& stamp,
                                   const ConfigDbRecord& record) {
    auto identity = read_identity(database, stamp, record.generations.value_or(CopyGenerations{}));
    // Size and time are enough to recognize a file that the disk cannot read.
    if (!identity && record.find(stamp) != nullptr) return CopyIdentity{};
    return identity;
}

void note_blocked_checkpoint(CopyGenerations& generations, const DatabaseStamp& stamp) {
    generations.blocked_wal = hash_of_stamp(stamp.wal);
    generations.blocked_file = hash_of_stamp(stamp.file);
}

Status discard_wal(const std::string& database) {
    const std::string wal = database + "-wal";
    const UniqueFd fd(::open(wal.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC | O_NOFOLLOW));
    if (fd.valid() ? ::fsync(fd.get()) != 0 : errno != ENOENT) {
        return fail_posix(errno, "cannot empty " + wal);
    }
    for (const std::string& path : {wal, database + "-shm"}) {
        if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
            return fail_posix(errno, "cannot remove " + path);
        }
    }
    return {};
}

}  // namespace cfsgate::store
