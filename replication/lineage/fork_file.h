// SPDX-License-Identifier: Apache-2.0
// The files `fork.ID` in the state directory: changes that a state sync has displaced, until the
// administrator merges or discards them. Their content is in the named snapshot `fork-ID`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/changeset/diff.h"

namespace cfsgate::replication {

using store::ChangedPaths;
using store::Fingerprint;
using store::Fingerprints;
using store::PathListing;

struct Fork {
    std::string id;  ///< from the losing state's index, so equal on all nodes that had that state
    std::uint32_t time = 0;
    NodeId winner;
    ChangedPaths paths;

    std::string snapshot() const { return "fork-" + id; }
    friend bool operator==(const Fork&, const Fork&) = default;
};

std::string fork_id_of(std::string_view encoded_index);

/// Durable on return; replaces a fork with the same ID.
Status write_fork(const std::string& directory, const Fork& fork);
/// Errors: NotFound; Corrupt, also for a newer format.
Result<Fork> read_fork(const std::string& directory, const std::string& id);
/// Oldest first, including those whose snapshot is missing. A corrupt one has only its ID.
Result<std::vector<Fork>> list_forks(const std::string& directory);
/// Keeps the snapshot. A missing file is no error.
Status remove_fork(const std::string& directory, const std::string& id);

}  // namespace cfsgate::replication
