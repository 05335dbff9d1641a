// SPDX-License-Identifier: Apache-2.0
//
// config.db.imported: a line for each known database,
//   config.db SIZE NANOSECONDS config.db-wal SIZE NANOSECONDS|none [sha256 HEX [copy]]
// or the one line "begin anew". Older versions wrote no checksum. There are two lines while a copy is
// put in place: the old one and the new one.
#include "store/config_db/known_config_db.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <vector>

#include "store/base/files.h"
#include "store/base/unique_fd.h"
#include "store/model/digest.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kNewBeginning = "begin anew\n";
constexpr std::string_view kDigestWord = " sha256 ";
constexpr std::string_view kCopyWord = " copy";
/// The files that SQLite keeps beside a database.
constexpr std::array<const char*, 3> kLogs{"-wal", "-journal", "-shm"};

constexpr const char* kMarkName = "config.db.imported";

std::string mark_path(const std::string& directory) { return directory + "/" + kMarkName; }

struct KnownFile {
    std::string fingerprint;  ///< sizes and times
    std::string digest;       ///< of the bytes, in hex; empty where an older version wrote the mark
    bool is_copy = false;     ///< written here, so it may be overwritten
};

/// "size nanoseconds", or nothing where there is no such file.
Result<std::optional<std::string>> size_and_time(const std::string& file) {
    struct stat status {};
    if (::stat(file.c_str(), &status) != 0) {
        if (errno == ENOENT) return std::optional<std::string>();
        return fail_posix(errno, file + ": stat");
    }
    const auto nanoseconds = static_cast<long long>(status.st_mtim.tv_sec) * 1'000'000'000 +
                             static_cast<long long>(status.st_mtim.tv_nsec);
    return std::to_string(status.st_size) + " " + std::to_string(nanoseconds);
}

/// Nothing without a database.
Result<std::optional<std::string>> fingerprint_of(const std::string& database) {
    const auto found = CFSGATE_TRY(size_and_time(database));
    if (!found) return std::optional<std::string>();
    const auto log = CFSGATE_TRY(size_and_time(database + "-wal"));
    return "config.db " + *found + " config.db-wal " + log.value_or("none");
}

Status add_file(Sha256& sum, const std::string& path) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, path);
    std::vector<char> buffer(1U << 20);
    while (true) {
        const ssize_t got = ::read(fd.get(), buffer.data(), buffer.size());
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return fail_posix(errno, path);
        if (got == 0) return {};
        sum.update({buffer.data(), static_cast<std::size_t>(got)});
    }
}

/// The checksum of the database and its write-ahead log.
Result<std::string> digest_of(const std::string& database) {
    Sha256 sum;
    CFSGATE_TRY(add_file(sum, database));
    const Status log = add_file(sum, database + "-wal");
    if (!log && log.error().code != Errno::NotFound) return tl::unexpected(log.error());
    return to_hex(sum.finish());
}

std::string line_of(const KnownFile& file) {
    std::string line = file.fingerprint;
    if (!file.digest.empty()) line.append(kDigestWord).append(file.digest);
    if (file.is_copy) line.append(kCopyWord);
    return line + "\n";
}

