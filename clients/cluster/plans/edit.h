// SPDX-License-Identifier: Apache-2.0
// Plans the distribution of an edited corosync.conf.
#pragma once

#include <string>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

Plan plan_edit(const ClusterState& state, const std::string& text);

}  // namespace cfsgate::clients
