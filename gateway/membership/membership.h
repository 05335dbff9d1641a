// SPDX-License-Identifier: Apache-2.0
// The background work of a cluster member. A node in local mode has none.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "gateway/file_system/file_system.h"
#include "gateway/lifecycle/component.h"
#include "gateway/membership/cluster_id_maker.h"
#include "gateway/membership/forced_quorum.h"
#include "gateway/membership/fork_notices.h"
#include "gateway/membership/invite_listener.h"
#include "gateway/membership/link_watch.h"
#include "gateway/membership/stray_guests.h"
#include "replication/cluster_sequencer.h"
#include "store/base/log.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

struct MembershipOptions {
    std::string node_name;
    std::string address;  ///< numeric
    std::string state_directory;
    std::string run_directory;
    std::string corosync_conf;  ///< corosync's own file
    std::uint16_t invite_port = 0;
};

/// Threads: the owner's, except report() and the accessors.
class Membership final : public Component {
public:
    /// Updates corosync's configuration file, then starts `cluster` and the background threads. Borrows
    /// the store as long as `cluster` exists, and `cluster` and `values` until stop().
    Membership(const store::Store& store, replication::ClusterSequencer& cluster,
               replication::Values& values, MembershipOptions options, Logger log);

    /// Answers nodes that join with a token. Their requests need the control socket.
    void start_join_listener(Logger log);
    void stop_join_listener();

    /// Waits until this node has caught up, unless the cluster has too few votes or takes too long.
    /// `sleep` returns false to end the wait.
    void await_sync(FileSystem& files,
                    const std::function<bool(std::chrono::milliseconds)>& sleep) const;

    /// Null after stop().
    ForcedQuorum* forced_quorum() const { return forced_quorum_.get(); }
    ForkNotices* forks() const { return forks_.get(); }
    /// The node on which each guest runs that is not configured there. Not after stop().
    std::map<std::uint32_t, std::string> nodes_of_stray_guests() const;

    const char* name() const override { return "the cluster monitors"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    const store::Store& store_;
    replication::ClusterSequencer& cluster_;
    const MembershipOptions options_;
    const Logger log_;
    std::unique_ptr<LinkWatch> links_;
    std::unique_ptr<ForcedQuorum> forced_quorum_;
    std::unique_ptr<ForkNotices> forks_;
    std::unique_ptr<StrayGuests> stray_guests_;
    std::unique_ptr<ClusterIdMaker> cluster_id_;
    std::unique_ptr<InviteListener> join_listener_;
};

}  // namespace cfsgate::gateway::daemon
