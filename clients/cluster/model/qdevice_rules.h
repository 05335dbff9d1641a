// SPDX-License-Identifier: Apache-2.0
// Changes that are refused while the cluster has a QDevice. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

bool has_qdevice(const std::string& configuration);
/// Whether the QDevice uses lms, which works with any node count and any votes.
bool has_lms_qdevice(const std::string& configuration);

/// The tool that the advice names.
enum class ClusterTool : std::uint8_t { Cfsgate, Pvecm };

/// For a member that cannot suspend the QDevice: a pmxcfs node or an older cfsgate.
/// Refuses to add a node or to take a running one out, whatever the algorithm: both pass through a
/// configuration in which the node has no vote, and a new node has no QDevice certificate.
/// `configuration`: the current corosync.conf. `operation` completes "cannot ...".
std::vector<Problem> problems_of_qdevice_membership(const std::string& configuration,
                                                    const std::string& operation,
                                                    ClusterTool tool = ClusterTool::Cfsgate);

/// Refuses to give a node any number of votes but one if `after` has a QDevice. With ffsplit, the
/// default algorithm, corosync-qdevice would exit on every node. Only lms is exempt.
std::vector<Problem> problems_of_qdevice_votes(const std::string& before, const std::string& after);

}  // namespace cfsgate::clients
