// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/deleted_wal.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "store/base/files.h"
#include "store/base/numbers.h"

namespace cfsgate::store {
namespace {

/// Empty if the process has exited or belongs to another user.
std::vector<std::string> names_in_proc(const std::string& directory) {
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        names.push_back(entry->path().filename());
    }
    return names;
}

/// The mode of a link in /proc/PID/fd is the access mode of the descriptor.
bool is_open_for_writing(const std::string& link) {
    struct stat info {};
    return ::lstat(link.c_str(), &info) == 0 && (info.st_mode & S_IWUSR) != 0;
}

/// The descriptors of one process, by number. Only the last component of their paths is compared,
/// because the process may be in another mount namespace.
struct DatabaseDescriptors {
    std::vector<std::string> databases;
    std::string deleted_wal;
    bool has_daemon_lock_file = false;
    bool is_denied = false;
};

DatabaseDescriptors database_descriptors(const std::string& links, const std::string& name) {
    DatabaseDescriptors found;
    const std::string database = "/" + name;
    const std::string wal = database + "-wal (deleted)";
    for (const std::string& number : names_in_proc(links)) {
        std::error_code error;
        const std::string link = links + number;
        const std::string target = std::filesystem::read_symlink(link, error);
        if (error == std::errc::permission_denied) {
            found.is_denied = true;
            break;
        }
        if (target.ends_with(database)) found.databases.push_back(number);
        if (target.ends_with(wal) && is_open_for_writing(link)) found.deleted_wal = number;
        if (target.ends_with("/.pmxcfs.lockfile")) found.has_daemon_lock_file = true;
    }
    return found;
}

/// An ordinary connection, such as an administrator's sqlite3, holds a lock on the database. If its
/// WAL is deleted, the administrator has discarded that WAL on purpose.
bool is_daemon_of(const std::string& process, const DatabaseDescriptors& open,
                  const struct stat& database) {
    return std::ranges::any_of(open.databases, [&](const std::string& number) {
        struct stat info {};
        if (::stat((process + "/fd/" + number).c_str(), &info) != 0 ||
            info.st_dev != database.st_dev || info.st_ino != database.st_ino) {
            return false;
        }
        const auto details = read_small_file(process + "/fdinfo/" + number);
        return open.has_daemon_lock_file ||
               (details && details->find("\nlock:") == std::string::npos);
    });
}

}  // namespace

DeletedWal find_deleted_wal(const std::string& database, int fd) {
    DeletedWal found;
    struct stat identity {};
    if (::fstat(fd, &identity) != 0) return {.path = {}, .is_pmxcfs_hidden = true};
    const std::string name = std::filesystem::path(database).filename();
    for (const std::string& pid : names_in_proc("/proc")) {
        if (!parse_number<pid_t>(pid)) continue;
        const std::string process = "/proc/" + pid;
        const DatabaseDescriptors open = database_descriptors(process + "/fd/", name);
        if (!open.deleted_wal.empty() && is_daemon_of(process, open, identity)) {
            return {.path = process + "/fd/" + open.deleted_wal};
        }
        if (open.is_denied && read_small_file(process + "/comm").value_or("") == "pmxcfs\n") {
            found.is_pmxcfs_hidden = true;
        }
    }
    return found;
}

}  // namespace cfsgate::store
