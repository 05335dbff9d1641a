// SPDX-License-Identifier: Apache-2.0
// Plans the rotation of the corosync authkey and the ticket signing key.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// `key`: the new authkey, kAuthkeyBytes random bytes.
Plan plan_rekey(const ClusterState& state, const std::string& key);
Plan plan_keygen(const std::string& path, bool is_taken);

/// `without`, here and below: members that are being removed. Offline members get no key either.
std::vector<Problem> problems_of_rekey(const ClusterState& state,
                                       const std::vector<std::string>& without);
std::vector<Step> steps_to_new_keys(const ClusterState& state,
                                    const std::vector<std::string>& without,
                                    const std::string& key);
inline constexpr const char* kWarningOfNewKeys =
    "about 5% of key rotations partition the cluster for a few seconds; it recovers automatically";

}  // namespace cfsgate::clients
