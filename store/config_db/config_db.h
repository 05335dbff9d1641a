// SPDX-License-Identifier: Apache-2.0
// The old database (SQLite, one table `tree`): read it, write one that the original can open.
// docs/reference/compatibility.md describes the table.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/model/inode.h"

namespace cfsgate::store {

/// A whole tree in memory: the root's version, writer and mtime, and every entry but the root,
/// ascending by inode.
struct ConfigDb {
    TreeHead head;
    std::vector<Entry> entries;
    /// Empty if it is unknown, or if another program has changed the tree since it was written.
    std::string lineage = {};
};

/// Whether a write-ahead log beside a database belongs to it.
enum class Wal : std::uint8_t { Apply, Ignore };

/// Reads a private copy of `file`, so a daemon may be using it.
/// Refuses (Corrupt; the detail names the rows, all of them up to a limit, by inode and name):
/// a table or column that is missing; a value of the wrong kind or out of range; a name that is
/// empty, NULL, too long (over limits::kNameBytesStoredMax), `.`, `..`, or holds a slash or NUL; a
/// directory with data; a type other than 4 or 8; inode 0 under another name than `__version__`; a
/// parent that does not exist, is a file, or is the entry's own descendant; two entries of one
/// directory with the same name; a VMID twice; a file over limits::kFileBytesMax; an inode or
/// version above the root's version.
/// Without a header row the database is new: version 1.
/// Other errors: NotFound, Busy, InputOutput.
Result<ConfigDb> read_config_db(const std::string& file, Wal wal = Wal::Apply);

/// Whether SQLite finds the file's structure corrupt, whatever its rows say. Errors: NotFound, Busy,
/// InputOutput.
Result<bool> has_corrupt_pages(const std::string& file, Wal wal);

/// Takes one entry; an error ends the handing over.
using RowSink = std::function<Status(const Inode&, std::string_view content)>;
/// Hands over every entry of a tree, in any order; the root may be among them.
using RowSource = std::function<Status(const RowSink&)>;

/// Writes a database that must not exist yet, mode 0600, by temporary file and rename, synced.
/// Errors: Exists, NoSpace, InputOutput.
Status write_config_db(const std::string& file, const ConfigDb& tree);

}  // namespace cfsgate::store
