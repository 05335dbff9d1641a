// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/record.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <string_view>
#include <utility>

#include "store/base/files.h"
#include "store/base/unique_fd.h"
#include "store/model/digest.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kJoiningRecord = "begin anew\n";
constexpr std::string_view kKnownWord = "config.db ";
constexpr std::string_view kDigestWord = " sha256 ";
constexpr std::string_view kCopyWord = " copy";
constexpr std::string_view kGenerationsWord = "generations 1 ";
constexpr std::string_view kExtractedWord = "extracted 1 ";
constexpr std::size_t kRecordSectorBytes = 512;

std::string size_and_time(const struct stat& status) {
    constexpr std::int64_t kNanoseconds = 1'000'000'000;
    return std::to_string(status.st_size) + " " +
           std::to_string(status.st_mtim.tv_sec * kNanoseconds + status.st_mtim.tv_nsec);
}

Status add_file(Sha256& sum, const std::string& path) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, path);
    std::vector<char> buffer(64U << 10U);
    while (true) {
        const ssize_t got = ::read(fd.get(), buffer.data(), buffer.size());
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return fail_posix(errno, path);
        if (got == 0) return {};
        sum.update({buffer.data(), static_cast<std::size_t>(got)});
    }
}

KnownFile parse_known_file(std::string line) {
    KnownFile file;
    file.is_copy = line.ends_with(kCopyWord);
    if (file.is_copy) line.resize(line.size() - kCopyWord.size());
    const std::size_t digest = line.find(kDigestWord);
    if (digest != std::string::npos) {
        file.digest = line.substr(digest + kDigestWord.size());
        line.resize(digest);
    }
    file.fingerprint = std::move(line);
    return file;
}

std::optional<CopyGenerations> parse_generations(const std::string& line) {
    std::istringstream in(line.substr(kGenerationsWord.size()));
    CopyGenerations parsed;
    in >> parsed.current >> parsed.next >> parsed.blocked_wal >> parsed.blocked_file;
    return in ? std::optional(parsed) : std::nullopt;
}

/// False if the file is not a single sector, or is shared with a backup through a hard link.
Result<bool> overwrite_sector(const std::string& path, const std::string& text, Flush flush) {
    if (text.size() != kRecordSectorBytes) return false;
    const UniqueFd fd(::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
    struct stat status{};
    if (!fd.valid() || ::fstat(fd.get(), &status) != 0 || status.st_nlink != 1 ||
        std::cmp_not_equal(status.st_size, text.size())) {
        return false;
    }
    const ssize_t written = ::pwrite(fd.get(), text.data(), text.size(), 0);
    if (std::cmp_not_equal(written, text.size()))
        return fail_posix(written < 0 ? errno : EIO, path);
    if (flush == Flush::Yes && ::fdatasync(fd.get()) != 0)
        return fail_posix(errno, path + ": fdatasync");
    return true;
}

}  // namespace

Result<std::optional<DatabaseStamp>> stamp_database(const std::string& database) {
    struct stat status{};
    if (::stat(database.c_str(), &status) != 0) {
        if (errno == ENOENT) return std::optional<DatabaseStamp>();
        return fail_posix(errno, database + ": stat");
    }
    DatabaseStamp stamp{.file = size_and_time(status),
                        .wal = "none",
                        .bytes = static_cast<std::uint64_t>(status.st_size)};
    if (::stat((database + "-wal").c_str(), &status) == 0) {
        stamp.wal = size_and_time(status);
        stamp.wal_bytes = static_cast<std::uint64_t>(status.st_size);
    } else if (errno != ENOENT) {
        return fail_posix(errno, database + "-wal: stat");
    }
    return std::optional(stamp);
}

Result<std::string> digest_database(const std::string& database) {
    Sha256 sum;
    CFSGATE_TRY(add_file(sum, database));
    const Status wal = add_file(sum, database + "-wal");
    if (!wal && wal.error().code != Errno::NotFound) return tl::unexpected(wal.error());
    return to_hex(sum.finish());
}

std::string ConfigDbRecord::encode() const {
    if (is_joining) return std::string(kJoiningRecord);
    if (expects_none) return {};
    std::string text;
    for (const KnownFile& file : known) {
        text += file.fingerprint;
        if (!file.digest.empty()) text.append(kDigestWord).append(file.digest);
        if (file.is_copy) text += kCopyWord;
        text += '\n';
    }
    if (!generations) return text.empty() ? "unknown\n" : text;
    if (extracted != 0) text.append(kExtractedWord).append(std::to_string(extracted)) += '\n';
    text.append(kGenerationsWord)
        .append(std::to_string(generations->current) + " " + std::to_string(generations->next))
        .append(" " + generations->blocked_wal + " " + generations->blocked_file);
    text.resize(std::max(text.size(), kRecordSectorBytes - 1), ' ');
    return text + '\n';
}

const KnownFile* ConfigDbRecord::find(const DatabaseStamp& stamp) const {
    const auto found = std::ranges::find_if(known, [&](const KnownFile& file) {
        return file.fingerprint == stamp.fingerprint() ||
               file.fingerprint == stamp.closed_fingerprint();
    });
    return found == known.end() ? nullptr : &*found;
}

Result<std::optional<KnownFile>> ConfigDbRecord::find(const DatabaseStamp& stamp,
                                                      const std::string& database) const {
    if (const KnownFile* const same = find(stamp)) return std::optional(*same);
    if (std::ranges::all_of(known, [](const KnownFile& file) { return file.digest.empty(); })) {
        return std::optional<KnownFile>();
    }
    // Copied back, touched, or restored by a program that keeps no fractions of a second.
    const std::string digest = CFSGATE_TRY(digest_database(database));
    for (const KnownFile& file : known) {
        if (file.digest == digest) return std::optional(file);
    }
    return std::optional<KnownFile>();
}

Result<ConfigDbRecord> read_config_db_record(const std::string& directory) {
    ConfigDbRecord record;
    const auto text = read_small_file(directory + "/" + kConfigDbRecordName);
    if (!text && text.error().code == Errno::NotFound) return record;
    if (!text) return tl::unexpected(text.error());
    record.expects_none = text->empty();
    record.is_joining = *text == kJoiningRecord;
    std::istringstream lines(*text);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with(kKnownWord)) record.known.push_back(parse_known_file(line));
        if (line.starts_with(kGenerationsWord)) record.generations = parse_generations(line);
        if (line.starts_with(kExtractedWord)) {
            std::istringstream(line.substr(kExtractedWord.size())) >> record.extracted;
        }
    }
    return record;
}

Status write_config_db_record(const std::string& directory, const ConfigDbRecord& record,
                              Flush flush) {
    const std::string path = directory + "/" + kConfigDbRecordName;
    const std::string text = record.encode();
    if (CFSGATE_TRY(overwrite_sector(path, text, flush))) return {};
    return write_file_atomically(path, text, 0600, Flush::Yes);
}

}  // namespace cfsgate::store
