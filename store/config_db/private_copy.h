// SPDX-License-Identifier: Apache-2.0
// A copy of a config.db that only this process uses, and that it advances with the pages of a WAL.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/unique_fd.h"
#include "store/config_db/config_db.h"
#include "store/config_db/wal.h"

namespace cfsgate::store {

/// The copy is never flushed: it is made anew at each start. Threads: one at a time.
class PrivateCopy {
public:
    /// Replaces the file `path` with the bytes of `source`.
    static Result<PrivateCopy> create(const std::string& path, int source);

    /// Applies the WAL's next transaction, if there is one. Returns the rows that it may have changed.
    /// After an error the copy is unusable.
    Result<std::optional<std::set<InodeNumber>>> apply_next(WalReader& wal);

    // Errors: those of read_config_db().
    Result<TreeHead> head() const;
    /// Those of the rows that exist.
    Result<std::vector<Entry>> rows(const std::set<InodeNumber>& numbers) const;
    Result<ConfigDb> tree() const { return read_config_db(path_, Wal::Ignore); }

private:
    PrivateCopy(std::string path, UniqueFd file) : path_(std::move(path)), file_(std::move(file)) {}

    std::string path_;
    UniqueFd file_;
};

/// The row numbers in a leaf page of a table, each with the first bytes of its row. Nothing for another
/// kind of page. Accepts any bytes.
std::set<std::pair<InodeNumber, std::string>> leaf_cells(std::string_view page);

}  // namespace cfsgate::store
