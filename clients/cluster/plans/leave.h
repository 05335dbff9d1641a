// SPDX-License-Identifier: Apache-2.0
// Plans that make a member standalone, with its own guests.
#pragma once

#include <string>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/join_contact.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// `peer`: another member, which removes this node. `storages`: the text of storage.cfg.
Plan plan_leave(const ClusterState& state, const JoinContact& peer, const std::string& storages);
/// The same without contacting the cluster.
Plan plan_clean(const ClusterState& state, const std::string& storages);

}  // namespace cfsgate::clients
