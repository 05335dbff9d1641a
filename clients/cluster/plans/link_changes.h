// SPDX-License-Identifier: Apache-2.0
// Plans changes of the links of a running cluster. corosync ignores a new address for an active link,
// so the link is removed and added again while another one carries the traffic.
#pragma once

#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

Plan plan_link_add(const ClusterState& state, unsigned number, const NodeAddresses& addresses,
                   unsigned priority);
Plan plan_link_remove(const ClusterState& state, unsigned number);
Plan plan_link_priority(const ClusterState& state, unsigned number, unsigned priority);
/// Nodes that are not named keep their addresses.
Plan plan_link_address(const ClusterState& state, unsigned number, const NodeAddresses& addresses);

/// An address that is on no interface would isolate its node. Needs the facts of the online nodes.
std::vector<Problem> problems_of_addresses(const ClusterState& state,
                                           const NodeAddresses& addresses);

/// Any other command ends the operation log of a killed `link-address`, so it names the missing link.
void note_lost_links(const ClusterState& state, Plan& plan);

}  // namespace cfsgate::clients
