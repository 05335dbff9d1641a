// SPDX-License-Identifier: Apache-2.0
// Compares this node's state with the winner's before a takeover.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replication/core/group_machine.h"
#include "replication/lineage/fork_file.h"
#include "store/store.h"

namespace cfsgate::replication {

struct ForkFinding {
    /// The last own version that the winning state is known to have; 0 if that is unknown.
    Version kept;
    bool is_foreign = false;  ///< the winning state has another cluster ID
    ChangedPaths paths;       ///< own changes that it lacks
    /// The first of the winner's latest epochs in local mode, if they change this node's configuration.
    std::optional<Epoch> adopted_edits;
};

/// Whether the state has nothing but what a node needs to join.
bool is_empty_state(const store::ReadView& view);
/// The state's cluster ID. Empty if it has none, or is empty.
Result<std::string> protected_cluster_id(const store::ReadView& view);

/// `commit` has a start. `own` describes the store's present state. `suspected`: the changes that the
/// winner of a failed takeover lacked.
Result<ForkFinding> find_fork(const store::Store& store, const std::string& directory,
                              const Lineage& own, const Commit& commit,
                              const ChangedPaths& suspected);

}  // namespace cfsgate::replication
