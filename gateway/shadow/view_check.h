// SPDX-License-Identifier: Apache-2.0
// Compares the shadow's view with pmxcfs's mount. A write that was planned from an outdated view would
// revert changes that the shadow has not seen.
#pragma once

#include "gateway/shadow/follower.h"
#include "store/model/operation.h"

namespace cfsgate::gateway::shadow {

/// Succeeds if the operation's paths have the same type and content in `store` and below `root`, the
/// mount. A lasting difference is reported to the follower as a gap. Blocks while pmxcfs hangs.
/// Errors: Busy if they differ; those of Follower::catch_up(); system errors.
Status check_view(int root, const store::Store& store, Follower& follower,
                  const Operation& operation);

}  // namespace cfsgate::gateway::shadow
