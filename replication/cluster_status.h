// SPDX-License-Identifier: Apache-2.0
// This node's knowledge of its cluster, for `.members` and for `status`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "replication/cluster_states.h"
#include "store/base/ids.h"

namespace cfsgate::replication {

struct ClusterStatus : ClusterFacts {
    std::uint64_t info_version = 0;    ///< one more for each change of what `.members` shows
    std::uint32_t expected_votes = 0;  ///< that corosync.conf sets; 0: those of all nodes
    NodeId self;
    bool cannot_sync = false;  ///< and it will not be until its store works again
    /// When the oldest own change without a response was submitted.
    std::optional<std::chrono::steady_clock::time_point> oldest_waiting;
    bool has_new_stores = false;  ///< as AckLimit::NewStores, whatever the ack option
};

/// By corosync.conf; 0: the list of nodes is not known yet.
struct ConfiguredVotes {
    std::uint32_t all = 0;  ///< that corosync expects, without a quorum device
    std::uint32_t own = 0;
};
ConfiguredVotes configured_votes(const ClusterStatus& status);
/// How many nodes that are online now may fail, whichever they are, without the others losing quorum.
std::uint32_t nodes_that_may_fail(const ClusterStatus& status);

}  // namespace cfsgate::replication
