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

bool has_own_votes(const Ring& ring, const Ring& group, const NodeViews& views) {
    return views[group.front()].is_established() || group == ring;
}

}  // namespace

Ring group_in(const Ring& ring, const NodeViews& views) {
    return nodes_where(ring, [&](std::size_t node) { return views[node].is_synced; });
}

// --- The record ---

void Referee::note_lock(const Ring& ring, const NodeViews& views) {
    const Ring group = group_in(ring, views);
    if (!has_own_votes(ring, group, views)) return;
    for (const std::size_t node : group) {
        facts_[node].activity.holds_locks = true;
        facts_[node].activity.is_running = views[node].quorum >= Basis::Quorum;
    }
}

void Referee::note_change(const Ring& group, const NodeViews& views, const std::string& name) {
    for (const std::size_t node : group) {
        if (views[node].quorum == Basis::Majority || views[node].is_established())
            majority_changes_.insert(name);
        if (views[node].is_established()) protected_changes_.insert(name);
    }
}

void Referee::note_acknowledgement(const std::string& name, const Ring& group,
                                   const NodeView& writer) {
    if (!writer.is_established()) return;
    acknowledged_[name] = {writer.stored.lineage.authority, writer.stored.rank->founding};
    for (const std::size_t node : group) facts_[node].vouched.insert(name);
}

void Referee::note_idle_time(std::size_t node) {
    facts_[node].activity.holds_locks = false;
    facts_[node].has_idled = true;
}

void Referee::note_stop(std::size_t node, bool keeps_activity) {
    Facts& facts = facts_[node];
    if (!keeps_activity || facts.group.size() > 1) facts.activity = {};
    facts.activity.witnesses.clear();
    facts.has_idled = false;
    facts.group.clear();
}

void Referee::note_store_fault(std::size_t node, bool loses_lineage) {
    facts_[node].vouched.clear();
    has_all_lineages_ = has_all_lineages_ && !loses_lineage;
    is_undisturbed_ = false;
}

void Referee::pass_on(const Sync& sync) {
    Activity shared;
    for (const std::size_t node : sync.group) {
        const Activity& own = facts_[node].activity;
        if (sync.before[node].is_emptied && facts_[node].group != sync.group) continue;
        if (sync.before[node].tree == sync.served().tree)
            shared.holds_locks = shared.holds_locks || own.holds_locks;
        shared.is_running = shared.is_running || own.is_running;
        shared.witnesses.insert(own.witnesses.begin(), own.witnesses.end());
    }
    if (sync.served().quorum >= Basis::Quorum && has_own_votes(sync.ring, sync.group, sync.after)) {
        shared.witnesses.insert(sync.group.begin(), sync.group.end());
        for (const std::size_t node : sync.group)
            shared.is_running = shared.is_running || facts_[node].has_idled;
    }
    for (const std::size_t node : sync.group) {
        Facts& facts = facts_[node];
        const NodeView& view = sync.after[node];
        std::erase_if(facts.vouched, [&](const auto& one) { return !view.changes.contains(one); });
        facts.group = sync.group;
        facts.activity = shared;
        const std::uint64_t epoch = view.stored.lineage.epochs.back().id;
        if (std::exchange(facts.epoch, epoch) != epoch) facts.has_had_quorum = false;
        facts.has_had_quorum = facts.has_had_quorum || view.quorum != Basis::None;
        if (view.is_established())
            protected_changes_.insert(view.changes.begin(), view.changes.end());
    }
    std::erase_if(acknowledged_, [this](const auto& change) {
        return displaced_.contains(change.first) ||
               std::ranges::none_of(facts_, [&](const Facts& facts) {
                   return facts.vouched.contains(change.first);
               });
    });
    displaced_.clear();
}

bool Referee::Sync::has_one_founding() const {
    std::set<std::uint64_t> foundings;
    for (const std::size_t node : group) {
        if (const auto& rank = before[node].stored.rank) foundings.insert(rank->founding);
    }
    return foundings.size() <= 1;
}

// --- The comparison with pmxcfs ---

/// pmxcfs would serve the state of `first`. Each method returns what is worse than that, unless it
/// is a trade of docs/internals/epochs.md.
class Referee::Comparison {
public:
    const Referee& referee;
    const Sync& sync;
    std::size_t first;
    std::size_t winner;

    const char* violation() const {
        if (const char* const found = judge_confirmed_saves()) return found;
        return sync.before[first].tree == sync.served().tree ? judge_only_behind() : judge_first();
    }

private:
    template <class Predicate>
    bool loses(std::size_t node, std::size_t to, Predicate counts) const {
        return std::ranges::any_of(sync.before[node].changes, [&](const std::string& name) {
            return !sync.before[to].changes.contains(name) && counts(name);
        });
    }
    bool loses_any(std::size_t node, std::size_t to) const {
        return loses(node, to, [](const std::string& /*name*/) { return true; });
    }
    bool loses_confirmed(std::size_t node, std::size_t to) const {
        return loses(node, to, [&](const std::string& name) {
            return referee.acknowledged_.contains(name) &&
                   referee.facts_[node].vouched.contains(name);
        });
    }
    bool loses_minority_saves(std::size_t node, std::size_t to) const {
        return loses(node, to, [&](const std::string& name) {
            return !referee.majority_changes_.contains(name);
        });
    }
    Level level(std::size_t node, std::size_t rival) const {
        const Activity& activity = referee.facts_[node].activity;
        if (sync.before[node].is_emptied) return {};
        return {activity.holds_locks, activity.is_running || activity.witnesses.contains(rival)};
    }
    /// Whether `first` lacks a change of the winner that may have been confirmed.
    bool is_stale() const {
        const replication::Standing& won = sync.before[winner].stored;
        return won.rank && (!contains(sync.before[first].stored.lineage, won.lineage,
                                      won.rank->protected_change) ||
                            loses(winner, first, [&](const std::string& name) {
                                return referee.protected_changes_.contains(name);
                            }));
    }

