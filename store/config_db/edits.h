// SPDX-License-Identifier: Apache-2.0
// Finds what an administrator edited in the daemon's copy. Beside `tree`, the copy has a table
// `cfsgate_base` with a summary of each row as the daemon wrote it; the edits are the differences.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/config_db/config_db.h"

namespace cfsgate::store {

/// The first 64 bits of SHA-256.
std::uint64_t short_digest(std::string_view content);

struct BaseRow {
    Inode inode;  ///< only number, parent, type and name
    std::string path;
    std::uint64_t digest = 0;
};

struct CopyContents {
    ConfigDb tree;              ///< inodes and versions can exceed the head's version
    std::vector<BaseRow> base;  ///< ascending by inode, without the root
    Version base_version;
    std::uint32_t generation = 0;  ///< as SQLite sees it
    std::set<InodeNumber> edited;  ///< inserted, deleted, moved, or with other content
};

/// Errors: those of read_config_db(); NotSupported if the base table is missing or inconsistent.
Result<CopyContents> read_copy(const std::string& file, Wal wal = Wal::Apply);
/// The same in place, for the daemon that keeps the copy: see open_own_copy() in copy_writer.h.
Result<CopyContents> read_own_copy(const std::string& file);

/// Identifies the generation and its edits, whichever pages hold them. Never 0.
std::uint64_t digest_of_edits(const CopyContents& copy);

/// Writes `file` and its WAL as one self-contained database `target`. Atomic and durable.
Status save_copy(const std::string& file, const std::string& target);

}  // namespace cfsgate::store
