// SPDX-License-Identifier: Apache-2.0
// Makes the file `cluster-id` (store/model/cluster_id.h) when it is this node's turn. A node that belongs to no
// cluster does it at its start; in a cluster it is the turn of the lowest node. Nodes that run pmxcfs
// before 9.1.13 never do it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "replication/cluster_status.h"
#include "replication/sequencer.h"
#include "store/base/log.h"
#include "store/base/result.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The state of the file.
enum class ClusterIdState : std::uint8_t { Missing, Invalid, Valid, Directory };
Result<ClusterIdState> look_at_cluster_id(const store::Store& store);

/// For a node that belongs to no cluster, before anybody else changes the tree: makes the file valid if
/// it is not. Durable when it returns. Errors: IsDirectory; those of the store.
Status provide_cluster_id(store::Store& store, std::uint32_t now);

/// The nodes as one of them sees them.
struct ClusterView {
    std::vector<NodeId> configured;  ///< by corosync's node list; none: not known yet
    std::vector<NodeId> ring;        ///< that corosync reaches
    std::vector<NodeId> group;       ///< whose daemons are members of the configuration group
    NodeId self;
    bool quorate = false;
};

/// Whether this node is to make the file valid. It is the lowest of the group, and more than half of
/// the configured nodes are in the ring, so half a cluster never makes a second identifier. Everybody
/// in the ring has a daemon in the group, so nobody misses it.
bool is_turn_to_make_cluster_id(const ClusterView& view);

/// The changes that make the file valid, in their order; none where nothing is to be done.
std::vector<Operation> changes_for_cluster_id(ClusterIdState state, const std::string& content);

/// Watches over the file in a cluster. Owns "cluster-id", which looks every 10 s; while there is no
/// identifier, every 2 s.
class ClusterIdMaker {
public:
    struct Sources {
        std::function<replication::ClusterStatus()> status;
        /// The nodes of the ring. May take as long as corosync does.
        std::function<Result<std::vector<NodeId>>()> ring;
    };

    /// Borrows both.
    ClusterIdMaker(const store::Store& store, replication::Sequencer& sequencer, Sources sources,
                   Logger log);

private:
    std::chrono::seconds look();
    bool is_turn() const;
    void submit(Operation operation);

    const store::Store& store_;
    replication::Sequencer& sequencer_;
    const Sources sources_;
    Logger log_;
    std::string content_;  ///< of the last attempt; used again until there is a valid file
    bool told_of_directory_ = false;
    Worker worker_;
};

/// Asks corosync for the nodes of its ring, by a connection for this one question. Errors: TryAgain,
/// InputOutput, NotSupported, TimedOut.
Result<std::vector<NodeId>> ask_corosync_for_ring();

}  // namespace cfsgate::gateway::daemon
