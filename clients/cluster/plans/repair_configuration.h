// SPDX-License-Identifier: Apache-2.0
// Plans the repair of a corosync.conf with which corosync does not start.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/model/survey.h"

namespace cfsgate::clients {

/// The addresses of a name or an address, numeric.
using Resolver = std::function<Result<std::vector<std::string>>(const std::string&)>;

/// Why corosync does not start with this text on this host, or starts and reaches nobody; in words.
std::vector<std::string> faults_at_start(const std::string& node,
                                         const std::vector<std::string>& interfaces,
                                         const std::string& text, const Resolver& resolve);

/// A text that might do.
struct SavedConfiguration {
    std::string place;  ///< where it was found
    std::string text;
    std::vector<std::string> faults;
    bool is_of_member = false;  ///< another member has it, so it keeps its version
};
/// Adds a fault to texts that have other nodes than the one with the highest version: with such a one this host could be
/// a cluster of its own, or drop members.
void refuse_other_members(std::vector<SavedConfiguration>& saved);
/// Starts corosync with the first text that has no faults, and gives that to all members. `saved`: corosync's own
/// file comes first, then the tree's; only newer texts of members precede them, if this node is not in sync.
/// A surveyed member whose corosync is stopped, according to `state`, is started too.
Plan plan_repair(const ClusterState& state, const std::vector<SavedConfiguration>& saved,
                 const Survey& survey);

}  // namespace cfsgate::clients
