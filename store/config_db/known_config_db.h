// SPDX-License-Identifier: Apache-2.0
// The config.db in a state directory, compared with the store's record of it (record.h).
// Functions that write require the directory's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "store/base/result.h"
#include "store/config_db/config_db.h"

namespace cfsgate::store {

/// `<directory>/config.db`
std::string config_db_path(const std::string& directory);

enum class ConfigDbChange : std::uint8_t {
    Missing,
    None,      ///< imported, exported, or a copy with the rows that the daemon wrote
    Edited,    ///< the daemon's current copy, modified in place
    Advanced,  ///< the same, including its version: pmxcfs has run on it, or it was raised by hand
    Replaced,  ///< any other file, including an older copy
    Corrupt,   ///< the current copy with corrupt pages, as tar can capture it during an update
};

struct ConfigDbSurvey {
    ConfigDbChange change = ConfigDbChange::Missing;
    bool is_current_copy = false;
    bool was_extracted = false;  ///< its edits were queued, and a new copy has yet to replace it
    bool has_stale_wal = false;  ///< ignore it, and call discard_wal() before SQLite opens the file
};

/// Writes nothing. Opens the database only if its size or time is not the recorded one. A current
/// copy with invalid rows counts as Edited.
Result<ConfigDbSurvey> survey_config_db(const std::string& directory);

/// The tree in the surveyed file. Errors: those of read_config_db().
Result<ConfigDb> read_surveyed_config_db(const std::string& directory,
                                         const ConfigDbSurvey& survey);

/// From now on the present config.db is known; where there is none, none is. It is somebody else's
/// file, so it is never overwritten. Errors: NoSpace, InputOutput.
Status remember_config_db(const std::string& directory);

/// Name and bytes of the file that remember_config_db() would write: for a new store, which brings it
/// along.
Result<std::pair<std::string, std::string>> mark_of_config_db(const std::string& directory);

/// The same for a repair that loses something, since config.db may still have it: the next copy puts the
/// file aside. Nothing where config.db is missing or replaced, which is never overwritten anyway.
Result<std::optional<std::pair<std::string, std::string>>> mark_that_keeps_config_db(
    const std::string& directory);

/// After an export to `file`: remembers it, if it is the state directory's own config.db.
Status mark_as_known(const std::string& directory, const std::string& file);

/// Saves the edited copy as `target`, then records config.db as a copy that may be overwritten.
/// Until that happens it keeps its generation, so further edits do not make it a replacement.
Status extract_config_db_edits(const std::string& directory, const std::string& target);

/// The unused name `config.db.replaced-<time>`, with a number appended if necessary.
std::string config_db_aside_name(const std::string& directory, const std::string& time);
/// Renames config.db and the logs that SQLite keeps beside it, as far as they exist, to `name`.
Status put_config_db_aside(const std::string& directory, const std::string& name);

/// Records that this store has written config.db, so its absence means that it was deleted. The
/// marker `config-db.written` is named to survive `rm config.db*`.
Status note_config_db_written(const std::string& directory, std::uint64_t store_id);
Status forget_config_db_written(const std::string& directory);
Result<bool> was_config_db_written(const std::string& directory, std::uint64_t store_id);

}  // namespace cfsgate::store
