// SPDX-License-Identifier: Apache-2.0
#include "replication/core/winner.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

namespace cfsgate::replication {
namespace {

/// Each established epoch starts with all changes that earlier ones of its founding acknowledged.
/// Numbers of different foundings say nothing about each other.
bool is_at_least(const Rank& one, const Rank& other) {
    return one.founding == other.founding &&
           std::tie(one.number, one.sealed) >= std::tie(other.number, other.sealed);
}

/// Emptied stores that form a majority must not displace the only intact one.
bool is_emptied(const Claim& claim) { return claim.lineage.is_emptied && !claim.rank; }

/// HA locks count first, because a side that loses them is fenced. Then whether it is running.
std::pair<bool, bool> activity_against(const Claim& claim, NodeId rival) {
    if (is_emptied(claim)) return {};
    const Activity& activity = claim.activity;
    return {activity.holds_locks, activity.is_running || activity.witnesses.contains(rival)};
}

/// Whether an epoch with changes of `one` that `other` lacks satisfies the predicate.
template <class Predicate>
bool has_own_epoch(const Claim& one, const Claim& other, Predicate predicate) {
    const Version common = common_version(one.lineage, other.lineage);
    return std::ranges::any_of(one.lineage.epochs, [&](const Epoch& epoch) {
        return epoch.last_change > common && std::invoke(predicate, epoch);
    });
}

bool is_of_minority(const Epoch& epoch) {
    return !epoch.is_established && epoch.basis != Basis::Majority;
}

/// A later epoch went on without the last save of `one`. That save may have been undone since, by a
/// side whose lineage did not win.
bool is_superseded(const Claim& one, const Claim& other) {
    return one.rank && other.rank && one.rank->protected_change >= one.lineage.last_change() &&
           is_at_least(*other.rank, *one.rank) && !is_at_least(*one.rank, *other.rank);
}

/// Whether the state that pmxcfs would choose loses to `challenger`.
bool gives_way(const Contender& highest, const Contender& challenger, const Contenders& all) {
    const Claim& first = *highest.claim;
    const Claim& other = *challenger.claim;
    if (!may_replace(other, first)) return false;
    const auto own = activity_against(first, challenger.member.node);
    const auto theirs = activity_against(other, highest.member.node);
    const bool is_stale = !may_replace(first, other);
    if (is_stale && theirs.second) return true;
    if (theirs < own) return false;
    // A majority's own saves in a stale state are its last ones, which it never confirmed.
    const bool is_unconfirmed = first.rank && !has_own_epoch(first, other, is_of_minority);
    if (has_own_saves(first.lineage, other.lineage))
        return is_stale && (is_emptied(first) || is_unconfirmed);
    // A member with the same configuration may have undone the challenger's saves.
    const auto has_undone = [&](const Contender& one) {
        const Lineage& lineage = one.claim->lineage;
        return lineage.authority == first.lineage.authority &&
               has_own_saves(lineage, other.lineage) && !has_own_saves(lineage, first.lineage) &&
               !has_own_saves(first.lineage, lineage);
    };
    if (std::ranges::any_of(all, has_undone)) return false;
    if (theirs > own) return true;
    // A node that has just booted would start a moved guest that the other side already runs.
    const bool is_alone_in_use = first.activity.has_served && !other.activity.has_served;
    if (is_alone_in_use && !is_stale && has_own_epoch(other, first, &Epoch::has_moved_guest))
        return false;
    return has_own_saves(other.lineage, first.lineage) ? !is_superseded(other, first)
                                                       : other.rank && !first.rank;
}

std::uint64_t version_on_pmxcfs(const Contender& one) {
    return one.head.version.value() + one.claim->lineage.version_offset;
}

Contender strongest(const Contenders& contenders) {
    const Contender first = std::ranges::max(contenders, {}, [](const Contender& one) {
        const Lineage& lineage = one.claim->lineage;
        return std::tuple(lineage.authority, version_on_pmxcfs(one), lineage.version_offset,
                          one.head.mtime, lineage.epochs.size());
    });
    Contenders better = contenders;
    std::erase_if(better, [&](const Contender& one) { return !gives_way(first, one, contenders); });
    return better.empty() ? first : strongest(better);
}

/// A winner with a lower rank takes over the protection of the states whose saves it has. Otherwise a
/// third state could replace it, and with it their acknowledged changes.
std::optional<Rank> inherited_rank(const Claim& winner, Contenders ranked) {
    std::erase_if(ranked, [&](const Contender& one) {
        return !one.claim->rank || one.claim->lineage.authority != winner.lineage.authority;
    });
    std::optional<Rank> best;
    for (const Contender& one : ranked) {
        Rank rank = one.claim->rank.value();
        const bool is_outranked = std::ranges::any_of(ranked, [&](const Contender& other) {
            const Rank& theirs = other.claim->rank.value();
            return theirs.founding == rank.founding && !is_at_least(rank, theirs);
        });
        if (is_outranked) continue;
        if (!contains(winner.lineage, one.claim->lineage, rank.protected_change)) {
            if (has_own_saves(one.claim->lineage, winner.lineage)) continue;
            rank.protected_change = winner.lineage.last_change();
        }
        if (!best || std::tie(rank.protected_change, rank.number) >
                         std::tie(best->protected_change, best->number)) {
            best = rank;
        }
    }
    return best ? best : winner.rank;
}

}  // namespace

bool may_replace(const Standing& one, const Standing& other) {
    if (one.lineage.authority != other.lineage.authority)
        return one.lineage.authority > other.lineage.authority;
    if (!other.rank || (one.rank && is_at_least(*one.rank, *other.rank))) return true;
    // Nodes that only reboot raise their rank. That must not displace a repair or a survivor.
    return contains(one.lineage, other.lineage, other.rank->protected_change) ||
           !has_own_saves(other.lineage, one.lineage);
}

Verdict choose_winner(const Contenders& contenders) {
    const Contender winner = strongest(contenders);
    const Claim& claim = *winner.claim;
    Verdict verdict{winner.member, claim.lineage, inherited_rank(claim, contenders), {}};
    Activity& activity = verdict.activity;
    activity.holds_locks = claim.activity.holds_locks && !is_emptied(claim);
    std::uint64_t highest = 0;
    for (const Contender& one : contenders) {
        highest = std::max(highest, version_on_pmxcfs(one));
        if (is_emptied(*one.claim)) continue;
        const Activity& theirs = one.claim->activity;
        activity.is_running = activity.is_running || theirs.is_running;
        activity.witnesses.insert(theirs.witnesses.begin(), theirs.witnesses.end());
    }
    verdict.lineage.version_offset = highest - winner.head.version.value();
    return verdict;
}

std::optional<Rank> next_rank(const std::optional<Rank>& rank, const Voters& voters,
                              const std::map<NodeId, Promise>& promises, std::uint64_t founding) {
    // A store that was emptied or restored has forgotten what it flushed for an earlier majority.
    std::set<NodeId> present;
    std::set<NodeId> counted;
    std::uint64_t number = 1;
    for (const auto& [node, promise] : promises) {
        present.insert(node);
        if (rank && promise.number != 0 && promise.founding == rank->founding) counted.insert(node);
        number = std::max(number, promise.number + 1);
    }
    // With all voters present, no other store can have more. That is how a cluster starts.
    const bool has_all_voters = std::ranges::all_of(voters, [&](const auto& voter) {
        return voter.second == 0 || present.contains(voter.first);
    });
    if (!is_majority_of(voters, has_all_voters ? present : counted)) return {};
    // Without a majority of the previous voters, those can go on and use the same numbers. This is
    // so after a node has removed the others, or raised its own votes, under forced quorum.
    const bool continues = rank && is_majority_of(rank->voters, counted);
    return Rank{
        .founding = continues ? rank->founding : founding, .number = number, .voters = voters};
}

/// two_node, a tie breaker and a QDevice give real quorum to half of the nodes or fewer, so the size
/// of the ring says nothing. Only a change of the votes at run time does.
Basis basis_of_quorum(const VoteCount& votes) {
    if (2 * votes.configured_total > votes.configured_expected) return Basis::Quorum;
    const bool is_lowered =
        votes.expected < votes.configured_expected && !votes.has_last_man_standing;
    return is_lowered || votes.total > votes.configured_total ? Basis::Forced : Basis::Quorum;
}

}  // namespace cfsgate::replication
