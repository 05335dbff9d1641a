// SPDX-License-Identifier: Apache-2.0
// Remembers that a state sync has left this node out, for as long as corosync lists a winning node.
//
// Meanwhile the node refuses writes and shows no quorum, so that Proxmox VE starts no guest from its
// copy. It keeps trying to join the winners, but forms no group without them: the excluded nodes can
// be a majority, and would otherwise serve beside the running side while its daemon restarts.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "replication/core/epoch_types.h"

namespace cfsgate::replication {

/// Threads: the node's.
class Exclusion {
public:
    void begin(StaysOut why) { why_ = std::move(why); }
    /// Returns whether the node was excluded.
    bool end() { return std::exchange(why_, {}).has_value(); }
    void on_ring(const std::vector<NodeId>& ring) {
        if (!why_) return;
        std::erase_if(why_->winners,
                      [&](NodeId node) { return std::ranges::count(ring, node) == 0; });
        if (why_->winners.empty()) why_.reset();
    }

    const std::optional<StaysOut>& why() const { return why_; }
    bool forbids_group_of(const std::vector<NodeId>& members) const {
        return why_ && std::ranges::none_of(
                           members, [this](NodeId node) { return why_->winners.contains(node); });
    }

private:
    std::optional<StaysOut> why_;
};

}  // namespace cfsgate::replication
