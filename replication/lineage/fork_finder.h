// SPDX-License-Identifier: Apache-2.0
// Decides, before a takeover, what becomes of the changes that only this node has.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replication/core/group_machine.h"
#include "replication/lineage/three_way.h"
#include "store/store.h"

namespace cfsgate::replication {

struct ForkFinding {
    /// The last own version that the winning state is known to have; 0 if that is unknown.
    Version kept;
    bool is_foreign = false;       ///< the winning state has another cluster ID
    ChangedPaths paths;            ///< own changes that it lacks
    std::vector<Operation> merge;  ///< not empty if they may be merged automatically
};

/// The state's cluster ID. Empty if it has none, or nothing else that a new member would not have.
Result<std::string> protected_cluster_id(const store::ReadView& view);

/// `commit` has a start. `own` describes the store's present state. `suspected`: the changes that the
/// winner of a failed takeover lacked.
Result<ForkFinding> find_fork(const store::Store& store, const std::string& directory,
                              const Lineage& own, const Commit& commit,
                              const ChangedPaths& suspected);

}  // namespace cfsgate::replication
