// SPDX-License-Identifier: Apache-2.0
// The `cluster` section of the status response.
#pragma once

#include "gateway/api/responses.h"
#include "gateway/membership/forced_quorum.h"
#include "gateway/membership/fork_notices.h"
#include "gateway/membership/link_watch.h"
#include "replication/cluster_status.h"

namespace cfsgate::gateway::daemon {

Result<responses::Cluster> describe_cluster(const replication::ClusterStatus& cluster,
                                            const LinkWatch& links,
                                            const ForcedQuorum& forced_quorum,
                                            const ForkNotices& forks);

}  // namespace cfsgate::gateway::daemon
