// SPDX-License-Identifier: Apache-2.0
// Connects a node's callers, quorum and group to its MajorityGate.
#pragma once

#include <optional>

#include "replication/node/cluster_options.h"
#include "replication/node/group_link.h"
#include "replication/node/majority_gate.h"
#include "replication/node/quorum.h"

namespace cfsgate::replication {

/// Threads: the node's, except where noted.
class MajorityAnswers {
public:
    /// Borrows the ports, the link and the quorum.
    MajorityAnswers(const ClusterOptions& options, NodePorts& ports, GroupLink& link,
                    const Quorum& quorum)
        : ack_(options.ack), ports_(ports), link_(link), quorum_(quorum), gate_(options.deadline) {}

    /// Delays the answer to a configuration change that has to be durable. Threads: any.
    Completion keep_back(const Submission& submission, Completion done);
    /// The same for a flush up to `upto`. It fails if the change with record `own` was lost. Threads: any.
    SyncCompletion keep_back(Sequence own, Sequence upto, SyncCompletion done);
    /// The same for a configuration change of an earlier process. Threads: any.
    SyncCompletion keep_back(Version version, SyncCompletion done);

    void expect(const EpochStart& start);
    MajorityGate& gate() { return gate_; }
    const MajorityGate& gate() const { return gate_; }
    void advance();

    /// Why a configuration change is acknowledged without a majority, or is refused.
    AckLimit limit() const;
    /// Whether the group is a majority only with stores that were emptied or restored.
    bool has_new_stores() const { return epoch_limit_ == AckLimit::NewStores; }
    /// Whether `--ack=majority` forbids sending this change now.
    bool refuses(const Operation& operation) const;

private:
    bool is_enabled() const { return ack_ == Ack::Auto || ack_ == Ack::Majority; }
    MajorityGate::Conditions conditions() const;

    const Ack ack_;
    NodePorts& ports_;
    GroupLink& link_;
    const Quorum& quorum_;
    MajorityGate gate_;
    AckLimit epoch_limit_ = AckLimit::TooFewDaemons;
};

}  // namespace cfsgate::replication
