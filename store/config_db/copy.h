// SPDX-License-Identifier: Apache-2.0
// Maintains config.db as a copy of the tree, while administrators read, edit and replace the file.
// docs/internals/daemon.md explains the order of the writes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/config_db/copied_rows.h"
#include "store/config_db/record.h"

namespace cfsgate::store {

class CopyWriter;

/// Each round starts with refresh(). The caller holds the directory's lock. Not thread-safe.
/// Errors of all methods: Busy while another program uses the file; Exists if writing would destroy
/// the administrator's changes; Corrupt for invalid edits; NoSpace; InputOutput.
class ConfigDbCopy {
public:
    ConfigDbCopy(std::string directory, std::uint64_t store_id);

    enum class Found : std::uint8_t {
        Same,      ///< the current copy, as the last round left it
        Reloaded,  ///< the current copy; rows() was read from the file
        Obsolete,  ///< no file, or one that rewrite() may supersede
        Deleted,   ///< the file has vanished since the last round
    };
    /// Finds out what happened to the file. Costs two stat() calls if nothing did.
    Result<Found> refresh();

    /// Writes a new file. One that the daemon did not write is set aside under `time`.
    Status rewrite(const TreeHead& head, const RowSource& entries, std::string_view lineage,
                   const std::string& time);

    // The rest requires that refresh() found the current copy.

    CopiedRows& rows() { return rows_; }
    bool has_wal() const { return stamp_ && stamp_->wal_bytes > 0; }
    /// Moves the WAL into the file.
    Status checkpoint();
    enum class Scrub : std::uint8_t { No, Yes };
    /// Commits and checkpoints. Scrub::Yes also erases all traces of deleted content.
    Status write(const CopyUpdate& update, Scrub scrub);
    /// Deletes the empty WAL, and restores the record if it was deleted.
    Status release();

private:
    Result<Found> examine(const DatabaseStamp& stamp);
    Result<Found> load();
    Result<Found> load_extracted();
    Status forget_file();
    bool is_pinned_file() const;
    Status check_untouched(bool including_wal) const;
    Status commit(CopyWriter& writer, const CopyUpdate& update);
    Status finish_write(CopyWriter writer, std::int64_t data_version);
    Status flush_generation() const;
    Status save_record(bool is_blocked);
    Status save(ConfigDbRecord record);

    const std::string directory_;
    const std::string file_;
    const std::uint64_t store_id_;
    /// Keeps the inode number from being reused, so a replacement by rename is always noticed.
    UniqueFd pinned_;
    std::optional<ConfigDbRecord> record_;          ///< empty until it is read
    std::optional<ConfigDbRecord> unsaved_record_;  ///< refresh() retries a failed save_record()
    bool is_record_durable_ = false;
    bool is_noted_written_ = false;
    std::optional<DatabaseStamp> stamp_;  ///< of the file that the members below describe
    Result<Found> verdict_ = Found::Obsolete;
    std::uint32_t generation_ = 0;
    CopiedRows rows_;
};

}  // namespace cfsgate::store
