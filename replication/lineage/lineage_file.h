// SPDX-License-Identifier: Apache-2.0
// The file `lineage` in the state directory.
//
// It holds a node's standing at one position of the journal. The changes after that position follow
// from the journal, so they are flushed with it and cost no further write. The file counts only if the
// store can have come from that position by plain changes; a restored, repaired or rolled-back store
// has no lineage. Format 1 is converted. Releases that know only format 1 serve the store without a rank.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replication/core/claim.h"
#include "store/store.h"

namespace cfsgate::replication {

inline constexpr const char* kLineageFileName = "lineage";
/// load_lineage() reads this many journal records at most. If there are more, it assumes that the
/// last one changed the configuration.
inline constexpr std::uint64_t kRecordsAfterLineageMax = 4096;

/// A standing, and the position of the store at which it was recorded.
struct LineageRecord : Standing {
    Sequence sequence = {};
    Version version = {};

    friend bool operator==(const LineageRecord&, const LineageRecord&) = default;
};

struct LineageFile {
    std::uint64_t store_id = 0;
    bool is_closed = false;  ///< any later change was made by another program
    LineageRecord record;
    std::optional<LineageRecord> after_takeover;  ///< written before the takeover itself

    friend bool operator==(const LineageFile&, const LineageFile&) = default;
};

/// Atomic: after an error, the previous file is unchanged.
Status write_lineage_file(const std::string& directory, const LineageFile& file);
/// Errors: NotFound; Corrupt, also for a newer format; system errors.
Result<LineageFile> read_lineage_file(const std::string& directory);

/// The record that describes the store's present state.
/// Errors: NotFound without a file; Corrupt if it does not describe this state; system errors.
Result<LineageRecord> load_lineage(const std::string& directory, const store::Store& store);

}  // namespace cfsgate::replication
