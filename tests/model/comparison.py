# SPDX-License-Identifier: Apache-2.0
"""Compares the outcome of a sync with pmxcfs, which serves the state with the highest version.

Any loss must be one that is listed here. Every other outcome raises a Violation.
"""
from .checks import check, has_lineage, lost
from .rules import IDLE, beyond, contains, is_at_least, is_emptied, level, tip


class Comparison:
    """`first` has the highest version. `members` maps the numbers to the nodes before the sync."""

    def __init__(self, world, members, first, winner):
        undone = {revert.undoes for node in members.values() for revert in node.reverts}
        self.confirmed = {change for change, _ in world.acked if change.number not in undone}
        self.members, self.first, self.winner = members, first, winner

    def verdicts(self):
        """The names of the accepted losses."""
        if len({node.authority for node in self.members.values()}) > 1:
            return []
        self.check_only_behind()
        found = [self.judge_confirmed_saves(), self.judge_first(), self.judge_forgotten_reverts()]
        return [verdict for verdict in found if verdict]

    def lost(self, i, j):
        node = self.members[i]
        return [change for change in lost(node, self.members[j]) if change in node.data]

    def loses_confirmed(self, i, j):
        return any(change in self.members[i].acked and change in self.confirmed
                   for change in self.lost(i, j))

    def level(self, i, rival):
        node = self.members[i]
        return level(IDLE if is_emptied(node) else node.busy, rival)

    def has_minority_saves(self, i, j):
        return not all(change.by_majority
                       for change in beyond(self.members[i].data, self.members[j].data))

    def check_only_behind(self):
        """The highest version must not cost a side that has all saves its edits or its locks."""
        if self.winner != self.first or not all(map(has_lineage, self.members.values())):
            return
        for i, node in self.members.items():
            own, first = self.level(i, self.first), self.level(self.first, i)
            if own < first or any(beyond(one.data, node.data) for one in self.members.values()):
                continue
            # A majority can have lost the same saves in an earlier sync, and reported them.
            was_overruled = node.rank and node.rank.protected == tip(node) and not is_at_least(
                node.rank, self.members[self.first].rank or node.rank)
            check(was_overruled or not self.lost(i, self.first)
                  or not self.has_minority_saves(i, self.first),
                  "a side that is only behind displaces saves")
            check(own[0] == first[0], "a side that is only behind displaces HA locks")

    def judge_confirmed_saves(self):
        winner = self.members[self.winner]
        check(not self.loses_confirmed(self.first, self.winner),
              "a confirmed save becomes a fork, and pmxcfs keeps it")
        losers = [i for i in self.members if self.loses_confirmed(i, self.winner)]
        if not losers:
            return None
        if len({node.rank.founding for node in self.members.values() if node.rank}) > 1:
            return "as pmxcfs: a confirmed save loses to a side that has changed the votes"
        check(winner.busy != IDLE or not winner.rank
              or not all(change.by_majority for change in winner.lineage),
              "a confirmed save loses although no minority has run alone")
        # A group that has adopted a restored store is no majority until it has a rank again.
        check(not any(self.members[i].rank and self.level(i, self.winner)[1] for i in losers),
              "a stale state displaces a running majority")
        return "as pmxcfs: a confirmed save loses while its side does not run"

    def judge_first(self):
        """What happens to the state that pmxcfs would have kept."""
        first, winner = self.members[self.first], self.members[self.winner]
        saves = self.lost(self.first, self.winner)
        if is_emptied(first):
            return "trade: an emptied store loses its saves" if saves else None
        had_locks, was_running = self.level(self.first, self.winner)
        has_locks, is_running = self.level(self.winner, self.first)
        is_stale = winner.rank and not contains(first, winner.rank.protected)
        if had_locks and not has_locks:
            check(is_running and is_stale, "the side with HA locks loses to one without")
            return "trade: a stale side's HA locks lose to a running side"
        if not saves:
            has_edits = (self.lost(self.winner, self.first)
                         and self.has_minority_saves(self.winner, self.first))
            check(not was_running or is_running or has_locks or not has_edits,
                  "a minority's edits replace a running side")
            return None
        is_unconfirmed = not self.has_minority_saves(self.first, self.winner)
        if self.loses_confirmed(self.winner, self.first):
            check(is_unconfirmed or is_running, "a minority's saves lose to a side that is idle")
            return ("trade: unconfirmed saves lose to confirmed ones" if is_unconfirmed
                    else "trade: a minority's saves lose to a running side's confirmed ones")
        if not has_lineage(first) or not has_lineage(winner):
            return "trade: saves lose because a lineage was lost"
        check(is_stale and (is_running or is_unconfirmed),
              "saves become a fork, and pmxcfs loses no confirmed one")
        return "trade: saves lose to one that may have been confirmed"

    def judge_forgotten_reverts(self):
        """A save and its revert leave no trace in a state that won without them."""
        def loses_one(i):
            node = self.members[i]
            return beyond(lost(node, self.members[self.winner]), node.data)
        if not any(map(loses_one, self.members)):
            return None
        if not loses_one(self.first):
            return "as pmxcfs: an undone save returns"
        check(self.has_minority_saves(self.winner, self.first)
              or self.level(self.winner, self.first) > self.level(self.first, self.winner)
              or not any(change in self.confirmed for change in loses_one(self.first)),
              "a confirmed revert is lost, and pmxcfs keeps it")
        return "limit: an undone save returns with a side that has run alone"
