// SPDX-License-Identifier: Apache-2.0
// Status fields that compare the cluster file system with this host and its corosync.
#pragma once

#include <string>

#include "gateway/api/responses.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Sets the guest counts, `cluster.corosync_conf` and `cluster.conf_mismatch`. Requires `node` and
/// the rest of `cluster`. `local_conf` is the path of corosync's own file.
/// Errors: those of reading the store.
Status report_tree_facts(const store::Store& store, const std::string& local_conf,
                         responses::Status& status);

}  // namespace cfsgate::gateway::daemon
