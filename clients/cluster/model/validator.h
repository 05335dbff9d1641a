// SPDX-License-Identifier: Apache-2.0
// The safety checks that every plan passes before its first step.
#pragma once

#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// Checks every intermediate state of the plan and of each possible rollback:
///   - a quorate cluster stays quorate, unless the plan declares an exception;
///   - corosync-qdevice keeps running: with ffsplit, every node has exactly one vote;
///   - an lms QDevice is not taken out while a member is offline;
///   - no node with an armed watchdog is at risk of fencing;
///   - every node that a step or a rollback needs is reachable over SSH;
///   - corosync on every member accepts the final configuration, and has the same authkey.
/// A rollback need not restore forced quorum. Reports each problem once.
std::vector<Problem> validate(const ClusterState& state, const Plan& plan);

/// The other hosts that validate() needs to have been inspected.
std::vector<Target> hosts_to_inspect(const ClusterState& state, const Plan& plan);

}  // namespace cfsgate::clients
