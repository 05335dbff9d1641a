// SPDX-License-Identifier: Apache-2.0
//
// The offsets are those of https://www.sqlite.org/fileformat2.html.
#include "store/config_db/generation.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <random>
#include <string_view>
#include <vector>

#include "store/base/files.h"
#include "store/base/unique_fd.h"
#include "store/config_db/leftover_files.h"
#include "store/config_db/wal.h"
#include "store/model/digest.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kDatabaseHeaderBytes = 100;

struct DatabaseHeader {
    std::uint32_t schema_cookie = 0;
    std::uint32_t generation = 0;
    std::uint32_t predecessor = 0;
};

DatabaseHeader parse_database_header(std::string_view bytes) {
    if (bytes.size() < kDatabaseHeaderBytes || !bytes.starts_with("SQLite format 3")) return {};
    return {big_endian_at(bytes, 40), big_endian_at(bytes, 60), big_endian_at(bytes, 68)};
}

/// Every committed version of the database header in the WAL, oldest first. Like SQLite's recovery,
/// this stops at the first invalid frame and drops the frames after the last commit.
Result<std::vector<DatabaseHeader>> headers_in_wal(const std::string& path) {
    std::vector<DatabaseHeader> headers;
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid() && errno == ENOENT) return headers;
    if (!fd.valid()) return fail_posix(errno, path);
    auto wal = CFSGATE_TRY(WalReader::open(read_at_descriptor(fd.get(), path)));
    const auto keep = [&](std::uint32_t number, std::string_view page) {
        if (number == 1) headers.push_back(parse_database_header(page));
        return Status();
    };
    while (wal && CFSGATE_TRY(wal->next_commit(keep))) {
    }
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
    // The first hash initializes OpenSSL, which would delay every start by a tenth.
    const bool is_file_swapped = recorded.blocked_wal != CopyGenerations().blocked_wal &&
                                 recorded.blocked_wal == hash_of_stamp(stamp.wal) &&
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
