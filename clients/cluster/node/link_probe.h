// SPDX-License-Identifier: Apache-2.0
// Tests the corosync links between a joining host and a member before the join.
#pragma once

#include <vector>

#include "clients/cluster/model/plan.h"
#include "clients/cluster/node/join_endpoint.h"

namespace cfsgate::clients {

/// Probes each link that `wanted` shares with the member, in both directions at once. A pmxcfs node
/// cannot take part, so nothing is found then.
std::vector<Problem> probe_links(JoinEndpoint& endpoint, const JoinInfo& info,
                                 const NewMember& wanted);

}  // namespace cfsgate::clients
