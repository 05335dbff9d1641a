// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/referee.h"

#include <algorithm>
#include <iterator>

namespace cfsgate::simulation {
namespace {

using replication::Basis;

void require(bool condition, const std::string& otherwise) {
    if (!condition) throw Broken(otherwise);
}

std::string node_name(std::size_t node) { return "node " + std::to_string(node + 1); }

template <class Predicate>
Ring nodes_where(const Ring& nodes, Predicate predicate) {
    Ring chosen;
    std::ranges::copy_if(nodes, std::back_inserter(chosen), predicate);
    return chosen;
}

bool waits_for(const NodeView& view, std::size_t node) {
    return view.stored.waits_for.contains(NodeId(static_cast<std::uint32_t>(node + 1)));
}

/// Those among `daemons` that take part in a sync. One that stays out needs a winning node, unless
/// quorum is forced without any of them.
template <class Predicate>
Ring without_waiting(Ring daemons, const Ring& ring, const NodeViews& views, Predicate rejoins) {
    for (std::size_t count = 0; count != daemons.size();) {
        count = daemons.size();
        daemons = nodes_where(daemons, [&](std::size_t node) {
            const NodeView& view = views[node];
            const auto is_winner = [&](std::size_t other) { return waits_for(view, other); };
            return view.stored.waits_for.empty() || rejoins(node) ||
                   std::ranges::any_of(daemons, is_winner) ||
                   (view.quorum == Basis::Forced && std::ranges::none_of(ring, is_winner));
        });
    }
    return daemons;
}

bool has_own_votes(const Ring& ring, const Ring& group, const NodeViews& views) {
    return views[group.front()].is_established() || group == ring;
}

}  // namespace

Ring group_in(const Ring& ring, const NodeViews& views) {
    return nodes_where(ring, [&](std::size_t node) { return views[node].is_synced; });
}

// --- The record ---

void Referee::note_use(const Ring& ring, const NodeViews& views, bool is_lock) {
    const Ring group = group_in(ring, views);
    if (!has_own_votes(ring, group, views)) return;
    for (const std::size_t node : group) {
        Strength& serving = facts_[node].serving;
        serving = {serving.first || is_lock, views[node].quorum};
    }
}

void Referee::note_change(const Ring& group, const NodeViews& views, const std::string& name) {
    for (const std::size_t node : group) {
        Basis& basis = facts_[node].basis;
        if (basis == Basis::None) basis = views[node].quorum;
        if (basis == Basis::Quorum) real_changes_.insert(name);
    }
}

void Referee::note_acknowledgement(const std::string& name, const Ring& group,
                                   const NodeView& writer) {
    if (!writer.is_established()) return;
    acknowledged_[name] = {writer.stored.lineage.authority, writer.stored.rank->founding};
    for (const std::size_t node : group) facts_[node].vouched.insert(name);
}

void Referee::note_idle_time(std::size_t node, bool has_quorum) {
    facts_[node].serving.first = false;
    facts_[node].has_idled = has_quorum;
}

void Referee::note_stop(std::size_t node, bool keeps_serving) {
    Facts& facts = facts_[node];
    if (!keeps_serving || facts.group.size() > 1) facts.serving = {};
    facts.has_idled = false;
    facts.group.clear();
}

void Referee::note_store_fault(std::size_t node, bool loses_lineage) {
    facts_[node].vouched.clear();
    has_all_lineages_ = has_all_lineages_ && !loses_lineage;
    is_undisturbed_ = false;
}

void Referee::note_rejoin(std::size_t node) {
    facts_[node].rejoins = true;
    note_store_fault(node, false);
}

void Referee::pass_on(const Sync& sync) {
    Strength shared;
    bool has_synced = sync.group.size() < sync.contenders.size();
    for (const std::size_t node : sync.group) {
        has_synced = has_synced || facts_[node].group != sync.group;
        if (sync.before[node].tree == sync.served().tree)
            shared = std::max(shared, facts_[node].serving);
    }
    for (const std::size_t node : sync.contenders) {
        if (!sync.group.empty() && continues(sync.served(), sync.before[node]))
            shared.second = std::max(shared.second, strength_of(sync, node).second);
    }
    for (const std::size_t node : sync.ring) {
        Facts& facts = facts_[node];
        const NodeView& view = sync.after[node];
        if (!view.is_up) continue;
        std::erase_if(facts.vouched, [&](const auto& one) { return !view.changes.contains(one); });
        facts.rejoins = false;
        facts.group = view.is_synced ? sync.group : Ring();
        if (!view.is_synced || has_synced) facts.serving = view.is_synced ? shared : Strength();
        if (!view.is_synced) continue;
        const std::uint64_t epoch = view.stored.lineage.epochs.back().id;
        if (std::exchange(facts.epoch, epoch) != epoch) {
            facts.has_had_quorum = false;
            facts.basis = view.quorum;
        }
        facts.has_had_quorum = facts.has_had_quorum || view.quorum != Basis::None;
        if (facts.has_idled && has_own_votes(sync.ring, sync.group, sync.after))
            facts.serving.second = view.quorum;
    }
    std::erase_if(acknowledged_, [this](const auto& change) {
        return std::ranges::none_of(
            facts_, [&](const Facts& facts) { return facts.vouched.contains(change.first); });
    });
}

Referee::Strength Referee::strength_of(const Sync& sync, std::size_t node) const {
    return sync.before[node].is_emptied ? Strength() : facts_[node].serving;
}

bool Referee::continues(const NodeView& ahead, const NodeView& behind) const {
    return ahead.began_empty == behind.began_empty &&
           std::ranges::includes(ahead.history, behind.history) &&
           std::ranges::any_of(ahead.changes, [&](const std::string& name) {
               return real_changes_.contains(name) && !behind.changes.contains(name);
           });
}

bool Referee::Sync::has_one_founding(const NodeViews& views) const {
    std::set<std::uint64_t> foundings;
    for (const std::size_t node : contenders) {
        if (const auto& rank = views[node].stored.rank) foundings.insert(rank->founding);
    }
    return foundings.size() <= 1;
}

bool Referee::Sync::is_awaited(std::size_t node) const {
    return std::ranges::any_of(contenders,
                               [&](std::size_t other) { return waits_for(before[other], node); });
}

// --- The checks ---

void Referee::check_takeover(std::size_t node, const Takeover& takeover, bool is_winner_emptied) {
    // A state can return to a node that still has it as a fork.
    const bool is_new =
        !takeover.reported.empty() && facts_[node].forks.insert(takeover.fork).second;
    const bool has_lost = !takeover.lost.empty() || is_winner_emptied;
    // The winner can have the same changes in another order.
    const bool lacks_evidence = !has_all_lineages_ || takeover.may_lack_epoch ||
                                (!takeover.was_only_behind && takeover.has_no_ancestor);
    require(has_lost || !is_new || lacks_evidence,
            node_name(node) + " was only behind, and reports a fork");
    for (const std::string& name : takeover.lost) {
        require(takeover.is_overruled || !facts_[node].vouched.contains(name),
                "the acknowledged change " + name + " is displaced on " + node_name(node));
    }
}

void Referee::check_ring(const Ring& ring, const NodeViews& before, const NodeViews& after) {
    Sync sync{ring, before, after, group_in(ring, after), {}};
    std::set<std::uint64_t> authorities;
    const Ring daemons = nodes_where(ring, [&](std::size_t node) { return after[node].is_up; });
    for (const std::size_t node : daemons) {
        if (after[node].quorum != Basis::None) continue;
        facts_[node].serving = {};
        facts_[node].has_idled = false;
    }
    const auto rejoins = [this](std::size_t node) { return facts_[node].rejoins; };
    for (const std::size_t node : without_waiting(daemons, ring, before, rejoins)) {
        if (rejoins(node)) continue;
        sync.contenders.push_back(node);
        authorities.insert(before[node].stored.lineage.authority);
    }
    check_members(sync);
    if (!sync.group.empty() && authorities.size() == 1) {
        check_running_side(sync);
        check_earlier_choice(sync);
        check_highest_version(sync);
        check_intact_store(sync);
    }
    pass_on(sync);
    if (sync.group.empty()) return;
    check_epoch(sync);
    const bool stays_out = std::ranges::any_of(
        sync.contenders, [&](std::size_t node) { return !after[node].is_synced; });
    const bool is_running = std::ranges::any_of(
        sync.group, [&](std::size_t node) { return facts_[node].serving != Strength(); });
    const bool was_awaited =
        std::ranges::any_of(sync.group, [&](std::size_t node) { return sync.is_awaited(node); });
    require(!stays_out || is_running || was_awaited || !sync.has_one_founding(after),
            "a node stays out although no side is running");
}

void Referee::check_members(const Sync& sync) const {
    require(!sync.group.empty() || sync.ring.size() < facts_.size() ||
                std::ranges::any_of(sync.ring,
                                    [&](std::size_t node) { return !sync.after[node].is_up; }),
            "all daemons run, but none serves");
    for (const std::size_t node : sync.ring) {
        const NodeView& view = sync.after[node];
        if (!view.is_up) continue;
        require(view.is_synced == view.excluded_by.empty(),
                node_name(node) + " must either be in sync or say why not");
        require(view.shows_quorum == (view.is_synced && view.quorum != Basis::None),
                node_name(node) + " shows the wrong quorum");
        require(view.is_synced == view.stored.waits_for.empty(),
                node_name(node) + " has not recorded whether it stays out");
        require(!view.is_synced || facts_[node].rejoins ||
                    std::ranges::count(sync.contenders, node) > 0,
                node_name(node) + " stayed out, and serves beside the running side");
        require(view.is_synced || !facts_[node].rejoins, "a rejoin does not help");
    }
}

/// A side may yield to a state that continues its own with real quorum, unless only it holds HA locks.
void Referee::check_running_side(const Sync& sync) const {
    Strength strongest;
    for (const std::size_t node : sync.contenders) {
        strongest = std::max(strongest, strength_of(sync, node));
    }
    if (strongest == Strength()) return;
    const NodeView& served = sync.served();
    const bool has_locks = std::ranges::any_of(sync.contenders, [&](std::size_t node) {
        return sync.before[node].tree == served.tree && strength_of(sync, node).first;
    });
    const auto prevails = [&](std::size_t node) {
        const NodeView& view = sync.before[node];
        if (strength_of(sync, node) != strongest) return false;
        return view.tree == served.tree ||
               (has_locks == strongest.first && continues(served, view));
    };
    require(std::ranges::any_of(sync.contenders, prevails),
            strongest.first ? "the running side loses its locks"
                            : "a serving side loses to a weaker one");
}

/// Under pmxcfs, the nodes that stay out would have the winner's state by now. Only they know of it, so
/// another node that is quicker to meet the winner can still displace it.
void Referee::check_earlier_choice(const Sync& sync) const {
    const Ring others = nodes_where(sync.contenders, [&](std::size_t node) {
        return sync.before[node].stored.waits_for.empty();
    });
    if (others.size() != 1 || !sync.before[others.front()].stored.rank) return;
    const NodeView& winner = sync.before[others.front()];
    const auto has_to_wait = [&](std::size_t node) {
        const NodeView& view = sync.before[node];
        return node == others.front() ||
               (waits_for(view, others.front()) &&
                std::ranges::any_of(facts_[node].vouched, [&](const std::string& name) {
                    return !winner.changes.contains(name);
                }));
    };
    require(!std::ranges::all_of(sync.contenders, has_to_wait) || sync.served().tree == winner.tree,
            "a node that stayed out displaces the state that it waited for");
}

/// pmxcfs would choose that state. If it has all changes, only a serving side is a reason not to.
void Referee::check_highest_version(const Sync& sync) const {
    const std::size_t highest = std::ranges::max(
        sync.contenders, {}, [&](std::size_t node) { return sync.before[node].tree->version; });
    const NodeView& best = sync.before[highest];
    const auto yields = [&](std::size_t node) {
        const NodeView& view = sync.before[node];
        const Strength strength = strength_of(sync, node);
        return view.tree == best.tree ||
               (view.tree->version < best.tree->version && !sync.is_awaited(node) &&
                std::ranges::includes(best.history, view.history) &&
                (strength <= strength_of(sync, highest) ||
                 (!strength.first && continues(best, view))));
    };
    require(!has_all_lineages_ || !best.stored.rank ||
                !std::ranges::all_of(sync.contenders, yields) || sync.served().tree == best.tree,
            "the state with all changes and the highest version loses");
}

void Referee::check_intact_store(const Sync& sync) const {
    const auto is_ranked = [&](std::size_t node) { return sync.before[node].stored.rank; };
    const auto wins_emptied = [&](std::size_t node) {
        return sync.before[node].is_emptied && sync.before[node].tree == sync.served().tree;
    };
    const auto wins_intact = [&](std::size_t node) {
        return !sync.before[node].is_emptied && sync.before[node].tree == sync.served().tree;
    };
    require(
        std::ranges::none_of(sync.contenders, wins_emptied) ||
            std::ranges::any_of(sync.contenders, wins_intact) ||
            std::ranges::none_of(sync.contenders,
                                 [&](std::size_t node) { return is_ranked(node).has_value(); }) ||
            !sync.has_one_founding(sync.before),
        "an emptied store wins over an intact one");
}

void Referee::check_epoch(const Sync& sync) const {
    const NodeView& served = sync.served();
    // Until all have reloaded corosync, the voters of any member may be in effect.
    const auto suffices = [&](const Ring& counted) {
        return [&sync, counted](std::size_t node) {
            const VoteConfig& config = sync.after[node].config;
            return config.votes_of(sync.group) == config.all_votes() || config.is_majority(counted);
        };
    };
    if (!served.is_established()) {
        const bool is_due =
            std::ranges::all_of(sync.group, suffices(is_undisturbed_ ? sync.group : Ring()));
        return require(served.quorum == Basis::None || !is_due,
                       "the group has quorum and a majority, but establishes no epoch");
    }
    require(facts_[sync.group.front()].has_had_quorum, "an epoch is established without quorum");
    const Ring promised = nodes_where(
        sync.group, [&](std::size_t node) { return sync.before[node].stored.promise.number != 0; });
    require(std::ranges::any_of(sync.group, suffices(promised)),
            "an epoch is established by stores that have forgotten their promises");
    const Founding founding{served.stored.lineage.authority, served.stored.rank->founding};
    for (const auto& [name, own_founding] : acknowledged_) {
        require(own_founding != founding || served.changes.contains(name),
                "an established epoch lacks the acknowledged change " + name);
    }
}

}  // namespace cfsgate::simulation
