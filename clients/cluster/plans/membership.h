// SPDX-License-Identifier: Apache-2.0
// Plans changes of the node list, made on a member.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// The member's side of a join.
Plan plan_addnode(const ClusterState& state, const NewMember& wanted);
/// The same with no vote, and assigns `wanted.votes` in the background when the node comes online.
Plan plan_addnode_voting_later(const ClusterState& state, const NewMember& wanted);
Plan plan_votes(const ClusterState& state, const std::string& node, std::uint32_t votes);
/// `address`: if it is not empty, only nodes that have it are deleted.
Plan plan_delnode(const ClusterState& state, const std::vector<std::string>& nodes,
                  const std::string& address = "");

}  // namespace cfsgate::clients
