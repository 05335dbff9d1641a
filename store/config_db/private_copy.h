// SPDX-License-Identifier: Apache-2.0
// A copy of a config.db that only this process uses, and that it advances with the pages of a WAL.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/unique_fd.h"
#include "store/config_db/config_db.h"
#include "store/config_db/wal.h"

struct sqlite3;

namespace cfsgate::store {

/// Uses a read-only connection, which is closed afterwards.
using DatabaseReader = std::function<Status(sqlite3*)>;

/// The copy contains secrets, so it has no name in any directory and disappears with the process,
/// also after a kill. SQLite receives its bytes, never a path. Threads: one at a time.
class PrivateCopy {
public:
    /// Copies the bytes of `source`, whose path `name` appears in messages. The copy is in memory,
    /// unless `scratch` names a file: that file is then created and unlinked before it is filled.
    static Result<PrivateCopy> create(const std::string& name, int source,
                                      const std::string& scratch);

    /// Applies the WAL's next transaction. False if there is none. After an error the copy is
    /// unusable.
    Result<bool> advance(WalReader& wal);
    /// The same, but returns the rows that the transaction may have changed.
    Result<std::optional<std::set<InodeNumber>>> advance_with_rows(WalReader& wal);

    Status read(const DatabaseReader& reader) const;

    // Errors: those of read_config_db().
    Result<TreeHead> head() const;
    /// Those of the rows that exist.
    Result<std::vector<Entry>> rows(const std::set<InodeNumber>& numbers) const;
    Result<ConfigDb> tree() const;

private:
    PrivateCopy(std::string name, UniqueFd file) : name_(std::move(name)), file_(std::move(file)) {}
    Status write(std::uint64_t offset, std::string_view bytes);
    /// Calls `before_write` with the offset of each page.
    Result<bool> apply(WalReader& wal, const std::function<Status(std::uint64_t)>& before_write);

    std::string name_;
    UniqueFd file_;
};

/// The row numbers in a leaf page of a table, each with the first bytes of its row. Nothing for another
/// kind of page. Accepts any bytes.
std::set<std::pair<InodeNumber, std::string>> leaf_cells(std::string_view page);

}  // namespace cfsgate::store
