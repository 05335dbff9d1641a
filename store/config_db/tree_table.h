// SPDX-License-Identifier: Apache-2.0
// SQLite-level access to the table `tree`, for this directory only.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/config_db/config_db.h"
#include "store/config_db/sqlite.h"

namespace cfsgate::store {

Status create_tree_table(sqlite3* database, const std::string& what);

/// Binds the eight columns in table order, then runs and resets the statement.
Status insert_row(sqlite3_stmt* insert, const Inode& inode, std::string_view content,
                  const std::string& what);

/// The row `__version__`.
Inode header_row(const TreeHead& head);

enum class RowNumbers : std::uint8_t {
    UpToHead,  ///< no inode or version may exceed the version in the header row
    Any,       ///< rows inserted by hand often do
};

/// Reads and validates the table, with the errors of read_config_db().
Result<ConfigDb> read_tree_table(sqlite3* database, const std::string& file, RowNumbers numbers);

/// Sets the lineage of `tree`, which was read from this database, unless the tree has been edited.
Status attach_lineage(sqlite3* database, const std::string& file, ConfigDb& tree);

/// Those of these rows that exist, each validated by itself. Inode 0 is the header row.
Result<std::vector<Entry>> read_tree_rows(sqlite3* database, const std::string& file,
                                          const std::set<InodeNumber>& numbers);

}  // namespace cfsgate::store
