# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/internals/epochs.md. They read only the claims and corosync's quorum."""
from collections import namedtuple

NONE, FORCED, REAL = range(3)  # quorum
NOBODY = frozenset()

# A configuration change. A lineage is a tuple of them. `by_majority` says that corosync listed a
# majority of the voters. A revert has the number of the save that it `undoes`. If it
# `is_mislabelled`, its epoch claims a majority that had already left.
Change = namedtuple("Change", "number by_majority undoes is_mislabelled", defaults=(0, False))
FIRST_CHANGE = Change(1, True)  # it created the cluster
NO_CHANGE = Change(0, False)

# `voters` has the votes of each node. A founding is a tuple that stands for its ID.
Rank = namedtuple("Rank", "founding number sealed protected voters")
Promise = namedtuple("Promise", "founding number", defaults=((), 0))
# `witnesses` have been members since the group gained real quorum. A running group needs none.
Activity = namedtuple("Activity", "locks running witnesses")
IDLE = Activity(False, False, NOBODY)
# `data` has the changes that the store really has. The rules use it only in place of the digests.
Claim = namedtuple("Claim", "lineage data voters rank authority version promise activity")

# pmxcfs would choose `first`. All members adopt the winner's state, `rank`, `version` and
# `activity`. `uncontained` are those that report a fork unless their configuration equals the
# winner's. `next_rank` is promised at once, and sealed with quorum.
Decision = namedtuple("Decision", "first winner uncontained rank next_rank version activity")


def tip(claim):
    return claim.lineage[-1] if claim.lineage else NO_CHANGE


def contains(claim, change):
    return change == NO_CHANGE or change in claim.lineage


def beyond(one, other):
    return [change for change in one if change not in other]


def configuration(data):
    """The saves that are in effect."""
    undone = [change.undoes for change in data]
    return [change for change in data if not change.undoes and change.number not in undone]


def is_majority(voters, nodes):
    return 2 * sum(voters[i] for i in nodes) > sum(voters)


def is_emptied(claim):
    return not claim.rank and all(change.number > 1 for change in claim.lineage)


def is_at_least(one, other):
    return (one and one.founding == other.founding
            and (one.number, one.sealed) >= (other.number, other.sealed))


def level(activity, rival):
    """How active a side is against the node `rival`. Levels are ordered."""
    return activity.locks, activity.running or rival in activity.witnesses


def joined(locks, activities):
    running = any(one.running for one in activities)
    witnesses = NOBODY if running else NOBODY.union(*(one.witnesses for one in activities))
    return Activity(locks, running, witnesses)


def newest(claims):
    """What pmxcfs can choose. A search leaves versions out, so that can be each member."""
    top = max((one.authority, one.version) for one in claims.values())
    return [i for i, one in sorted(claims.items()) if (one.authority, one.version) == top]


class Rules:
    """All clauses but the one named `removed`. stories.CLAUSES lists the names."""

    def __init__(self, removed=None):
        self.removed = removed

    def has(self, clause):
        return clause != self.removed

    def decide(self, claims):
        """One decision for each way to break ties. `claims` maps the members to their claims."""
        firsts = newest(claims) if self.has("version") else sorted(claims)
        return [self.follow(first, winner, claims)
                for first in firsts for winner in self.choose(claims, first)]

    def choose(self, claims, first):
        """The states that can win if `first` has the highest version."""
        better = {i: one for i, one in claims.items() if self.gives_way(claims, first, i)}
        if not better:
            return [first]
        return sorted({winner for i in newest(better) for winner in self.choose(better, i)})

    def gives_way(self, claims, i, j):
        """Whether node i, which has the highest version, loses to node j."""
        first, other = claims[i], claims[j]
        if not self.may_replace(other, first):
            return False
        own_level, other_level = self.level(first, j), self.level(other, i)
        is_stale = not self.may_replace(first, other)
        if is_stale and other_level[1] and self.has("a running majority wins"):
            return True
        if other_level < own_level and self.has("at least as active"):
            return False
        if self.has_own_saves(first, other):
            return is_stale and (is_emptied(first) or self.is_unconfirmed(first, other))
        if self.has("equal states count") and any(
                self.has_own_saves(one, other) and self.is_equal(one, first)
                for one in claims.values()):
            return False
        if other_level > own_level:
            return True
        if self.has_own_saves(other, first):
            return self.has("only behind") and not self.is_superseded(other, first)
        return bool(other.rank and not first.rank)

    def level(self, one, rival):
        locks, running = level(self.activity(one), rival)
        return locks and self.has("locks count"), running

    def activity(self, one):
        return IDLE if is_emptied(one) and self.has("emptied stores are idle") else one.activity

    def has_own_saves(self, one, other):
        own = beyond(one.lineage, other.lineage)
        if not own or not self.has("digests"):
            return bool(own)
        present = configuration(one.data)
        has_ancestor = len(own) < len(one.lineage)
        return present != configuration(other.data) and not (
            has_ancestor and present == configuration(one.data[:-len(own)]))

    def is_equal(self, one, other):
        return (one.authority == other.authority and not self.has_own_saves(one, other)
                and not self.has_own_saves(other, one))

    def is_unconfirmed(self, one, other):
        """For a stale state: no minority has made any of its own saves."""
        return one.rank and self.has("unconfirmed saves lose") and all(
            change.by_majority or change.is_mislabelled or not self.has("a minority's saves count")
            for change in beyond(one.lineage, other.lineage))

    def is_superseded(self, one, other):
        """A later epoch went on without its last save, which may have been undone since."""
        return (self.has("superseded saves") and one.rank and other.rank
                and one.rank.protected == tip(one)
                and is_at_least(other.rank, one.rank) and not is_at_least(one.rank, other.rank))

    def may_replace(self, one, other):
        if one.authority != other.authority:
            return one.authority > other.authority
        if not other.rank or not self.has("protection") or is_at_least(one.rank, other.rank):
            return True
        return self.has("containment") and (
            contains(one, other.rank.protected) or not self.has_own_saves(other, one))

    def follow(self, first, winner, claims):
        won = claims[winner]
        uncontained = [i for i, one in sorted(claims.items()) if self.is_fork(one, won)]
        rank = self.inherited_rank(won, claims.values())
        highest = max(one.version for one in claims.values())
        return Decision(first, winner, uncontained, rank, self.next_rank(won, rank, claims),
                        highest if self.has("the highest version is kept") else won.version,
                        joined(self.activity(won).locks, list(map(self.activity, claims.values()))))

    def is_fork(self, loser, winner):
        if not self.has("missing evidence is a fork"):
            if not set(loser.lineage) & set(winner.lineage):
                return False
        return self.has_own_saves(loser, winner)

    def inherited_rank(self, winner, claims):
        if not self.has("inheritance"):
            return winner.rank
        ranked = [one for one in claims if one.rank and one.authority == winner.authority]
        highest = []
        for one in ranked:
            if any(other.rank.founding == one.rank.founding
                   and not is_at_least(one.rank, other.rank) for other in ranked):
                continue
            if contains(winner, one.rank.protected):
                highest.append(one.rank)
            elif not self.has_own_saves(one, winner):
                highest.append(one.rank._replace(protected=tip(winner)))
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
