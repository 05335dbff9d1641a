// SPDX-License-Identifier: Apache-2.0
// Tracks that a state sync has left this node out.
//
// The node then refuses writes and shows no quorum, so that Proxmox VE starts no guest from its copy.
// It keeps trying to join the winners, but forms no group without them. The excluded nodes can be a
// majority, and would otherwise start the guests of a winner that is only restarting or cut off.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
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

    /// The claim has what the node has stored, also before a restart. Returns whether it is excluded.
    bool restore(const Claim& claim) {
        if (!claim.waits_for.empty()) why_ = StaysOut{false, claim.waits_for};
        return why_.has_value();
    }

    /// A foreign state has none of this cluster's guests, so it waits only while winners are present.
    void on_ring(const std::vector<NodeId>& ring) {
        if (why_ && why_->is_foreign && !has_winner(ring)) why_.reset();
    }

    const std::optional<StaysOut>& why() const { return why_; }

    /// With forced quorum, the administrator has declared the absent nodes dead.
    bool is_overruled(Basis quorum, const std::vector<NodeId>& ring) const {
        return why_ && quorum == Basis::Forced && !has_winner(ring);
    }
    /// `claim` is this node's. After `merge --rejoin` it waits for nobody.
    bool forbids_group_of(const std::vector<NodeId>& members, const Claim& claim) const {
        return why_ && (why_->is_foreign || !claim.waits_for.empty()) && !has_winner(members);
    }

private:
    bool has_winner(const std::vector<NodeId>& nodes) const {
        return why_ && std::ranges::any_of(
                           nodes, [&](NodeId node) { return why_->winners.contains(node); });
    }

    std::optional<StaysOut> why_;
};

}  // namespace cfsgate::replication
