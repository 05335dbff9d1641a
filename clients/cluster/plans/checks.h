// SPDX-License-Identifier: Apache-2.0
// Preflight checks that several planners share. model/validator.h has those that apply to all plans.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// The command that starts this host's daemon.
std::string way_to_start(const ClusterState& state);
/// Makes a removed node standalone. Deleting its corosync.conf is not enough: the daemon restores it.
inline constexpr const char* kWayToClean = "cfsgate cluster clean --allow unreachable-cluster";

/// The plan restarts the daemon.
std::vector<Problem> problems_of_unit(const ClusterState& state);
/// This host is to become a member with these links.
std::vector<Problem> problems_of_host(const ClusterState& state, const Links& links);
/// The plan changes a running cluster.
std::vector<Problem> problems_of_change(const ClusterState& state);
/// The plan takes `node` away from HA, which would start its services a second time.
std::vector<Problem> problems_of_services(const ClusterState& state, const std::string& node);

/// A plan that only reports this problem.
Plan refusal(std::string text, std::string cure);

}  // namespace cfsgate::clients
