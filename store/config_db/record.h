// SPDX-License-Identifier: Apache-2.0
// The file `config.db.imported`: what the store knows about the config.db beside it.
// docs/internals/daemon.md describes the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/files.h"
#include "store/base/result.h"

namespace cfsgate::store {

inline constexpr const char* kConfigDbRecordName = "config.db.imported";

/// Changes whenever a database or its WAL is written. Empty and missing WALs compare equal, because
/// mere readers create and delete them.
struct DatabaseStamp {
    std::string file;  ///< "SIZE NANOSECONDS"
    std::string wal;   ///< the same, or "none"
    std::uint64_t bytes = 0;
    std::uint64_t wal_bytes = 0;

    std::string fingerprint() const { return "config.db " + file + " config.db-wal " + wal; }
    /// The fingerprint after SQLite has deleted an empty WAL.
    std::string closed_fingerprint() const {
        return wal_bytes > 0 ? fingerprint() : "config.db " + file + " config.db-wal none";
    }
    bool operator==(const DatabaseStamp& other) const {
        return closed_fingerprint() == other.closed_fingerprint();
    }
};
/// Empty if `database` does not exist.
Result<std::optional<DatabaseStamp>> stamp_database(const std::string& database);

/// SHA-256 of the database and its WAL, in hex.
Result<std::string> digest_database(const std::string& database);

/// A config.db that holds nothing that a start must apply.
struct KnownFile {
    std::string fingerprint;
    std::string digest;    ///< may be empty
    bool is_copy = false;  ///< written by the daemon, so it may be overwritten
};

/// Identifies the copy that the daemon updates in place (generation.h).
struct CopyGenerations {
    std::uint32_t current = 0;
    std::uint32_t next = 0;  ///< announced before use, so a crash during an update is recognized
    /// While a reader blocks the checkpoint: hashes of the two stamps. Otherwise "-".
    std::string blocked_wal = "-";
    std::string blocked_file = "-";

    bool contains(std::uint32_t generation) const {
        return generation != 0 && (generation == current || generation == next);
    }
};

struct ConfigDbRecord {
    std::vector<KnownFile> known;
    std::optional<CopyGenerations> generations;
    /// digest_of_edits() of a copy whose edits a start has queued for merging. Otherwise 0.
    std::uint64_t extracted = 0;
    bool expects_none = false;  ///< the store was created or chosen while config.db was missing
    bool is_joining = false;    ///< a reset for a join has begun

    std::string encode() const;
    /// The entry with this stamp's sizes and times.
    const KnownFile* find(const DatabaseStamp& stamp) const;
    /// The same, or else the entry with the checksum of `database`.
    Result<std::optional<KnownFile>> find(const DatabaseStamp& stamp,
                                          const std::string& database) const;
};

/// A missing file reads as a record that knows nothing.
Result<ConfigDbRecord> read_config_db_record(const std::string& directory);
/// Atomic and durable. Routine updates overwrite one sector and need no temporary file; with
/// Flush::No, a power failure can undo those.
Status write_config_db_record(const std::string& directory, const ConfigDbRecord& record,
                              Flush flush = Flush::Yes);

}  // namespace cfsgate::store
