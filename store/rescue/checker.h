// SPDX-License-Identifier: Apache-2.0
// Looks at every invariant of a store and says what is wrong, and where.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/recovery/finding.h"

namespace cfsgate::store {

class ReadView;
struct PastSource;

struct CheckReport {
    std::vector<Finding> findings;  ///< empty: clean
    /// What is worth knowing, but needs no repair of the store.
    std::vector<Finding> notes;
    std::uint64_t entries = 0;
    std::uint64_t content_bytes = 0;
    std::uint64_t version = 0;
    std::string tree_checksum;  ///< hex
    std::uint64_t journal_segments = 0;
    std::uint64_t journal_records = 0;
    std::uint64_t snapshots = 0;
    std::string state;  ///< "clean", "in use", ...
};

/// The tree alone, in one view: safe while the daemon runs.
Result<CheckReport> check_tree(const ReadView& view);

/// The entries that are valid here, but with which pmxcfs cannot start, each with its remedy.
Result<std::vector<Finding>> find_pmxcfs_obstacles(const ReadView& view);

/// Reads all of the condensed history, and notes the gaps in the journal. Safe while the daemon runs,
/// under a HistoryPin.
Status check_saves(const PastSource& source, CheckReport& report);

/// Notes the records up to `synced` that a running daemon has written and that cannot be read. On
/// disk, a corrupt record in the newest segment can look like the end of the journal.
void note_early_journal_end(const PastSource& source, Sequence synced, CheckReport& report);

/// Whether this program knows the formats of the store there. Safe while a daemon uses it; reads the state file and one
/// header. Errors: NotFound where there is no store; Corrupt.
Status check_formats(const std::string& directory);

class TreeReader;
/// The same, and the records that belong to no entry.
Result<CheckReport> check_tree_and_tables(const TreeReader& tree);

/// Everything in a state directory that nobody uses (the caller holds its lock): the tree, the
/// journal's records and their order, the snapshots, the state file. Changes nothing.
/// Errors: NotFound where there is no store, InputOutput.
Result<CheckReport> check_directory(const std::string& directory);

}  // namespace cfsgate::store
