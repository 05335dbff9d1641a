// SPDX-License-Identifier: Apache-2.0
// Status fields that compare the cluster file system with this host and its corosync.
#pragma once

#include "gateway/control/responses.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Sets the guest counts and `cluster.corosync_conf`. Requires `node` and the rest of `cluster`.
/// Errors: those of reading the store.
Status report_tree_facts(const store::Store& store, responses::Status& status);

}  // namespace cfsgate::gateway::daemon
