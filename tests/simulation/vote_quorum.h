// SPDX-License-Identifier: Apache-2.0
// corosync's votequorum on all nodes: each has its own configuration and its own expected votes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "replication/core/cluster_config.h"
#include "tests/simulation/process.h"

namespace cfsgate::simulation {

using Ring = std::vector<std::size_t>;
using Rings = std::vector<Ring>;

enum class QuorumMode : std::uint8_t {
    Plain,
    TwoNode,
    Device,  ///< a QDevice with the algorithm lms, which has one vote fewer than the nodes
    TieBreaker,
    LastManStanding,
};

struct VoteConfig {
    std::uint64_t version = 0;
    std::vector<std::uint32_t> votes;  ///< a node without votes is not in the node list

    std::uint32_t votes_of(const Ring& nodes) const;
    std::uint32_t all_votes() const;
    bool is_majority(const Ring& nodes) const { return 2 * votes_of(nodes) > all_votes(); }
};

class VoteQuorum {
public:
    VoteQuorum(QuorumMode mode, std::size_t count);

    /// Each node is in one ring. A QDevice votes for that of `favoured`.
    void form(Rings rings, std::optional<std::size_t> favoured);
    /// As `pvecm expected 1`, and as last_man_standing does after a while.
    void expect_only_ring_of(std::size_t node);
    /// The node starts or reloads corosync. Call form() afterwards.
    void load(std::size_t node, VoteConfig config);

    QuorumMode mode() const { return mode_; }
    const Rings& rings() const { return rings_; }
    std::optional<std::size_t> favoured() const { return favoured_; }
    const Ring& ring_of(std::size_t node) const;
    const VoteConfig& config(std::size_t node) const { return configs_[node]; }
    replication::ClusterConfig cluster_config(std::size_t node) const;
    QuorumNotice notice(std::size_t node) const;
    /// Forced, if the node's own configuration would not give its ring quorum.
    replication::Basis basis(std::size_t node) const;

private:
    std::uint32_t device_votes() const;
    std::uint32_t device_votes_for(const Ring& ring) const;
    std::uint32_t total_of(const Ring& ring) const;
    bool is_enough(const Ring& ring, std::uint32_t total, std::uint32_t expected) const;

    const QuorumMode mode_;
    std::vector<VoteConfig> configs_;
    std::vector<std::uint32_t> expected_;
    Rings rings_;
    std::optional<std::size_t> favoured_;
};

}  // namespace cfsgate::simulation
