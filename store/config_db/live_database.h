// SPDX-License-Identifier: Apache-2.0
// Follows the transactions of a config.db that pmxcfs is writing.
//
// Its files are only read, and never locked or opened with SQLite: a connection would keep pmxcfs from
// its final checkpoint. docs/internals/shadow.md explains why each state that this shows has existed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "store/config_db/private_copy.h"

namespace cfsgate::store {

/// Threads: one at a time.
class LiveDatabase {
public:
    /// Copies `file` to `copy`, and brings that to the newest state. With `resume`, stops at the last
    /// state with that head instead, if the WAL has one. That state is only valid if the caller finds
    /// its whole tree as expected. Errors: Busy if the files changed too much meanwhile; NotFound;
    /// system errors.
    static Result<std::unique_ptr<LiveDatabase>> attach(const std::string& file,
                                                        const std::string& copy,
                                                        const std::optional<TreeHead>& resume);
    /// Deletes the copy.
    ~LiveDatabase();
    LiveDatabase(const LiveDatabase&) = delete;
    LiveDatabase& operator=(const LiveDatabase&) = delete;

    /// Advances the copy by one transaction, if there is one, and returns the rows that it may have
    /// changed. Errors: Busy if transactions may have been missed. After any error, attach again.
    Result<std::optional<std::set<InodeNumber>>> next();

    const PrivateCopy& copy() const { return *copy_; }
    bool has_resumed() const { return has_resumed_; }

private:
    /// Changes with a file's identity or content. All zero if it does not exist.
    struct FileMark {
        std::uint64_t inode = 0;
        std::int64_t bytes = 0;
        std::int64_t changed_ns = 0;
        friend bool operator==(const FileMark&, const FileMark&) = default;
    };

    LiveDatabase(std::string file, std::string copy);
    static Result<FileMark> mark_of(const std::string& path);
    Result<std::optional<WalReader>> read_wal_header() const;
    Status open(const std::optional<TreeHead>& resume);
    Status check_wal_is_current() const;
    Status check_database_file();

    const std::string file_;
    const std::string wal_file_;
    const std::string copy_file_;
    UniqueFd database_;  ///< keeps its inode number from being reused
    UniqueFd wal_descriptor_;
    FileMark database_mark_;
    std::uint64_t wal_inode_ = 0;
    std::optional<WalReader> wal_;  ///< empty: there is no WAL with a valid header
    std::optional<PrivateCopy> copy_;
    bool has_resumed_ = false;
};

}  // namespace cfsgate::store
