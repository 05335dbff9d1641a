// SPDX-License-Identifier: Apache-2.0
#include "replication/node/quorum.h"

#include <algorithm>
#include <utility>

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
    return std::to_string(votes_->total) + " of " + std::to_string(votes_->expected) + " votes, " +
           std::to_string(votes_->needed) + " required";
}

}  // namespace cfsgate::replication
