// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/vote_quorum.h"

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>

namespace cfsgate::simulation {

std::uint32_t VoteConfig::votes_of(const Ring& nodes) const {
    std::uint32_t sum = 0;
    for (const std::size_t node : nodes) sum += votes[node];
    return sum;
}

std::uint32_t VoteConfig::all_votes() const { return std::reduce(votes.begin(), votes.end()); }

VoteQuorum::VoteQuorum(QuorumMode mode, std::size_t count)
    : mode_(mode), configs_(count), expected_(count) {
    for (std::size_t node = 0; node < count; ++node) {
        load(node, {0, std::vector<std::uint32_t>(count, 1)});
    }
}

void VoteQuorum::form(Rings rings, std::optional<std::size_t> favoured) {
    rings_ = std::move(rings);
    favoured_ = favoured;
    for (const Ring& ring : rings_) {
        std::uint32_t expected = total_of(ring);
        for (const std::size_t node : ring) expected = std::max(expected, expected_[node]);
        for (const std::size_t node : ring) expected_[node] = expected;
    }
}

void VoteQuorum::expect_only_ring_of(std::size_t node) {
    const Ring& ring = ring_of(node);
    for (const std::size_t member : ring) expected_[member] = std::max(total_of(ring), 1U);
}

void VoteQuorum::load(std::size_t node, VoteConfig config) {
    configs_[node] = std::move(config);
    expected_[node] = configs_[node].all_votes() + device_votes();
}

const Ring& VoteQuorum::ring_of(std::size_t node) const {
    return *std::ranges::find_if(
        rings_, [node](const Ring& ring) { return std::ranges::count(ring, node) > 0; });
}

std::uint32_t VoteQuorum::device_votes() const {
    return mode_ == QuorumMode::Device ? static_cast<std::uint32_t>(configs_.size() - 1) : 0;
}

std::uint32_t VoteQuorum::device_votes_for(const Ring& ring) const {
    return favoured_ && std::ranges::count(ring, *favoured_) > 0 ? device_votes() : 0;
}

/// Each node announces its own votes.
std::uint32_t VoteQuorum::total_of(const Ring& ring) const {
    std::uint32_t total = device_votes_for(ring);
    for (const std::size_t node : ring) total += configs_[node].votes[node];
    return total;
}

bool VoteQuorum::is_enough(const Ring& ring, std::uint32_t total, std::uint32_t expected) const {
    const bool wins_ties = mode_ == QuorumMode::TwoNode ||
                           (mode_ == QuorumMode::TieBreaker && std::ranges::count(ring, 0U) > 0);
    return 2 * total > expected || (wins_ties && 2 * total == expected);
}

replication::ClusterConfig VoteQuorum::cluster_config(std::size_t node) const {
    replication::ClusterConfig config;
    config.cluster_name = "simulated";
    config.config_version = configs_[node].version;
    for (std::size_t other = 0; other < configs_.size(); ++other) {
        if (const std::uint32_t votes = configs_[node].votes[other])
            config.nodes.push_back({id_of(other), votes, "n" + std::to_string(other + 1), {}});
    }
    return config;
}

QuorumNotice VoteQuorum::notice(std::size_t node) const {
    const Ring& ring = ring_of(node);
    QuorumNotice notice{is_enough(ring, total_of(ring), expected_[node]), {}};
    for (const std::size_t member : ring) notice.ring.push_back(id_of(member));
    notice.votes.total = total_of(ring);
    notice.votes.expected = expected_[node];
    notice.votes.needed = mode_ == QuorumMode::TwoNode ? 1 : (expected_[node] / 2) + 1;
    notice.votes.last_man_standing = mode_ == QuorumMode::LastManStanding;
    notice.votes.device_votes = device_votes();
    if (mode_ == QuorumMode::Device) notice.votes.device_flags = {true, device_votes_for(ring) > 0};
    return notice;
}

replication::Basis VoteQuorum::basis(std::size_t node) const {
    const Ring& ring = ring_of(node);
    if (!is_enough(ring, total_of(ring), expected_[node])) return replication::Basis::None;
    const std::uint32_t total = configs_[node].votes_of(ring) + device_votes_for(ring);
    const std::uint32_t expected = configs_[node].all_votes() + device_votes();
    const bool is_real = mode_ == QuorumMode::LastManStanding || 2 * total > expected ||
                         (expected_[node] == expected && is_enough(ring, total, expected));
    if (is_real && config(node).is_majority(ring)) return replication::Basis::Majority;
    return is_real ? replication::Basis::Quorum : replication::Basis::Forced;
}

}  // namespace cfsgate::simulation
