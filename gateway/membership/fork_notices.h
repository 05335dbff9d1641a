// SPDX-License-Identifier: Apache-2.0
// Tells all nodes which of them keep unmerged changes or stay out, through the values group.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "gateway/api/responses.h"
#include "replication/cluster_sequencer.h"
#include "replication/lineage/fork_file.h"
#include "replication/values/values.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

/// Owns the thread "forks". Threads: any.
class ForkNotices {
public:
    /// Borrows the values and the cluster. `revert_conf` makes corosync run the cluster's corosync.conf.
    ForkNotices(std::string directory, replication::Values& values,
                const replication::ClusterSequencer& cluster, std::function<Status()> revert_conf,
                Logger log);

    /// This node's forks, then those of the other nodes in the cluster.
    Result<std::vector<responses::Fork>> list(const responses::Cluster& cluster) const;
    /// The forks of another node.
    std::vector<responses::Fork> announced_by(std::uint32_t node, const std::string& name) const;
    /// Whether that node has said that it stays out of the cluster.
    bool stays_out(const std::string& name) const;
    /// Undoes what these changes have done outside the tree. Call it before they are removed from
    /// their fork, so that a failure leaves them reported.
    Status abandon(const replication::ChangedPaths& changes) const;
    /// Ends the report of a fork here, and on other nodes that lost the same state.
    Status close(const std::string& id) CFSGATE_EXCLUDES(mutex_);

private:
    Status announce() CFSGATE_EXCLUDES(mutex_);

    const std::string directory_;
    replication::Values& values_;
    const replication::ClusterSequencer& cluster_;
    const std::function<Status()> revert_conf_;
    const Logger log_;
    Mutex mutex_;
    std::deque<std::string> closed_ CFSGATE_GUARDED_BY(mutex_);
    bool has_failed_ = false;  ///< of the worker
    DirectoryWorker worker_;   ///< last: its thread uses the other members
};

}  // namespace cfsgate::gateway::daemon