KnownFile parse_line(std::string line) {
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

Result<std::string> read_mark(const std::string& directory) {
    auto mark = read_small_file(mark_path(directory));
    if (!mark && mark.error().code == Errno::NotFound) return std::string();
    return mark;
}

Result<std::vector<KnownFile>> read_known(const std::string& directory) {
    const std::string mark = CFSGATE_TRY(read_mark(directory));
    std::vector<KnownFile> known;
    if (mark == kNewBeginning) return known;
    for (std::size_t at = 0; at < mark.size();) {
        const std::size_t end = std::min(mark.find('\n', at), mark.size());
        known.push_back(parse_line(mark.substr(at, end - at)));
        at = end + 1;
    }
    return known;
}

Status write_mark(const std::string& directory, std::string_view text) {
    return write_file_atomically(mark_path(directory), text, 0600, Flush::Yes);
}

/// The entry that names the present config.db.
Result<std::optional<KnownFile>> find_known(const std::string& directory,
                                            const std::string& fingerprint) {
    const auto known = CFSGATE_TRY(read_known(directory));
    const auto same = std::find_if(known.begin(), known.end(), [&](const KnownFile& file) {
        return file.fingerprint == fingerprint;
    });
    if (same != known.end()) return std::optional(*same);
    if (std::all_of(known.begin(), known.end(),
                    [](const KnownFile& file) { return file.digest.empty(); })) {
        return std::optional<KnownFile>();
    }
    // Copied back, touched, or restored by a program that keeps no fractions of a second.
    const std::string digest = CFSGATE_TRY(digest_of(config_db_path(directory)));
    for (const KnownFile& file : known) {
        if (file.digest == digest) return std::optional(file);
    }
    return std::optional<KnownFile>();
}

bool has_logs(const std::string& database) {
    return std::any_of(kLogs.begin(), kLogs.end(),
                       [&](const char* log) { return exists(database + log); });
}

/// Errors: NotFound, and what the system says.
Status rename_file(const std::string& from, const std::string& to) {
    if (std::rename(from.c_str(), to.c_str()) == 0) return {};
    return fail_posix(errno, from + ": cannot rename to " + to);
}

Status rename_if_there(const std::string& from, const std::string& to) {
    Status renamed = rename_file(from, to);
    if (!renamed && renamed.error().code == Errno::NotFound) return {};
    return renamed;
}

/// Nothing for a file that still has a name.
Status overwrite_if_deleted(int fd, const std::string& path) {
    struct stat status {};
    if (::fstat(fd, &status) != 0) return fail_posix(errno, path);
    if (status.st_nlink > 0) return {};
    const std::vector<char> zeros(1U << 20);
    for (off_t at = 0; at < status.st_size;) {
        const auto wanted = std::min<off_t>(status.st_size - at, static_cast<off_t>(zeros.size()));
        const ssize_t done = ::pwrite(fd, zeros.data(), static_cast<std::size_t>(wanted), at);
        if (done < 0 && errno != EINTR) return fail_posix(errno, path + ": overwrite");
        at += std::max<ssize_t>(done, 0);
    }
    if (::fdatasync(fd) != 0) return fail_posix(errno, path + ": overwrite");
    return {};
}

/// Left by a daemon that was ended while it wrote a copy.
void remove_unfinished(const std::string& directory) {
    std::error_code ignored;
    for (const auto& entry : std::filesystem::directory_iterator(directory, ignored)) {
        if (entry.path().filename().string().starts_with("config.db.new")) {
            std::filesystem::remove(entry.path(), ignored);
        }
    }
}

}  // namespace

std::string config_db_path(const std::string& directory) { return directory + "/config.db"; }

Result<ConfigDbState> peek_at_config_db(const std::string& directory) {
    const auto fingerprint = CFSGATE_TRY(fingerprint_of(config_db_path(directory)));
    if (!fingerprint) return ConfigDbState::Missing;
    const auto known = CFSGATE_TRY(find_known(directory, *fingerprint));
    return known ? ConfigDbState::Known : ConfigDbState::Unknown;
}

Result<ConfigDbState> look_at_config_db(const std::string& directory) {
    const auto fingerprint = CFSGATE_TRY(fingerprint_of(config_db_path(directory)));
    if (!fingerprint) return ConfigDbState::Missing;
    auto known = CFSGATE_TRY(find_known(directory, *fingerprint));
    if (!known) return ConfigDbState::Unknown;
    known->fingerprint = *fingerprint;
    // From now on it alone is known, and by its size and time.
    const std::string mark = line_of(*known);
    if (CFSGATE_TRY(read_mark(directory)) != mark) CFSGATE_TRY(write_mark(directory, mark));
    return ConfigDbState::Known;
}

