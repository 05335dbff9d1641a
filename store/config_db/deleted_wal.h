// SPDX-License-Identifier: Apache-2.0
// Finds a WAL that pmxcfs still writes although it has no name.
//
// pmxcfs forks after opening config.db, and so loses SQLite's locks. Any other connection, even that
// of `sqlite3 config.db .dump`, then takes itself for the last one and deletes the WAL when it closes.
// Until pmxcfs stops, its latest changes are reachable only through its own descriptor.
#pragma once

#include <string>

namespace cfsgate::store {

struct DeletedWal {
    /// `/proc/PID/fd/N`. Empty if none was found.
    std::string path;
    /// A process named pmxcfs may not be inspected, so an empty `path` proves nothing.
    bool is_pmxcfs_hidden = false;
};

/// Searches the processes that /proc shows. `database` is the path of the open file `fd`.
DeletedWal find_deleted_wal(const std::string& database, int fd);

/// Whether a process has this database open, and its WAL for writing. Searches the processes that
/// /proc shows.
bool has_running_writer(const std::string& database);

/// Whether a daemon that opened the path `database` uses another file than the one that is there now,
/// for example because an archive was unpacked over it. Searches the processes that /proc shows.
bool is_replaced_under_daemon(const std::string& database);

}  // namespace cfsgate::store
