// SPDX-License-Identifier: Apache-2.0
#include "replication/node/quorum.h"

#include <algorithm>
#include <utility>

#include "replication/core/winner.h"

namespace cfsgate::replication {

void Quorum::set_ring(bool quorate, std::vector<NodeId> nodes) {
    corosync_ = true;
    quorate_ = quorate;
    ring_ = std::move(nodes);
}

void Quorum::lose_corosync() {
    corosync_ = false;
    quorate_ = false;
    ring_.clear();
    votes_.reset();
}

bool Quorum::may_write(const std::vector<NodeId>& members) const {
    return quorate_ && !daemons_are_few(members);
}

bool Quorum::daemons_are_few(const std::vector<NodeId>& members) const {
    if (ack_ != Ack::Rotation || !quorate_) return false;
    return !votes_ || votes_of_group(members) < votes_->needed;
}

bool Quorum::is_majority(const std::vector<NodeId>& nodes) const {
    std::uint32_t all = 0;
    for (const ConfiguredNode& node : nodes_) all += node.votes;
    return 2 * votes_of(nodes) > all;
}

std::vector<NodeId> Quorum::without_daemon(const std::vector<NodeId>& members) const {
    std::vector<NodeId> nodes = ring_;
    std::erase_if(nodes, [&](NodeId node) { return std::ranges::count(members, node) > 0; });
    return nodes;
}

Basis Quorum::basis() const {
    if (!quorate_) return Basis::None;
    if (!votes_) return has_majority() ? Basis::Majority : Basis::Forced;
    VoteCount count{votes_of(ring_), 0, votes_->total, votes_->expected, votes_->last_man_standing};
    for (const ConfiguredNode& node : nodes_) count.configured_expected += node.votes;
    if (const auto& device = votes_->device_flags) {
        count.configured_expected += votes_->device_votes;
        if (device->is_voting()) count.configured_total += votes_->device_votes;
    }
    const Basis basis = basis_of_quorum(count);
    return basis == Basis::Quorum && has_majority() ? Basis::Majority : basis;
}

std::uint32_t Quorum::votes_of(const std::vector<NodeId>& nodes) const {
    std::uint32_t votes = 0;
    for (const ConfiguredNode& node : nodes_) {
        if (std::count(nodes.begin(), nodes.end(), node.id) > 0) votes += node.votes;
    }
    return votes;
}

std::uint32_t Quorum::votes_of_group(const std::vector<NodeId>& members) const {
    const std::uint32_t of_ring = votes_of(ring_);
    const std::uint32_t of_device = votes_ && votes_->total > of_ring ? votes_->total - of_ring : 0;
    return votes_of(members) + of_device;
}

std::string Quorum::why_not(const std::vector<NodeId>& members) const {
    if (!corosync_) return "corosync is not reachable";
    if (!votes_) return "corosync reports no quorum";
    if (daemons_are_few(members)) {
        return "the daemons in the group have " + std::to_string(votes_of_group(members)) + " of " +
               std::to_string(votes_->expected) + " votes, " + std::to_string(votes_->needed) +
               " required with --ack=rotation";
    }
    // The count is from before the last membership change, or wait_for_all withholds quorum.
    if (votes_->total >= votes_->needed) return "corosync reports no quorum";
    return std::to_string(votes_->total) + " of " + std::to_string(votes_->expected) + " votes, " +
           std::to_string(votes_->needed) + " required";
}

}  // namespace cfsgate::replication
