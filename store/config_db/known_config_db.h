// SPDX-License-Identifier: Apache-2.0
// The config.db in a state directory: what the store knows of it, and copies of the tree in its place.
//
// The file `config.db.imported` names every config.db whose tree is known here, by size, time and
// SHA-256. So a start notices when an administrator, or the original, has put another one there.
// The caller of whatever writes holds the directory's lock.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "store/base/result.h"
#include "store/config_db/config_db.h"

namespace cfsgate::store {

/// `<directory>/config.db`
std::string config_db_path(const std::string& directory);

enum class ConfigDbState : std::uint8_t {
    Missing,
    Known,    ///< imported, exported, or written as a copy of the tree
    Unknown,  ///< somebody else has put it there, or changed it
};
/// Reads config.db only where its size or time are not those that are known. Errors: what the system
/// says.
Result<ConfigDbState> look_at_config_db(const std::string& directory);
/// The same without updating `config.db.imported`, for a caller without the exclusive lock.
Result<ConfigDbState> peek_at_config_db(const std::string& directory);

/// From now on the present config.db is known; where there is none, none is. It is somebody else's
/// file, so it is never overwritten. Errors: NoSpace, InputOutput.
Status remember_config_db(const std::string& directory);

/// Name and bytes of the file that remember_config_db() would write: for a new store, which brings it
/// along.
Result<std::pair<std::string, std::string>> mark_of_config_db(const std::string& directory);

/// The same for a repair that loses something, since config.db may still have it: the next copy puts the
/// file aside. Nothing where config.db is missing or not known, which is never overwritten anyway.
Result<std::optional<std::pair<std::string, std::string>>> mark_that_keeps_config_db(
    const std::string& directory);

/// After an export to `file`: remembers it, if it is the state directory's own config.db.
Status mark_as_known(const std::string& directory, const std::string& file);

/// Renames config.db, with the logs that SQLite keeps beside it, to `config.db.replaced-<time>` and
/// returns that name; nothing where none of them is there.
Result<std::optional<std::string>> put_config_db_aside(const std::string& directory,
                                                       const std::string& time);

/// The fate of the copy that a new one replaces.
enum class OldCopy : std::uint8_t {
    Delete,
    Overwrite,  ///< with zeros as well, unless it has another name somewhere: it holds what was purged
};

/// Puts a new database in the place of config.db, by rename. An earlier copy goes; a file that was
/// not written here is put aside first, under `time`. An end at any moment leaves a config.db that
/// is known, or none. Errors: Exists for a config.db that is not known, which stays; those of
/// write_config_db().
Status write_config_db_copy(const std::string& directory, const TreeHead& head,
                            const RowSource& entries, const std::string& time,
                            OldCopy old = OldCopy::Delete);

/// The tree is to begin anew, since config.db was removed. Remembered until the next
/// remember_config_db() or write_config_db_copy(), so that an end in between changes nothing.
Status remember_new_beginning(const std::string& directory);
Result<bool> is_new_beginning(const std::string& directory);

}  // namespace cfsgate::store
