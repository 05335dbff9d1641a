// SPDX-License-Identifier: Apache-2.0
// The file `lineage` in the state directory. Releases without epochs ignore it, so it counts only if
// the store can have come from the recorded position by plain changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replication/core/lineage.h"
#include "store/store.h"

namespace cfsgate::replication {

inline constexpr const char* kLineageFileName = "lineage";

/// A lineage, and the position of the store at which it was recorded.
struct LineageRecord {
    Lineage lineage;
    std::uint64_t promised = 0;
    Sequence sequence;
    Version version;

    friend bool operator==(const LineageRecord&, const LineageRecord&) = default;
};

struct LineageFile {
    std::uint64_t store_id = 0;
    bool is_closed = false;  ///< any later change was made by another program
    LineageRecord record;
    std::optional<LineageRecord> after_takeover;  ///< written before the takeover itself

    friend bool operator==(const LineageFile&, const LineageFile&) = default;
};

Status write_lineage_file(const std::string& directory, const LineageFile& file);
/// Errors: NotFound; Corrupt, also for a newer format; system errors.
Result<LineageFile> read_lineage_file(const std::string& directory);

/// The record that describes the store's present state, with the tail of its last epoch.
/// Errors: NotFound without a file; Corrupt if it does not describe this state; system errors.
Result<LineageRecord> load_lineage(const std::string& directory, const store::Store& store);

}  // namespace cfsgate::replication
