// SPDX-License-Identifier: Apache-2.0
// Takes the QDevice out of corosync.conf while the node list changes. With ffsplit, corosync-qdevice
// exits unless every node has exactly one vote, and a node joins and leaves with none. The settings and
// the certificate stay in the cluster file system, so restoring needs no login to the QNetd server.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// Adds the steps that suspend the QDevice and distribute `text`, a version of corosync.conf that
/// still has it. They are never rolled back. The `leaving` nodes are not contacted.
/// Returns the state after them.
ClusterState suspend_qdevice(ClusterState state, const std::string& text,
                             const std::vector<std::string>& leaving, Plan& plan);

/// Adds the step that distributes `text`, from which offline nodes were deleted. Suspends an ffsplit
/// QDevice in the same step if the node count becomes odd. Returns the state after it.
ClusterState drop_offline_nodes(const ClusterState& state, const std::string& text, Plan& plan);

/// If a QDevice is suspended in `state`, the state after the plan's steps: adds optional steps that
/// restore it, or a note that says why it stays suspended.
void restore_qdevice(const ClusterState& state, Plan& plan);

}  // namespace cfsgate::clients