Result<std::pair<std::string, std::string>> mark_of_config_db(const std::string& directory) {
    const std::string database = config_db_path(directory);
    const auto fingerprint = CFSGATE_TRY(fingerprint_of(database));
    if (!fingerprint) return std::pair(std::string(kMarkName), std::string());
    // Size and time are enough for a file that the disk cannot read.
    const std::string digest = digest_of(database).value_or("");
    return std::pair(std::string(kMarkName), line_of({*fingerprint, digest, false}));
}

Result<std::optional<std::pair<std::string, std::string>>> mark_that_keeps_config_db(
    const std::string& directory) {
    using Mark = std::optional<std::pair<std::string, std::string>>;
    const auto fingerprint = CFSGATE_TRY(fingerprint_of(config_db_path(directory)));
    if (!fingerprint) return Mark();
    const auto known = CFSGATE_TRY(find_known(directory, *fingerprint));
    if (!known) return Mark();
    return Mark({kMarkName, line_of({*fingerprint, known->digest, false})});
}

Status remember_config_db(const std::string& directory) {
    return write_mark(directory, CFSGATE_TRY(mark_of_config_db(directory)).second);
}

Status mark_as_known(const std::string& directory, const std::string& file) {
    std::error_code error;
    if (!std::filesystem::equivalent(config_db_path(directory), file, error)) return {};
    return remember_config_db(directory);
}

Result<std::optional<std::string>> put_config_db_aside(const std::string& directory,
                                                       const std::string& time) {
    const std::string database = config_db_path(directory);
    if (!exists(database) && !has_logs(database)) return std::optional<std::string>();
    std::string name = "config.db.replaced-" + time;
    for (int i = 1; exists(directory + "/" + name); ++i) {
        name = "config.db.replaced-" + time + "." + std::to_string(i);
    }
    // The database first: without its log it would look like another one.
    CFSGATE_TRY(rename_if_there(database, directory + "/" + name));
    for (const char* log : kLogs) {
        CFSGATE_TRY(rename_if_there(database + log, directory + "/" + name + log));
    }
    return std::optional(name);
}

Status write_config_db_copy(const std::string& directory, const TreeHead& head,
                            const RowSource& entries, const std::string& time, OldCopy old) {
    const std::string database = config_db_path(directory);
    const std::string fresh = database + ".new";
    remove_unfinished(directory);
    CFSGATE_TRY(write_config_db(fresh, head, entries));
    const auto fingerprint = CFSGATE_TRY(fingerprint_of(fresh));
    const std::string digest = CFSGATE_TRY(digest_of(fresh));
    const KnownFile copy{fingerprint.value_or(""), digest, true};

    const auto present = CFSGATE_TRY(fingerprint_of(database));
    std::optional<KnownFile> known;
    if (present) {
        known = CFSGATE_TRY(find_known(directory, *present));
        if (!known) {
            remove_unfinished(directory);
            return fail(Errno::Exists, database + ": was created or modified externally");
        }
        known->fingerprint = *present;
    }
    CFSGATE_TRY(write_mark(directory, (known ? line_of(*known) : "") + line_of(copy)));
    if ((known && !known->is_copy) || has_logs(database)) {
        CFSGATE_TRY(put_config_db_aside(directory, time));
    }
    const UniqueFd before(old == OldCopy::Overwrite ? ::open(database.c_str(), O_WRONLY | O_CLOEXEC)
                                                    : -1);
    CFSGATE_TRY(rename_file(fresh, database));
    CFSGATE_TRY(write_mark(directory, line_of(copy)));
    return before.valid() ? overwrite_if_deleted(before.get(), database) : Status();
}

Status remember_new_beginning(const std::string& directory) {
    return write_mark(directory, kNewBeginning);
}

Result<bool> is_new_beginning(const std::string& directory) {
    return CFSGATE_TRY(read_mark(directory)) == kNewBeginning;
}

}  // namespace cfsgate::store
