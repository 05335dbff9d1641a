// SPDX-License-Identifier: Apache-2.0
// Plans the recovery of the guests of a failed node.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "store/pve/file_table.h"

namespace cfsgate::clients {

/// `to`: the member that gets the guests. `files`: those of pve::referring_files().
/// `allowed`: the names after --allow; "guest-VMID" moves a guest despite its obstacles.
Plan plan_guests_take(const ClusterState& state, const std::string& node, const std::string& to,
                      const std::vector<Guest>& guests, const pve::Files& files,
                      const std::vector<std::string>& allowed = {});

}  // namespace cfsgate::clients
