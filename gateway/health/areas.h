// SPDX-License-Identifier: Apache-2.0
// The parts of assess(), one for each *_findings.cc.
#pragma once

#include <optional>
#include <string>

#include "gateway/health/findings.h"

namespace cfsgate::health {

inline bool is_forced_here(const responses::Cluster& cluster) {
    return cluster.forced_quorum && !cluster.forced_quorum->ended;
}

inline bool is_connected(const responses::Cluster& cluster) {
    return cluster.configuration.state != responses::GroupState::Disconnected;
}

/// Whether this node knows the current state of the cluster.
inline bool is_current(const responses::Cluster& cluster) {
    return cluster.quorate && cluster.is_in_sync();
}

/// The store, its disk, history, shadow mode and the front ends.
void check_node(const responses::Status& status, Report& report);
/// Quorum and replication. Only for a node in the node list.
void check_membership(const responses::Cluster& cluster, Report& report);
/// The results of a split-brain, and guests that are not where they belong.
void check_divergence(const responses::Status& status, Report& report);
/// corosync.conf, the links and the QDevice. Only for a node in the node list.
void check_corosync(const responses::Status& status, Report& report);

}  // namespace cfsgate::health
