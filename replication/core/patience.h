// SPDX-License-Identifier: Apache-2.0
// How long a machine waits for others before it asks the group to go on without them. Everything in
// here is this node's own view of time and ring, so it decides nothing but when to ask.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "replication/core/view.h"

namespace cfsgate::replication {

/// Threads: one.
class Patience {
public:
    using Milliseconds = std::uint64_t;

    /// A member whose node is in the ring may just be slow: a hanging disk, a suspended machine.
    /// With the ticks that follow, writes wait for less than 10 s.
    static constexpr Milliseconds kForMember = 6'000;
    /// One whose node is not there is a ghost, or has gone a moment ago and the view is yet to say so.
    static constexpr Milliseconds kForAbsent = 2'000;
    /// The leader reads what it sends, and checks its tree before.
    static constexpr Milliseconds kForUpdates = 30'000;
    /// Several may ask. Each waits that much longer than the one before it, so mostly one does.
    static constexpr Milliseconds kBetweenAskers = 1'000;
    /// After so long in service a member surely has all that was ordered before.
    static constexpr Milliseconds kToSettle = 5'000;

    void set_ring(std::vector<NodeId> nodes) { ring_ = {nodes.begin(), nodes.end()}; }
    /// `in_service`: this member is synced, and may apply what the group orders.
    void pass(Milliseconds now, bool in_service);

    /// There was progress, so the wait begins anew.
    void moved() { moved_ = true; }
    /// Since the last progress, as far as time was told.
    Milliseconds waited() const { return moved_ ? 0 : now_ - since_; }

    /// False where the ring is not known.
    bool is_absent(const Member& member) const {
        return !ring_.empty() && !ring_.contains(member.node);
    }
    Milliseconds with(const Member& member) const;
    /// Rounds go on without this one at once, until it is heard again or is gone from the view.
    void give_up(const Member& member) { given_up_.insert(member); }
    bool has_given_up(const Member& member) const { return given_up_.contains(member); }
    void heard(const Member& member) {
        if (!given_up_.empty()) given_up_.erase(member);
    }
    void keep_only(const View& view);

    /// Whether this member's tree holds all that was ordered until the present round. Only then may
    /// a minority go on without a member that is there and silent: that one could have a newer tree.
    bool settled() const { return settled_; }
    /// Something may have been ordered that this member does not get.
    void unsettle();

private:
    std::set<NodeId> ring_;
    std::set<Member> given_up_;
    Milliseconds now_ = 0;
    Milliseconds since_ = 0;
    bool moved_ = true;
    std::optional<Milliseconds> in_service_since_;
    bool settled_ = false;
};

}  // namespace cfsgate::replication
