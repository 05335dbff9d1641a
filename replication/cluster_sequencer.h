// SPDX-License-Identifier: Apache-2.0
// The sequencer of a cluster: corosync orders the changes of all nodes, and every node applies them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "replication/cluster_status.h"
#include "replication/node/cluster_options.h"
#include "replication/sequencer.h"
#include "store/base/log.h"

namespace cfsgate::replication {

/// Told, on a thread of the sequencer, after `corosync.conf` in the tree may have changed. `reload`: if it
/// has, this node tells corosync. `done`, which may be empty, is to be called on any thread when this and
/// all earlier changes have taken effect. Must not block.
using CorosyncConfObserver = std::function<void(bool reload, std::function<void()> done)>;

/// Told, on a thread of the sequencer, that another node has asked all of them to purge a path, which
/// is as it came: purge_message.h. Must not block.
using PurgeObserver = std::function<void(std::string_view path, NodeId from)>;

/// Called on the applier's thread around each state transfer, also one that fails. Must not block.
struct TransferObserver {
    /// `split_since`: this node's later changes were made on the losing side of a split-brain.
    std::function<void(std::optional<Version> split_since)> before = [](std::optional<Version>) {};
    std::function<void()> after = [] {};
};

/// Asked before each change of this node, on the caller's thread. An error refuses the change.
using ChangeGuard = std::function<Status(const Operation&)>;

/// Threads: any. Owns "cluster", which has corosync's handles and the groups' state machines, and
/// waits for nothing else; "applier" and "journal flush" (applier_thread.h).
class ClusterSequencer : public Sequencer {
public:
    virtual ClusterStatus cluster_status() const = 0;
    /// Asks for a verification now; its result shows in the status. Only the lowest node's counts:
    /// elsewhere NotSupported, Busy where it cannot be done now.
    virtual Status verify() = 0;
    /// Set once, before start().
    virtual void observe_corosync_conf(CorosyncConfObserver observer) = 0;
    /// Asks the other members to purge a path that check_purge_path() finds good. Errors: NoAccess
    /// without quorum, Busy, TimedOut.
    virtual void order_purge(std::string_view path, OrderCompletion done) = 0;
    /// Set once, before start().
    virtual void observe_purges(PurgeObserver observer) = 0;
    /// Set once, before start().
    virtual void observe_transfers(TransferObserver observer) = 0;
    /// Lets the group's state replace this node's, whatever its rank and cluster ID.
    virtual void give_up_state() = 0;
    /// Set once, before start() and before the first submission.
    virtual void guard_changes(ChangeGuard guard) = 0;
    /// Begins to look for corosync, and goes on until stop().
    virtual void start() = 0;
    /// Leaves the cluster and answers all callers; nothing is called back any more when it returns.
    /// Submissions are refused from then on.
    virtual void stop() = 0;
};

/// The replicated corosync.conf; empty if there is none.
Result<std::string> stored_corosync_conf(const store::Store& store);

/// Borrows the store, which was opened with `store_options`.
std::unique_ptr<ClusterSequencer> make_cluster_sequencer(store::Store& store,
                                                         const store::StoreOptions& store_options,
                                                         ClusterOptions options, Logger log);

}  // namespace cfsgate::replication
