// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// Inspects the online members, reads the recorded keys and applies add_ssh_revocation().
Plan with_ssh_keys_revoked(Environment& environment, ClusterState& state,
                           const std::vector<std::string>& removed, Plan plan);

/// The same with add_former_ssh_revocation(). Errors: those of reading the recorded keys.
Status revoke_former_ssh_keys(Environment& environment, ClusterState& state, Plan& plan);

}  // namespace cfsgate::clients
