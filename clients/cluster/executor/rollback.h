// SPDX-License-Identifier: Apache-2.0
// Returns the members to an earlier corosync.conf, which gets a new version.
//
// With quorum, the text is stored in /etc/pve. Without, it is installed on each reachable member in
// turn, as model/rollback_rules.h allows, and stored once that has brought quorum back. If the
// command ends in between, those members run a newer text than /etc/pve has. `cluster catch-up`
// then gives it to the members that start, and `doctor --fix` stores it.
#pragma once

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/action.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Succeeds if the text is stored, this node has quorum, and the online members have loaded it.
/// Reports a warning for each member that is offline then. Errors: say which text is in effect.
Status roll_back_configuration(Environment& environment, const RestoreConfiguration& restore);

}  // namespace cfsgate::clients
