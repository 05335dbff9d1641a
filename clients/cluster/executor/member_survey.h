// SPDX-License-Identifier: Apache-2.0
// Asks members over SSH for their corosync.conf. model/survey.h chooses among the answers.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/survey.h"

namespace cfsgate::clients {

/// The node list of `configuration` without the node `self`.
std::vector<ListedNode> other_members_in(const std::string& configuration, const std::string& self);

/// Asks each member once, and in parallel.
Survey survey_members(Environment& environment, const std::vector<ListedNode>& members);

/// The same for a host that is booting. It also asks for the authkey, retries while the network or
/// the members may still be starting, and returns within a few seconds.
Survey survey_members_at_boot(Environment& environment, const std::vector<ListedNode>& members,
                              const std::string& key_path);

}  // namespace cfsgate::clients
