// SPDX-License-Identifier: Apache-2.0
// Plans the update of corosync.conf and the authkey on a node that was offline. It runs before corosync
// starts: with an outdated node list, corosync keeps the membership of the others from stabilizing.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// The files that corosync on a host reads at its start.
struct RingFiles {
    std::string host;
    std::string configuration;
    std::string key;  ///< empty: not known
};
/// `others`: of members that answer, with the tree's corosync.conf, and with their key if their ring has quorum. Others may
/// have missed its last change themselves. A member with two keys is there twice: it has begun to use another one.
Plan plan_catch_up(const std::string& name, const RingFiles& own,
                   const std::vector<RingFiles>& others);
/// Whether this node was on the list, and a newer one lacks it. A list that never had this name may have the node under
/// another one.
bool is_removed(const std::string& name, const RingFiles& own,
                const std::vector<RingFiles>& others);

}  // namespace cfsgate::clients