    const char* judge_confirmed_saves() const {
        if (loses_confirmed(first, winner))
            return "a confirmed save becomes a fork, and pmxcfs keeps it";
        const auto is_displaced = [&](std::size_t node) {
            return loses_confirmed(node, winner) && level(node, winner).second;
        };
        return sync.has_one_founding() && std::ranges::any_of(sync.group, is_displaced)
                   ? "a stale state displaces a running majority"
                   : nullptr;
    }

    const char* judge_first() const {
        if (sync.before[first].is_emptied) return nullptr;
        const auto [had_locks, was_running] = level(first, winner);
        const auto [has_locks, is_running] = level(winner, first);
        if (had_locks && !has_locks)
            return is_running && is_stale() ? nullptr
                                            : "the side with HA locks loses to one without";
        if (!loses_any(first, winner)) {
            return was_running && !is_running && !has_locks && loses_minority_saves(winner, first)
                       ? "a minority's edits replace a running side"
                       : nullptr;
        }
        return is_stale() && (is_running || !loses_minority_saves(first, winner))
                   ? nullptr
                   : "saves become a fork, and pmxcfs keeps them";
    }

    const char* judge_only_behind() const {
        for (const std::size_t node : sync.group) {
            const auto is_contained = [&](std::size_t other) {
                return sync.before[node].began_empty == sync.before[other].began_empty &&
                       std::ranges::includes(sync.before[node].history, sync.before[other].history);
            };
            if (!referee.has_all_lineages_ || sync.before[node].tree == sync.served().tree ||
                level(node, first) < level(first, node) ||
                !std::ranges::all_of(sync.group, is_contained)) {
                continue;
            }
            if (level(node, first).first != level(first, node).first)
                return "a side that is only behind displaces HA locks";
            const auto counts = [&](const std::string& name) {
                return !referee.majority_changes_.contains(name) &&
                       !referee.protected_changes_.contains(name);
            };
            if (loses(node, first, counts)) return "a side that is only behind displaces saves";
        }
        return nullptr;
    }
};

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
        require(!facts_[node].vouched.contains(name) || has_minority_run_ || !is_undisturbed_,
                "the acknowledged change " + name + " is displaced on " + node_name(node) +
                    ", although no minority has run alone");
        displaced_.insert(name);
    }
}

void Referee::check_ring(const Ring& ring, const NodeViews& before, const NodeViews& after) {
    const Sync sync{ring, before, after, group_in(ring, after)};
    std::set<std::uint64_t> authorities;
    for (const std::size_t node : ring) {
        const NodeView& view = after[node];
        if (!view.is_up) continue;
        require(view.is_synced, node_name(node) + " has not joined");
        require(view.shows_quorum == (view.quorum != Basis::None),
                node_name(node) + " shows the wrong quorum");
        authorities.insert(before[node].stored.lineage.authority);
        if (view.quorum >= Basis::Quorum) continue;
        Facts& facts = facts_[node];
        facts.activity = {facts.activity.holds_locks && view.quorum == Basis::Forced, false, {}};
        facts.has_idled = false;
    }
    if (sync.group.empty()) return;
    if (authorities.size() == 1) {
        check_against_pmxcfs(sync);
        check_intact_store(sync);
    }
    pass_on(sync);
    check_epoch(sync);
}

/// Several nodes can have the highest version, or the winning state. One pair must pass.
void Referee::check_against_pmxcfs(const Sync& sync) const {
    std::uint64_t highest = 0;
    for (const std::size_t node : sync.group)
        highest = std::max(highest, sync.before[node].version_on_pmxcfs());
    require(sync.served().version_on_pmxcfs() >= highest, "the group forgets the highest version");
    const char* violation = nullptr;
    for (const std::size_t first : sync.group) {
        for (const std::size_t winner : sync.group) {
            if (sync.before[first].version_on_pmxcfs() != highest ||
                sync.before[winner].tree != sync.served().tree) {
                continue;
            }
            violation = Comparison{*this, sync, first, winner}.violation();
            if (violation == nullptr) return;
        }
    }
    if (violation != nullptr) throw Broken(violation);
}

void Referee::check_intact_store(const Sync& sync) {
    const auto is_ranked = [&](std::size_t node) { return sync.before[node].stored.rank; };
    const auto wins_emptied = [&](std::size_t node) {
        return sync.before[node].is_emptied && sync.before[node].tree == sync.served().tree;
    };
    const auto wins_intact = [&](std::size_t node) {
        return !sync.before[node].is_emptied && sync.before[node].tree == sync.served().tree;
    };
    require(std::ranges::none_of(sync.group, wins_emptied) ||
                std::ranges::any_of(sync.group, wins_intact) ||
                std::ranges::none_of(
                    sync.group, [&](std::size_t node) { return is_ranked(node).has_value(); }) ||
                !sync.has_one_founding(),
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
