// SPDX-License-Identifier: Apache-2.0
// What sqlite3, cp and tar do to a state directory. Each function flushes what it changes.
#pragma once

#include <cstdint>
#include <ctime>
#include <optional>
#include <string>
#include <vector>

#include "tests/random/admin_model.h"

namespace cfsgate::sequences {

/// Whether a WAL or rollback journal with content lies next to the database.
bool has_log(const std::string& database);
/// Reads a copy that it makes at `scratch`, so the database and its WAL stay as they are. Nothing
/// if the file is missing or SQLite cannot read it.
std::optional<Files> read_rows(const std::string& database, const std::string& scratch,
                               bool with_log = true);

// These throw Broken if SQLite reports an error.
void run_sql(const std::string& database, const std::string& sql);
/// The SQLite backup API, which `.backup` and `.restore` use.
void back_up_database(const std::string& from, const std::string& to);

/// Overwrites the file in place if it exists.
void copy_durably(const std::string& from, const std::string& to);
void remove_durably(const std::string& path);

struct ArchiveMember {
    std::string path;  ///< relative, with a leading slash
    bool directory = false;
    std::string content;
    timespec modified{};
};
using Archive = std::vector<ArchiveMember>;

/// In an order that depends on `seed`, as tar's depends on the file system.
Archive make_archive(const std::string& directory, std::uint64_t seed);
/// `in_place`: overwrites files as cp -a does; tar unlinks them first. Does not flush.
void unpack_archive(const Archive& archive, const std::string& directory, bool in_place);

}  // namespace cfsgate::sequences
