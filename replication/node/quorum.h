// SPDX-License-Identifier: Apache-2.0
// Whether this node may change the tree, and the votes behind that.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "replication/cluster_status.h"
#include "replication/core/cluster_config.h"
#include "replication/core/lineage.h"
#include "replication/node/cluster_options.h"

namespace cfsgate::replication {

/// Corosync says whether the ring is quorate. With Ack::Rotation that is not enough: the daemons in the
/// group must be a majority themselves, not just the nodes. Otherwise a few of them could go on, and
/// overrule those that come back.
///
/// `members`, where asked for: the nodes in the configuration group. Threads: one at a time.
class Quorum {
public:
    explicit Quorum(Ack ack) : ack_(ack) {}

    void set_ring(bool quorate, std::vector<NodeId> nodes);
    void lose_corosync();
    void set_nodes(std::vector<ConfiguredNode> nodes) { nodes_ = std::move(nodes); }
    void set_votes(std::optional<Votes> votes) { votes_ = std::move(votes); }

    bool corosync_is_there() const { return corosync_; }
    const std::vector<NodeId>& ring() const { return ring_; }
    const std::optional<Votes>& votes() const { return votes_; }

    bool may_write(const std::vector<NodeId>& members) const;
    /// For people; to be asked where may_write() says no.
    std::string why_not(const std::vector<NodeId>& members) const;
    /// Whether the ring has quorum, and the daemons in the group have too few votes.
    bool daemons_are_few(const std::vector<NodeId>& members) const;
    /// Whether the nodes in the ring have more than half of the configured votes.
    bool has_majority() const { return is_majority(ring_); }
    bool is_majority(const std::vector<NodeId>& nodes) const;
    /// The nodes in the ring that are not members.
    std::vector<NodeId> without_daemon(const std::vector<NodeId>& members) const;
    /// `pvecm expected` bypasses the daemon, so forced quorum is recognized by the votes.
    Basis basis() const;

private:
    std::uint32_t votes_of(const std::vector<NodeId>& nodes) const;
    /// Counts the votes of the members, and of the quorum device if it votes for them.
    std::uint32_t votes_of_group(const std::vector<NodeId>& members) const;

    const Ack ack_;
    bool corosync_ = false;
    bool quorate_ = false;
    std::vector<NodeId> ring_;
    std::vector<ConfiguredNode> nodes_;
    std::optional<Votes> votes_;
};

}  // namespace cfsgate::replication
