// SPDX-License-Identifier: Apache-2.0
// Plans joining a running cluster. The node has no vote until it is in sync, so a failed join cannot
// cost the cluster its quorum.
#pragma once

#include <optional>
#include <string>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/join_contact.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/plans/keep_guests.h"
#include "store/base/default_paths.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

/// Holds this host's guests from before its store is replaced until they are in the cluster.
inline const std::string kSavedGuests = std::string(default_paths::kState) + "/guests-that-join";

/// Adds what the daemon would report if it were running.
void add_own_tree(ClusterState& state, const store::MemoryTree& tree);

/// `wanted.votes`: those that the node gets once it is in sync.
/// `guests`: this host's guests, to be imported; without them it must have none.
Plan plan_join(const ClusterState& state, const JoinContact& peer, const NewMember& wanted,
               const std::optional<KeptGuests>& guests = {});

/// The state against which the join is validated: this host, and the cluster that it joins.
ClusterState joining_state(ClusterState state, const JoinContact& peer);

}  // namespace cfsgate::clients
