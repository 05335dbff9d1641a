# SPDX-License-Identifier: Apache-2.0
"""What the daemons do when corosync's membership or quorum changes. A whole sync is one step.

Each function returns a list of (world, forks), with one entry for each possible outcome.
"""
from collections import Counter
from functools import lru_cache

from . import checks
from .comparison import Comparison
from .rules import (FORCED, IDLE, NOBODY, NONE, REAL, Promise, Rank, configuration, is_emptied,
                    is_majority, joined, tip)
from .world import ENDING, ESTABLISHED, PROMISED, UNSEALED, WEAK, World, claim_of, put


def has_own_votes(node):
    """Otherwise its quorum rests on nodes whose daemons have yet to start."""
    return node.epoch in (ESTABLISHED, ENDING) or node.group == node.ring


def under_quorum(activity, node, counts):
    """The activity of a group, once it knows its quorum."""
    if node.quorum != REAL:
        return IDLE._replace(locks=activity.locks and node.quorum == FORCED)
    return joined(activity.locks, [activity, IDLE._replace(witnesses=node.group if counts else ())])


class Cluster:
    """`mode` says who has quorum:

    plain     a majority of the votes
    device    the ring that a QDevice or a tie breaker picks, whatever its size
    two_node  every ring

    With `is_torn`, a ring can also break when only one member has sealed a new epoch.
    `verdicts` counts the distinct syncs with each accepted loss.
    """

    def __init__(self, rules, mode, is_torn=False):
        self.rules, self.mode, self.is_torn = rules, mode, is_torn
        self.sync_alone = lru_cache(maxsize=None)(self.sync_ring)
        self.verdicts = Counter()

    def connect(self, world, rings, favoured=None):
        """corosync forms these rings. The device picks the ring of the node `favoured`."""
        results = [(world, [])]
        for ring in rings:
            nodes = [world.nodes[i] for i in ring]
            is_real = {"plain": any(is_majority(node.voters, ring) for node in nodes),
                       "device": favoured in ring or len(rings) == 1, "two_node": True}[self.mode]
            is_forced = nodes[0].ring == ring and nodes[0].quorum == FORCED
            quorum = REAL if is_real else FORCED if is_forced else NONE
            if any(node.ring != ring or node.epoch > ESTABLISHED for node in nodes):
                results = [(after, forks + more) for before, forks in results for after, more
                           in self.sync(put(before, ring, ring=ring, quorum=quorum), ring)]
            elif any(node.quorum != quorum for node in nodes):
                results = [(after, forks + more) for before, forks in results for after, more
                           in self.change_quorum(before, ring, quorum)]
        return results

    def drop(self, world, i):
        """corosync stops on a node without a daemon. The others' group and epoch continue."""
        node = world.nodes[i]
        rest = node.ring - {i}
        world = put(put(world, rest, ring=rest), {i}, ring=frozenset({i}))
        if is_majority(node.voters, node.ring) and not self.rules.has("a save lowers the label"):
            world = put(world, rest, outdated=True)
        favoured = min(rest) if node.quorum == REAL else None
        return self.connect(put(world, {i}, quorum=NONE), (rest, frozenset({i})), favoured)

    def change_quorum(self, world, ring, quorum):
        """The members stay the same, so no epoch begins."""
        world = put(world, ring, quorum=quorum)
        if not quorum:
            world = put(world, ring, activity=IDLE, busy=IDLE)
        group = frozenset(i for i in ring if world.nodes[i].group)
        if not quorum or not group:
            return [(world, [])]
        node, worlds = world.nodes[min(group)], [world]
        if node.epoch == PROMISED and self.rules.has("gaining quorum seals"):
            worlds = self.seal(world, group)
        else:
            checks.check_majority_is_regained(node, node.epoch == ESTABLISHED)
        return [(self.note_quorum(after, group), []) for after in worlds]

    def note_quorum(self, world, group):
        node = world.nodes[min(group)]
        counts = has_own_votes(node)
        activity = under_quorum(node.activity, node, counts and self.rules.has("witnesses"))
        return put(world, group, activity=activity, busy=under_quorum(node.busy, node, counts))

    def seal(self, world, group):
        """The worlds after the group has sealed the epoch that it promised."""
        node = world.nodes[min(group)]
        rank = Rank(*node.promise, 0, tip(node), node.voters)
        checks.check_seal(world, node.authority, node, rank)
        worlds = [put(world, group, rank=rank, epoch=ESTABLISHED)]
        if self.is_torn and len(group) > 1:
            unsealed = put(world, group, epoch=UNSEALED)
            worlds += [put(unsealed, {i}, rank=rank, epoch=ENDING) for i in group]
        return worlds

    def sync(self, world, ring):
        """The outcomes are cached without the other rings, which only forget what it overrules."""
        inside = tuple(node if i in ring else None for i, node in enumerate(world.nodes))
        results = []
        for after, forks in self.sync_alone(World(inside, world.acked, 0, 0), ring):
            gone = {change for change, _ in world.acked - after.acked}
            nodes = tuple(new or (old._replace(acked=old.acked - gone) if gone else old)
                          for new, old in zip(after.nodes, world.nodes))
            results.append((World(nodes, after.acked, *world[2:]), forks))
        return results

    def sync_ring(self, world, ring):
        if not world.nodes[min(ring)].quorum:
            world = put(world, ring, activity=IDLE, busy=IDLE)
        members = {i: world.nodes[i] for i in sorted(ring) if not world.nodes[i].down}
        parted = put(world, ring, group=NOBODY, epoch=WEAK, outdated=False)
        if not members:
            return [(parted, [])]
        group, results, seen = frozenset(members), [], set()
        for decision in self.rules.decide({i: claim_of(node) for i, node in members.items()}):
            winner = members[decision.winner]
            forks = [i for i in decision.uncontained
                     if configuration(members[i].data) != configuration(winner.data)]
            checks.check_reports(members, winner, forks)
            comparison = Comparison(world, members, decision.first, decision.winner)
            self.verdicts.update(comparison.verdicts())
            after = self.adopt(parted, members, decision)
            if after not in seen:
                seen.add(after)
                results += [(self.note_quorum(begun, group), forks)
                            for begun in self.begin_epoch(after, group, decision)]
        return results

    @staticmethod
    def adopt(world, members, decision):
        """A save that the winner overrules no longer counts as acknowledged."""
        winner, nodes = members[decision.winner], members.values()
        gone = {change for node in nodes for change in checks.lost(node, winner)}
        active = [node for node in nodes if not is_emptied(node)]
        has_locks = winner.busy.locks and not is_emptied(winner)
        world = put(world, members, data=winner.data, lineage=winner.lineage, voters=winner.voters,
                    rank=decision.rank, authority=winner.authority, version=decision.version,
                    group=frozenset(members), activity=decision.activity,
                    busy=joined(has_locks, [node.busy for node in active]),
                    reverts=NOBODY.union(*(node.reverts for node in nodes)) - gone)
        for i in members if gone else ():
            world = put(world, {i}, acked=members[i].acked - gone)
        return world._replace(acked=frozenset(one for one in world.acked if one[0] not in gone))

    def begin_epoch(self, world, group, decision):
        winner, rank = world.nodes[decision.winner], decision.next_rank
        if winner.quorum:
            checks.check_majority_is_regained(winner, rank is not None)
        if not rank:
            return [world]
        world = put(world, group, promise=Promise(rank.founding, rank.number), epoch=PROMISED)
        if winner.quorum or not self.rules.has("sealing needs quorum"):
            return self.seal(world, group)
        return [world]
