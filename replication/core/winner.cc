// SPDX-License-Identifier: Apache-2.0
#include "replication/core/winner.h"

#include <algorithm>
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

bool is_only_behind(const Lineage& one, const Lineage& other) {
    const Version common = common_version(one, other);
    return common != Version() && common >= one.last_change() &&
           std::ranges::any_of(other.epochs, [&](const Epoch& epoch) {
               return epoch.basis == Basis::Quorum && epoch.last_change > common;
           });
}

/// Emptied stores that form a majority must not keep out the only intact one.
bool is_emptied(const Claim& claim) { return claim.lineage.is_emptied && !claim.rank; }

Serving serving_of(const Claim& claim) { return is_emptied(claim) ? Serving() : claim.serving; }

/// A serving group that is only behind this state has no advantage over it, apart from its locks.
/// Otherwise a stale node that idles with a QDevice's vote would displace all that its peer has saved
/// before a reboot.
Serving counted_serving(const Claim& claim, const Contenders& contenders) {
    Serving serving = serving_of(claim);
    for (const Contender& other : contenders) {
        const Basis theirs = serving_of(*other.claim).basis;
        if (theirs > serving.basis && is_only_behind(other.claim->lineage, claim.lineage))
            serving.basis = theirs;
    }
    return serving;
}

/// Whether a member stays out for this state, and still has to. A state that was given up has version 0.
bool is_awaited(const Contender& one, const Contenders& contenders) {
    const Claim& claim = *one.claim;
    return claim.waits_for.empty() && !is_emptied(claim) && one.head.version != Version() &&
           std::ranges::any_of(contenders, [&](const Contender& other) {
               return other.claim->waits_for.contains(one.member.node) &&
                      !may_replace(claim, *other.claim);
           });
}

/// The first difference decides:
/// - Authority is the administrator's choice.
/// - A side that loses its HA locks is fenced. Nodes that return get quorum two minutes before they
///   get locks, so locks count for more than the kind of quorum.
/// - A side that serves has guests running on its configuration. Real quorum beats forced quorum.
/// - A side that has won before stops serving when the nodes that stay out reboot, because it needs
///   their votes. Its guests keep running, so it must win again.
/// - A state that may replace all others lets every member join.
/// - Otherwise the version decides, as in pmxcfs, which lets a repair on a single node win.
auto strength_of(const Contender& one, const Contenders& contenders) {
    const Claim& claim = *one.claim;
    const Serving serving = counted_serving(claim, contenders);
    const bool is_safe = std::ranges::all_of(
        contenders, [&](const Contender& other) { return may_replace(claim, *other.claim); });
    return std::tuple(claim.lineage.authority, serving.holds_locks, serving.basis,
                      is_awaited(one, contenders), is_safe, one.head.version, one.head.mtime,
                      claim.lineage.epochs.size());
}

/// A winner with a lower rank takes over the protection of the states that it replaces. Otherwise a
/// third state could replace it, and with it their acknowledged changes.
std::optional<Rank> inherited_rank(const Claim& winner, const Contenders& group) {
    std::vector<const Claim*> ranked;
    for (const Contender& one : group) {
        if (one.claim->rank && one.claim->lineage.authority == winner.lineage.authority)
            ranked.push_back(one.claim);
    }
    std::optional<Rank> best;
    for (const Claim* const one : ranked) {
        const Rank& rank = *one->rank;
        const bool is_outranked = std::ranges::any_of(ranked, [&](const Claim* other) {
            return other->rank->founding == rank.founding && !is_at_least(rank, *other->rank);
        });
        if (is_outranked || !contains(winner.lineage, one->lineage, rank.protected_change))
            continue;
        if (!best || std::tie(rank.protected_change, rank.number) >
                         std::tie(best->protected_change, best->number)) {
            best = rank;
        }
    }
    return best ? best : winner.rank;
}

}  // namespace

bool is_fork(const Lineage& loser, const Lineage& winner) {
    return !contains(winner, loser, loser.last_change());
}

bool may_replace(const Standing& one, const Standing& other) {
    if (one.lineage.authority != other.lineage.authority)
        return one.lineage.authority > other.lineage.authority;
    if (!other.rank || (one.rank && is_at_least(*one.rank, *other.rank))) return true;
    // Nodes that only reboot raise their rank. That must not displace a repair or a survivor.
    return contains(one.lineage, other.lineage, other.rank->protected_change);
}

Verdict choose_winner(const Contenders& contenders) {
    std::vector<decltype(strength_of(contenders.front(), contenders))> strengths;
    strengths.reserve(contenders.size());
    for (const Contender& one : contenders) strengths.push_back(strength_of(one, contenders));
    const Contender& winner =
        *(contenders.begin() + (std::ranges::max_element(strengths) - strengths.begin()));
    Verdict verdict{winner.member};
    // If the group forgot what it was lent, the next node to join could displace it.
    verdict.serving = counted_serving(*winner.claim, contenders);
    // A serving side can lack an acknowledged change. Replacing it would stop the guests, and
    // replacing the others would lose the change, so the administrator has to choose.
    Contenders group;
    for (const Contender& one : contenders) {
        if (may_replace(*winner.claim, *one.claim)) {
            group.push_back(one);
        } else {
            verdict.staying_out.insert(one.member);
        }
    }
    verdict.rank = inherited_rank(*winner.claim, group);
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
