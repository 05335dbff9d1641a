// SPDX-License-Identifier: Apache-2.0
// The files of a state directory, and who may delete them. store/recovery/deletion.h enforces the
// rule; every other file is only replaced atomically or moved aside (exchange.h).
#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"

namespace cfsgate::store {

inline constexpr const char* kTreeFileName = "tree.mdb";
/// Files under this prefix were found damaged and put aside; nothing reads them.
inline constexpr const char* kDamagedPrefix = "damaged.";

/// A tree.mdb whose pages have ended the process that used it.
inline constexpr const char* kDamagedTreeName = "damaged.tree.mdb";

inline constexpr const char* kPurgedFileName = "purged";
/// A pending `cfsgate try`. It belongs to the state on which it began, and moves aside with it.
inline constexpr const char* kTrialFileName = "trial";
inline constexpr const char* kSavesPrefix = "saves.";

/// The condensed history after the journal record `start`. Names sort by that record.
std::string saves_file_name(Sequence start);
bool is_saves_file_name(std::string_view name);

enum class Deleter : std::uint8_t {
    Retention,      ///< expires history
    Rotation,       ///< limits the number of lost.* and mass-deletion snapshots
    Administrator,  ///< cfsgate snapshot --delete
    Startup,        ///< cleans up after an earlier process
};
/// False for any name that the store does not create.
bool may_delete(Deleter who, const std::string& name);

/// The segments, the snapshots and the purge list, sorted by name.
Result<std::vector<std::string>> history_files(const std::string& directory);

bool is_store_file(std::string_view name);

/// Those that are there; `state` is the last.
Result<std::vector<std::string>> store_files(const std::string& directory);

/// Whether any file is there that only a store has: then nothing new is made in its place. What holds
/// nothing, such as spare.journal, does not count.
Result<bool> has_store(const std::string& directory);

/// Local time as the folders' names have it, such as "20260131-134500".
std::string folder_time(std::time_t time);

/// A name that is not taken in `directory`: `name`, or with a number behind it.
Result<std::string> free_name(const std::string& directory, const std::string& name);

/// Renames a damaged file to `damaged.NAME`, never over another one.
Status set_aside(const std::string& directory, const std::string& name);

}  // namespace cfsgate::store
