// SPDX-License-Identifier: Apache-2.0
#include "tests/random/admin_tools.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <ctime>
#include <filesystem>
#include <stdexcept>
#include <thread>
#include <utility>

#include <sqlite3.h>

#include "store/base/crc32c.h"
#include "store/base/files.h"
#include "store/files/file_io.h"
#include "tests/random/broken.h"
#include "tests/random/simulated_disk.h"
#include "tests/support/prng.h"

namespace cfsgate::sequences {
namespace {

constexpr std::array<const char*, 2> kLogSuffixes{"-wal", "-journal"};

class Connection {
public:
    explicit Connection(const std::string& file) { sqlite3_open(file.c_str(), &handle_); }
    ~Connection() { sqlite3_close(handle_); }
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    sqlite3* get() const { return handle_; }
    void check(int code) const {
        if (code != SQLITE_OK) throw Broken("sqlite3 can use config.db", sqlite3_errmsg(handle_));
    }

private:
    sqlite3* handle_ = nullptr;
};

void flush_path(const std::string& path) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (::fsync(fd.get()) != 0) throw std::runtime_error("cannot flush " + path);
}

/// File times advance in ticks of a few milliseconds. No administrator acts twice within one.
void wait_for_later_file_time() {
    const auto read_clock = [](clockid_t clock) {
        timespec time{};
        ::clock_gettime(clock, &time);
        return std::pair(time.tv_sec, time.tv_nsec);
    };
    const auto now = read_clock(CLOCK_REALTIME);
    while (read_clock(CLOCK_REALTIME_COARSE) <= now) std::this_thread::yield();
}

}  // namespace

bool has_log(const std::string& database) {
    return store::file_bytes(database + kLogSuffixes[0]) > 0 ||
           store::file_bytes(database + kLogSuffixes[1]) > 0;
}

std::optional<Files> read_rows(const std::string& database, const std::string& scratch,
                               bool with_log) {
    if (!exists(database)) return {};
    write_whole_file(scratch, read_whole_file(database));
    for (const char* suffix : kLogSuffixes) {
        ::unlink((scratch + suffix).c_str());
        const std::string log = with_log ? read_whole_file(database + suffix) : "";
        if (!log.empty()) write_whole_file(scratch + suffix, log);
    }
    Files rows;
    const auto add = [](void* files, int, char** values, char**) {
        (*static_cast<Files*>(files))[values[0]] = Crc32c::of(values[1]);
        return 0;
    };
    const int code = sqlite3_exec(
        Connection(scratch).get(),
        "PRAGMA synchronous = OFF; SELECT name, coalesce(data, '') FROM tree WHERE type = 8 AND "
        "parent = 0 AND inode > 0 AND name NOT LIKE '%.tmp.%'",
        add, &rows, nullptr);
    if (code != SQLITE_OK) return {};
    return rows;
}

void run_sql(const std::string& database, const std::string& sql) {
    {
        const Connection connection(database);
        connection.check(sqlite3_exec(connection.get(), sql.c_str(), nullptr, nullptr, nullptr));
    }
    // The administrator's actions are durable. sqlite3 does not flush the deletion of its WAL.
    flush_path(std::filesystem::path(database).parent_path());
}

void back_up_database(const std::string& from, const std::string& to) {
    const Connection source(from);
    const Connection target(to);
    sqlite3_backup* const backup = sqlite3_backup_init(target.get(), "main", source.get(), "main");
    if (backup == nullptr) target.check(SQLITE_ERROR);
    const int code = sqlite3_backup_step(backup, -1);
    sqlite3_backup_finish(backup);
    target.check(code == SQLITE_DONE ? SQLITE_OK : code);
}

void copy_durably(const std::string& from, const std::string& to) {
    write_whole_file(to, read_whole_file(from));
    flush_path(to);
    flush_path(std::filesystem::path(to).parent_path());
}

void remove_durably(const std::string& path) {
    std::filesystem::remove(path);
    flush_path(std::filesystem::path(path).parent_path());
}

Archive make_archive(const std::string& directory, std::uint64_t seed) {
    Archive archive;
    for (auto& [path, entry] : read_image(directory)) {
        struct stat status{};
        if (::stat((directory + path).c_str(), &status) != 0) continue;
        archive.push_back({path, entry.directory, std::move(entry.content), status.st_mtim});
    }
    test::Prng prng(seed);
    for (std::size_t i = archive.size(); i > 1; --i)
        std::swap(archive[i - 1], archive[prng.below(i)]);
    return archive;
}

void unpack_archive(const Archive& archive, const std::string& directory, bool in_place) {
    wait_for_later_file_time();
    for (const ArchiveMember& member : archive) {
        const std::filesystem::path path = directory + member.path;
        std::filesystem::create_directories(member.directory ? path : path.parent_path());
        if (member.directory) continue;
        if (!in_place) std::filesystem::remove(path);
        write_whole_file(path, member.content);
        const std::array<timespec, 2> times{member.modified, member.modified};
        if (::utimensat(AT_FDCWD, path.c_str(), times.data(), 0) != 0) {
            throw std::runtime_error("cannot set the time of " + path.string());
        }
    }
}

}  // namespace cfsgate::sequences
