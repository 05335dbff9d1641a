// SPDX-License-Identifier: Apache-2.0
// The file `state`: what store this is, and whether tree.mdb may be trusted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/files/file_sum.h"
#include "store/files/journal_reader.h"
#include "store/tree/tables.h"

namespace cfsgate::store {

inline constexpr const char* kStateFileName = "state";

struct StateFile {
    StoreIds ids;
    /// File-system ids that this store had before, newest first; their handles stay good.
    std::vector<std::uint64_t> former;
    /// Filling: an import by an earlier version has not ended. Nothing writes it any more.
    enum class Word : std::uint8_t { Clean, InUse, Filling } word = Word::InUse;
    std::string boot_id;  ///< of the boot that uses it, where in use
    /// Journal record 1 applies to the empty tree; else the first snapshot is where it begins.
    bool from_empty = true;
    /// After a clean stop its last record is the journal's last.
    JournalMark journal;
    /// After a clean stop: the checksum of tree.mdb.
    std::optional<FileSum> tree;
    /// After a clean stop: the config.db beside it has this very tree.
    bool has_copy = false;
    /// Every history_files() name that existed, or was about to, when `state` was written. None if
    /// the writer did not record them.
    std::optional<std::vector<std::string>> manifest;

    bool clean() const { return word == Word::Clean; }
};

/// Errors: NotFound, Corrupt.
Result<StateFile> read_state_file(const std::string& directory);
/// Durable when it returns.
Status write_state_file(const std::string& directory, const StateFile& state);

std::string system_boot_id();

}  // namespace cfsgate::store
