// SPDX-License-Identifier: Apache-2.0
// The file `lineage` in the state directory.
//
// It holds a node's standing at one position of the journal. The changes after that position follow
// from the journal, so they are flushed with it and cost no further write. The file counts only if the
// store can have come from that position by plain changes; a restored, repaired or rolled-back store
// has no lineage. Formats 1 and 2 are converted. Older releases serve the store without a rank.
#pragma once

#include <cstdint>
#include <memory>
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

/// The lineage of `view`, encoded for a backup or config.db. It has no rank and no promise, because a
/// restored copy may lack changes that its node has acknowledged since. Empty for a standalone node,
/// and if the lineage is unknown. Errors: Busy if the file is newer than the view.
Result<std::string> copy_lineage(const std::string& directory, const store::ReadView& view,
                                 const store::SharedIndex& index = {});
/// A view of the present state, and in `lineage` the result of copy_lineage() for it.
Result<std::unique_ptr<store::ReadView>> read_with_lineage(const std::string& directory,
                                                           const store::Store& store,
                                                           std::string& lineage);
/// Gives a store without a lineage the one that came with its state (store/files/lineage_copy.h).
/// Call it before the first change.
Status adopt_lineage_copy(const std::string& directory, const store::Store& store);

}  // namespace cfsgate::replication
