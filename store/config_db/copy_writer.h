// SPDX-License-Identifier: Apache-2.0
// The connections to the daemon's copy, for this directory only. They are the only ones that open a
// config.db in place, which requires the directory's lock and a file with the daemon's generation.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/config_db/config_db.h"
#include "store/config_db/sqlite.h"

namespace cfsgate::store {

/// Borrows `entries`.
RowSource rows_of(const std::vector<Entry>& entries);

/// Fills the empty table `tree`, and adds `cfsgate_base` and, with a lineage, `cfsgate_lineage`.
Status fill_copy_tables(sqlite3* database, const TreeHead& head, const RowSource& entries,
                        std::string_view lineage, const std::string& what);

/// Fills the empty file with a complete copy in WAL mode. Does not sync it.
Status write_whole_copy(const std::string& file, const TreeHead& head, const RowSource& entries,
                        std::string_view lineage, std::uint32_t generation);

/// A read-only connection that sees what a CopyWriter will see. The caller must check afterwards that
/// the file did not change.
Result<sqlite::Database> open_own_copy(const std::string& file);

/// A connection for one update. No connection exists between updates, so no cached page or lock of
/// the daemon can affect a file that replaces the copy. Errors of all methods: Busy, NoSpace,
/// Corrupt, InputOutput.
class CopyWriter {
public:
    /// Reads nothing yet. Closing rolls back an open transaction and never checkpoints.
    static Result<CopyWriter> open(const std::string& file);

    Status begin();
    Status write_rows(const TreeHead& head, const std::vector<Entry>& changed,
                      const std::vector<InodeNumber>& removed);
    Status set_lineage(const TreeHead& head, std::string_view lineage);
    Status set_generation(std::uint32_t generation, std::uint32_t predecessor);
    /// Corrupt if the table `tree` is no valid tree.
    Status validate();
    Status commit();
    /// Rewrites every page, so that no deleted content remains.
    Status vacuum();
    /// Moves the WAL into the file, durably, and empties it. Waits only briefly for readers.
    Status checkpoint();
    /// Changes when another connection commits.
    Result<std::int64_t> data_version();
    /// Makes closing delete the WAL, unless another connection has the database open.
    Status delete_wal_on_close();

private:
    CopyWriter(std::string file, sqlite::Database database);
    Status execute(const char* sql) { return sqlite::execute(database_.get(), sql, what_); }

    std::string file_;
    std::string what_;
    sqlite::Database database_;
};

}  // namespace cfsgate::store
