// SPDX-License-Identifier: Apache-2.0
// Which guests run, by pvestatd's reports and the cluster log.
#pragma once

#include <string_view>

#include "store/changeset/plan.h"

namespace cfsgate::gateway::daemon {

/// Takes the texts of the virtual files .rrd and .clusterlog. pvestatd reports every ten seconds, so a
/// guest that a task has started since its last report counts as starting.
store::GuestActivities read_guest_activities(std::string_view metrics,
                                             std::string_view cluster_log);

}  // namespace cfsgate::gateway::daemon
