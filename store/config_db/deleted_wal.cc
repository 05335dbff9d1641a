// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/deleted_wal.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/base/numbers.h"

namespace cfsgate::store {
namespace {

/// Empty if the process has exited or belongs to another user.
std::vector<std::string> names_in_proc(const std::string& directory) {
    return list_files(directory, "").value_or(std::vector<std::string>());
}

/// The mode of a link in /proc/PID/fd is the access mode of the descriptor.
bool is_open_for_writing(const std::string& link) {
    struct stat info{};
    return ::lstat(link.c_str(), &info) == 0 && (info.st_mode & S_IWUSR) != 0;
}

/// The descriptors of one process, by number. Only the last component of their paths is compared,
/// because the process may be in another mount namespace.
struct DatabaseDescriptors {
    std::vector<std::string> databases;
    std::string deleted_database;
    std::string wal;  ///< with or without a name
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
        if (target.ends_with(database + " (deleted)")) found.deleted_database = number;
        if ((target.ends_with(wal) || target.ends_with(database + "-wal")) &&
            is_open_for_writing(link)) {
            found.wal = number;
        }
        if (target.ends_with("/.pmxcfs.lockfile") ||
            target.ends_with("/.pmxcfs.lockfile (deleted)")) {
            found.has_daemon_lock_file = true;
        }
    }
    return found;
}

bool is_unlocked(const std::string& process, const std::string& number) {
    const auto details = read_small_file(process + "/fdinfo/" + number);
    return details && details->find("\nlock:") == std::string::npos;
}

/// False if either path does not exist.
bool is_one_inode(const std::filesystem::path& left, const std::filesystem::path& right) {
    std::error_code error;
    return std::filesystem::equivalent(left, right, error);
}

/// Resolves the descriptor's path as the process does, which may have other mounts and another root.
bool was_opened_in(const std::string& process, const std::string& number,
                   const std::filesystem::path& directory) {
    std::error_code error;
    const auto root = std::filesystem::read_symlink(process + "/root", error);
    if (error) return false;
    const auto file = std::filesystem::read_symlink(process + "/fd/" + number, error);
    if (error) return false;
    const std::string inside = file.parent_path().lexically_relative(root);
    return is_one_inode(process + "/root/" + inside, directory);
}

/// An ordinary connection, such as an administrator's sqlite3, holds a lock on the database. If its
/// WAL is deleted, the administrator has discarded that WAL on purpose.
bool is_daemon_of(const std::string& process, const DatabaseDescriptors& open,
                  const struct stat& database) {
    return std::ranges::any_of(open.databases, [&](const std::string& number) {
        struct stat info{};
        if (::stat((process + "/fd/" + number).c_str(), &info) != 0 ||
            info.st_dev != database.st_dev || info.st_ino != database.st_ino) {
            return false;
        }
        return open.has_daemon_lock_file || is_unlocked(process, number);
    });
}

}  // namespace

DeletedWal find_deleted_wal(const std::string& database, int fd) {
    DeletedWal found;
    struct stat identity{};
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

bool has_running_writer(const std::string& database) {
    const std::string name = std::filesystem::path(database).filename();
    return std::ranges::any_of(names_in_proc("/proc"), [&](const std::string& pid) {
        if (!parse_number<pid_t>(pid)) return false;
        const std::string links = "/proc/" + pid + "/fd/";
        const DatabaseDescriptors open = database_descriptors(links, name);
        const auto is_this = [&](const std::string& number) {
            return is_one_inode(links + number, database);
        };
        return !open.wal.empty() && std::ranges::any_of(open.databases, is_this);
    });
}

bool is_replaced_under_daemon(const std::string& database) {
    std::error_code error;
    std::filesystem::path file = std::filesystem::weakly_canonical(database, error);
    if (error) file = database;
    return std::ranges::any_of(names_in_proc("/proc"), [&](const std::string& pid) {
        if (!parse_number<pid_t>(pid)) return false;
        const std::string process = "/proc/" + pid;
        const std::string links = process + "/fd/";
        const DatabaseDescriptors open = database_descriptors(links, file.filename());
        const bool is_daemon =
            open.has_daemon_lock_file ||
            (!open.deleted_database.empty() && is_unlocked(process, open.deleted_database));
        if (open.wal.empty() || !is_daemon) return false;
        const auto is_current = [&](const std::string& number) {
            return is_one_inode(links + number, file);
        };
        // The WAL comes last, because a daemon that is stopping closes it before the database.
        return std::ranges::none_of(open.databases, is_current) &&
               was_opened_in(process, open.wal, file.parent_path());
    });
}

}  // namespace cfsgate::store
