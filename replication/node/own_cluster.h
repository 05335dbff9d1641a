// SPDX-License-Identifier: Apache-2.0
// Decides whether a running corosync belongs to this node's cluster.
//
// Debian starts a newly installed corosync with a sample configuration, in which one node has
// quorum. That quorum says nothing about the cluster whose replica this node holds.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "replication/core/cluster_config.h"
#include "store/base/log.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// `stored` is the replicated corosync.conf, and `running` what corosync reports. The error tells
/// the administrator what differs.
///
/// A cluster whose name has changed is recognized by its nodes. If `stored` is too broken to name a
/// cluster, any corosync passes, because repairing the file requires quorum.
Status check_own_cluster(std::string_view stored, const Result<ClusterConfig>& running);

/// What is known of one corosync process. Once accepted it is not checked again, so that no edit of
/// corosync.conf takes quorum away.
class CorosyncIdentity {
public:
    /// Returns is_own(). Logs the first refusal.
    bool identify(const Result<std::string>& stored, const Result<ClusterConfig>& running,
                  const Logger& log);
    bool is_own() const { return is_own_; }
    /// NoAccess: it runs another cluster.
    const std::optional<Error>& refusal() const { return refusal_; }

private:
    bool is_own_ = false;
    std::optional<Error> refusal_;
};

}  // namespace cfsgate::replication
