# SPDX-License-Identifier: Apache-2.0
"""What the daemons do when corosync's membership or quorum changes. A whole sync is one step.

Each function returns a list of (world, forks), with one entry for each possible outcome.
"""
from functools import lru_cache

from . import checks
from .checks import check
from .rules import FORCED, IDLE, NONE, REAL, Promise, Rank, Serving, is_majority, tip
from .world import ENDING, ESTABLISHED, NOBODY, PROMISED, UNSEALED, WEAK, World, claim_of, put


def without_waiting(nodes, ring, members):
    """A node that stays out needs a winning node, unless quorum is forced without any of them."""
    def must_wait(node):
        is_released = node.quorum == FORCED and not node.waits & ring
        return node.waits and not node.waits & members and not is_released
    rest = {i for i in members if not must_wait(nodes[i])}
    return rest if rest == members else without_waiting(nodes, ring, rest)


class Cluster:
    """`mode` says who has quorum:

    plain     a majority of the votes
    device    the ring that a QDevice or a tie breaker picks, whatever its size
    two_node  every ring

    With `is_torn`, a ring can also break when only one member has sealed a new epoch.
    """

    def __init__(self, rules, mode, is_torn=False):
        self.rules, self.mode, self.is_torn = rules, mode, is_torn
        self.sync_alone = lru_cache(maxsize=None)(self.sync_ring)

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

    def change_quorum(self, world, ring, quorum):
        """The members stay the same, so no epoch begins unless a node that stays out retries."""
        world = put(world, ring, quorum=quorum)
        if not quorum:
            world = put(world, ring, serving=IDLE, busy=IDLE)
        if any(world.nodes[i].waits for i in ring):
            return self.sync(world, ring)
        group = frozenset(i for i in ring if world.nodes[i].group)
        if not quorum or not group:
            return [(world, [])]
        node = world.nodes[min(group)]
        if node.epoch == PROMISED and self.rules.has("gaining quorum seals"):
            return [(after, []) for after in self.seal(world, group)]
        checks.check_majority_is_regained(node, node.epoch == ESTABLISHED)
        return [(world, [])]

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
        """The outcomes are cached without the other rings, which do not affect them."""
        nodes = tuple(node if i in ring else None for i, node in enumerate(world.nodes))
        return [(World(tuple(new or old for new, old in zip(after.nodes, world.nodes)), *world[1:]),
                 forks) for after, forks in self.sync_alone(World(nodes, world.acked, 0, 0), ring)]

    def sync_ring(self, world, ring):
        nodes, quorum = world.nodes, world.nodes[min(ring)].quorum
        up = {i for i in ring if not nodes[i].down}
        waiting = up - without_waiting(nodes, ring, up)
        present = up - waiting if self.rules.has("waiting") else up
        if not self.rules.has("waiting lasts"):
            present |= {i for i in up if not nodes[i].waits & ring}
        check(present or len(up) < len(nodes), "all daemons run, but none serves")
        parted = put(world, ring, group=NOBODY, epoch=WEAK)
        if not present:
            return [(parted, [])]
        claims = {i: claim_of(nodes[i] if quorum else nodes[i]._replace(serving=IDLE))
                  for i in present}
        results = []
        for decision in self.rules.decide(claims):
            winner = nodes[decision.winner]
            forks = [i for i in decision.uncontained if nodes[i].data != winner.data]
            busy = checks.continued_service([nodes[i] for i in present], winner)
            checks.check_replacements(world, present, decision, forks, busy)
            checks.check_earlier_choice(world, present, decision, busy)
            checks.check_running_side([nodes[i] for i in present], busy)
            check(not (quorum and decision.group & waiting),
                  "a node that stayed out serves beside the running side")
            after = put(parted, present - decision.group, waits=decision.group, serving=IDLE,
                        busy=IDLE)
            after = self.adopt(after, decision, busy)
            results += [(begun, forks) for begun in self.begin_epoch(after, decision)]
        return results

    def adopt(self, world, decision, busy):
        winner = world.nodes[decision.winner]
        serving = max(decision.serving, winner.serving) if winner.quorum else IDLE
        if not self.rules.has("serving needs use"):
            serving = Serving(serving.locks, winner.quorum)
        for i in decision.group:
            world = put(world, {i}, data=winner.data, lineage=winner.lineage, voters=winner.voters,
                        rank=decision.rank, authority=winner.authority, version=winner.version,
                        group=decision.group, waits=NOBODY, serving=serving, busy=busy,
                        acked=world.nodes[i].acked & set(winner.data))
        return world

    def begin_epoch(self, world, decision):
        winner, rank = world.nodes[decision.winner], decision.next_rank
        if winner.quorum:
            checks.check_majority_is_regained(winner, rank is not None)
        if not rank:
            return [world]
        world = put(world, decision.group, promise=Promise(rank.founding, rank.number),
                    epoch=PROMISED)
        if winner.quorum or not self.rules.has("sealing needs quorum"):
            return self.seal(world, decision.group)
        return [world]
