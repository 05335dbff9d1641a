// SPDX-License-Identifier: Apache-2.0
// Tells the daemon's current copy from a replacement, even one that was copied over the same inode.
//
// Every update stores a new random number, the generation, in the database header (`user_version`),
// and its predecessor beside it (`application_id`). Edits and VACUUM preserve both. An older copy
// has an older generation, and a database of pmxcfs has none.
#pragma once

#include <cstdint>
#include <string>

#include "store/base/result.h"
#include "store/config_db/record.h"

namespace cfsgate::store {

/// Never 0.
std::uint32_t random_generation();

struct CopyIdentity {
    /// The generation that a reader sees, if the record names it. Otherwise 0.
    std::uint32_t generation = 0;
    /// The WAL was written for another file, and SQLite would corrupt this one with it.
    bool has_stale_wal = false;
};

/// Reads the headers without SQLite. This process must have no connection to `database`: closing
/// a descriptor releases the process's POSIX locks on the file.
Result<CopyIdentity> identify_copy(const std::string& database, const DatabaseStamp& stamp,
                                   const ConfigDbRecord& record);

/// Notes that the WAL cannot be checkpointed now. If the file then changes while the WAL does not,
/// the file was replaced, possibly by the very generation that the WAL continues.
void note_blocked_checkpoint(CopyGenerations& generations, const DatabaseStamp& stamp);

/// Empties and deletes the WAL, so that not even a reader that still has it open can apply it.
Status discard_wal(const std::string& database);

}  // namespace cfsgate::store
