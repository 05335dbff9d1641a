// SPDX-License-Identifier: Apache-2.0
// Takes a consistent private copy of a config.db that a daemon may be writing, and follows it.
//
// The files are only read, and never locked or opened with SQLite. pmxcfs holds none of SQLite's locks,
// so a connection would take itself for the only one and truncate the WAL index that pmxcfs has mapped,
// which kills pmxcfs. docs/internals/daemon.md explains why each state that this shows has existed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "store/config_db/private_copy.h"

namespace cfsgate::store {

struct AttachOptions {
    Wal wal = Wal::Apply;
    std::string scratch = {};  ///< see PrivateCopy::create()
    /// Stops at the last state with this head instead of the newest, if the WAL has one. That state is
    /// only valid if the caller finds its whole tree as expected.
    std::optional<TreeHead> resume = {};
};

enum class WalPlace : std::uint8_t {
    Named,    ///< beside the database, if there is one
    Deleted,  ///< only the daemon's descriptor remains (deleted_wal.h)
    Unknown,  ///< none is beside the database, and pmxcfs may not be inspected
};

/// The process must have no SQLite connection to the file, because closing a descriptor releases the
/// process's POSIX locks. Threads: one at a time.
class LiveDatabase {
public:
    /// Copies `file`, and brings the copy to the newest state. Errors: Busy if the files changed too
    /// much meanwhile; NotFound; Corrupt if it is not a regular file; system errors.
    static Result<std::unique_ptr<LiveDatabase>> attach(const std::string& file,
                                                        const AttachOptions& options);

    /// Advances the copy by one transaction, if there is one, and returns the rows that it may have
    /// changed. Errors: Busy if transactions may have been missed. After any error, attach again.
    Result<std::optional<std::set<InodeNumber>>> next();

    const PrivateCopy& copy() const { return *copy_; }
    bool has_resumed() const { return has_resumed_; }
    WalPlace wal_place() const { return wal_place_; }

private:
    /// Changes with a file's identity or content. All zero if it does not exist.
    struct FileMark {
        std::uint64_t inode = 0;
        std::int64_t bytes = 0;
        std::int64_t changed_ns = 0;
        friend bool operator==(const FileMark&, const FileMark&) = default;
    };

    explicit LiveDatabase(std::string file);
    static Result<FileMark> mark_of(const std::string& path);
    Result<std::optional<WalReader>> read_wal_header() const;
    Status open_database();
    Status open_wal(std::string path);
    Status find_wal();
    Status take_copy(const AttachOptions& options);
    Status check_wal_is_current() const;
    Status check_database_file();

    const std::string file_;
    const std::string directory_;
    std::string wal_file_;  ///< empty: no WAL is applied
    UniqueFd database_;     ///< keeps its inode number from being reused
    UniqueFd wal_descriptor_;
    FileMark database_mark_;
    FileMark directory_mark_;
    std::uint64_t wal_inode_ = 0;
    WalPlace wal_place_ = WalPlace::Named;
    std::optional<WalReader> wal_;  ///< empty: there is no WAL with a valid header
    std::optional<PrivateCopy> copy_;
    bool has_resumed_ = false;
};

/// The way to read a database with SQLite: calls `reader` on a private copy of one committed state.
/// Errors: NotFound; Corrupt; Busy if no consistent copy could be taken for ten seconds; InputOutput;
/// those of `reader`.
Status read_database(const std::string& file, Wal wal, const DatabaseReader& reader);

/// For a database that an administrator has supplied, and whose WAL may have suffered in a copy.
/// Returns a note if it has no WAL. Errors: Invalid, with the remedy, if the WAL is corrupt or
/// incomplete; system errors.
Result<std::optional<std::string>> check_copied_wal(const std::string& file);

}  // namespace cfsgate::store
