# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/internals/epochs.md. They read only the claims and corosync's quorum."""
from collections import namedtuple

NONE, FORCED, REAL = range(3)  # quorum

# A configuration change, and the quorum that allowed it. A lineage is a tuple of them.
Change = namedtuple("Change", "number basis")
FIRST_CHANGE = Change(1, REAL)  # it created the cluster
NO_CHANGE = Change(0, NONE)

# `voters` has the votes of each node. A founding is a tuple that stands for its ID.
Rank = namedtuple("Rank", "founding number sealed protected voters")
Promise = namedtuple("Promise", "founding number", defaults=((), 0))
Serving = namedtuple("Serving", "locks quorum")  # ordered by strength
IDLE = Serving(False, NONE)
# `waits` has the winning nodes, if the member stays out.
Claim = namedtuple("Claim", "lineage voters rank authority version promise serving waits")

# `group` adopts the winner's state, `rank` and `serving`. The other members stay out.
# `uncontained` are the members whose state is a fork unless its configuration equals the winner's.
# `next_rank` is promised at once, and sealed with quorum.
Decision = namedtuple("Decision", "winner group uncontained rank next_rank serving")


def tip(claim):
    return claim.lineage[-1] if claim.lineage else NO_CHANGE


def contains(claim, change):
    return change == NO_CHANGE or change in claim.lineage


def is_majority(voters, nodes):
    return 2 * sum(voters[i] for i in nodes) > sum(voters)


def is_emptied(claim):
    return not claim.rank and all(change.number > 1 for change in claim.lineage)


def further_changes(ahead, behind):
    """The changes of the lineage `ahead` after the last one of `behind`, if it has that one."""
    if not behind or behind[-1] not in ahead:
        return ()
    return ahead[ahead.index(behind[-1]) + 1:]


def position(rank):
    return rank.number, rank.sealed


class Rules:
    """All clauses but the one named `removed`. stories.CLAUSES lists the names."""

    def __init__(self, removed=None):
        self.removed = removed

    def has(self, clause):
        return clause != self.removed

    def decide(self, claims):
        """One decision for each state that can win. `claims` maps the members to their claims."""
        states = {claims[i][:5]: i for i in reversed(self.strongest(claims))}
        return [self.follow(winner, claims) for winner in states.values()]

    def strongest(self, claims):
        keys = {i: self.strength(one, claims.values(), self.is_awaited(i, claims))
                for i, one in claims.items()}
        return [i for i in sorted(claims) if keys[i] == max(keys.values())]

    def follow(self, winner, claims):
        won = claims[winner]
        group = {i: one for i, one in sorted(claims.items()) if self.may_replace(won, one)}
        uncontained = [i for i, one in group.items() if not self.is_contained(one, won)]
        rank = self.inherited_rank(won, group.values())
        serving = self.counted_serving(won, claims.values())
        return Decision(winner, frozenset(group), uncontained, rank,
                        self.next_rank(won, rank, group),
                        serving if self.has("the winner keeps lent serving") else won.serving)

    def is_contained(self, loser, winner):
        if not self.has("missing evidence is a fork"):
            if not set(loser.lineage) & set(winner.lineage):
                return True
        return contains(winner, tip(loser))

    def may_replace(self, one, other):
        if one.authority != other.authority:
            return one.authority > other.authority
        if not other.rank or not self.has("protection"):
            return True
        if (one.rank and one.rank.founding == other.rank.founding
                and position(one.rank) >= position(other.rank)):
            return True
        return self.has("containment") and contains(one, other.rank.protected)

    def own_serving(self, one):
        if not self.has("serving") or is_emptied(one) and self.has("emptied stores do not serve"):
            return IDLE
        return Serving(one.serving.locks and self.has("locks before quorum"),
                       min(one.serving.quorum, REAL if self.has("real beats forced") else FORCED))

    def continues(self, one, other):
        """Whether `one` has all changes of `other`, and a further one with real quorum."""
        return any(change.basis == REAL or not self.has("continuing needs real quorum")
                   for change in further_changes(one.lineage, other.lineage))

    def counted_serving(self, one, claims):
        """A state counts as serving with the quorum of any group that it continues."""
        serving = self.own_serving(one)
        if not self.has("continuing"):
            return serving
        for other in claims:
            if self.continues(one, other):
                lent = self.own_serving(other)
                has_locks = lent.locks and not self.has("locks are not lent")
                serving = Serving(serving.locks or has_locks, max(serving.quorum, lent.quorum))
        return serving

    def is_awaited(self, i, claims):
        """Whether a member stays out for node i, and still has to. A rejoin has the version -1."""
        one = claims[i]
        return (self.has("the awaited state wins") and not one.waits and not is_emptied(one)
                and one.version >= 0 and any(i in other.waits and not self.may_replace(one, other)
                                             for other in claims.values()))

    def strength(self, one, claims, is_awaited):
        is_safe = (not self.has("safe before version")
                   or all(self.may_replace(one, other) for other in claims))
        serving = self.counted_serving(one, claims)
        version = one.version if self.has("version") else 0
        if not self.has("staying out"):
            return one.authority, is_safe, serving, version
        return one.authority, serving, is_awaited, is_safe, version

    def inherited_rank(self, winner, claims):
        if not self.has("inheritance"):
            return winner.rank
        ranks = [one.rank for one in claims if one.rank and one.authority == winner.authority]
        highest = [a for a in ranks if contains(winner, a.protected) and not any(
            a.founding == b.founding and position(a) < position(b) for b in ranks)]
        order = (NO_CHANGE, *winner.lineage)
        return max(highest, default=winner.rank, key=lambda a: (order.index(a.protected), a.number))

    def has_promised(self, claim, rank):
        if not self.has("promise needed to vote"):
            return True
        return rank and claim.promise.number and (
            claim.promise.founding == rank.founding or not self.has("promise per founding"))

    def next_rank(self, winner, rank, claims):
        counted = [i for i, one in claims.items() if self.has_promised(one, rank)]
        has_all = all(i in claims for i, votes in enumerate(winner.voters) if votes)
        if not has_all and not is_majority(winner.voters, counted):
            return None
        founding = rank.founding if rank else ()
        if not rank or not is_majority(rank.voters, counted) and self.has("foundings differ"):
            if rank and not self.has("new founding"):
                return None
            founding += (tip(winner).number, 0)
        number = max(one.promise.number for one in claims.values()) + 1
        return Rank(founding, number, 0, tip(winner), winner.voters)
