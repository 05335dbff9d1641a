// SPDX-License-Identifier: Apache-2.0
// The file `lineage.copy` hands a state's lineage from a stopped daemon to offline backups, and from a
// restore to the next start. Only replication/lineage/ can read the lineage itself.
//
// Title line | u64 store id | u64 journal record | u64 version | lineage | u32 CRC-32C
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "store/base/ids.h"
#include "store/base/result.h"

namespace cfsgate::store {

/// The one state that a copy is valid for.
struct LineageCopyPosition {
    std::uint64_t store_id = 0;
    Sequence journal;
    Version version;
};

/// Atomic and durable. Does nothing if `lineage` is empty.
Status write_lineage_copy(const std::string& directory, const LineageCopyPosition& position,
                          std::string_view lineage);
/// Empty if the file is missing or unreadable, or was written for another position. That is safe: a
/// state without a lineage is kept as a fork when it is replaced.
std::string read_lineage_copy(const std::string& directory, const LineageCopyPosition& position);

}  // namespace cfsgate::store
