// SPDX-License-Identifier: Apache-2.0
// Plans the update of corosync.conf and the authkey on a node that was offline. It runs before corosync
// starts: with an outdated node list, corosync keeps the membership of the others from stabilizing.
#pragma once

#include <string>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/model/survey.h"

namespace cfsgate::clients {

/// The files that corosync on this host reads at its start.
struct RingFiles {
    std::string configuration;
    std::string key;  ///< empty: not known
};
/// Takes the newest corosync.conf that may be copied. Only members with quorum are trusted to have the authkey.
Plan plan_catch_up(const std::string& name, const RingFiles& own, const Survey& survey);
/// Whether this node was on the list, and a newer one lacks it. A list that never had this name may have the node under
/// another one.
bool is_removed(const std::string& name, const RingFiles& own, const Survey& survey);

}  // namespace cfsgate::clients
