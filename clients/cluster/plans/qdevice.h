// SPDX-License-Identifier: Apache-2.0
// Plans the setup and removal of a QDevice. It uses TLS, as with pvecm.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "clients/cluster/formats/witness.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// `token`: from `cluster qdevice-token`; without one, root must reach the server over SSH.
/// Needs the facts of the online members, and of the server if there is no token.
Plan plan_qdevice_setup(const ClusterState& state, const std::string& server,
                        const std::optional<Witness>& token = {});
Plan plan_qdevice_remove(const ClusterState& state);

/// Stops corosync-qdevice on the online members and deletes its certificate.
std::vector<Step> steps_to_end_device(const ClusterState& state);

}  // namespace cfsgate::clients
