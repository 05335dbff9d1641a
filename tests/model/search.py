# SPDX-License-Identifier: Apache-2.0
"""Visits every state of a small cluster, within a number of changes and one store fault.

Versions are left out, so every order of versions is tried.
"""
from collections import deque, namedtuple
from functools import lru_cache
from itertools import combinations

from .checks import Violation
from .steps import perform
from .stories import describe
from .sync import Cluster
from .world import World, begin

# `words` are the steps besides ALWAYS. The word `torn` sets Cluster.is_torn.
Search = namedtuple("Search", "nodes mode changes words")
ALWAYS = ["save", "lock", "idle", "force", "reboot"]
CHANGES = {"save", "revert", "seal", "tail", "local", "voters"}
FAULTS = {"empty", "forget", "restore", "choose"}
OF_THE_GROUP = {"save", "revert", "lock", "idle"}

SEARCHES = {
    "quick": [
        Search(2, "two_node", 1, "local tail stop start empty forget restore choose"),
        Search(2, "two_node", 1, "local voters"),
        Search(2, "device", 1, "local tail stop start shutdown"),
        Search(3, "plain", 1, "local seal tail"),
    ],
    "full": [
        Search(2, "two_node", 2, "local tail stop start empty forget restore choose"),
        Search(2, "two_node", 1, "local empty forget restore choose voters"),
        Search(2, "device", 1, "local tail stop start empty forget restore choose"),
        Search(2, "device", 2, "local stop start revert"),
        Search(3, "plain", 1, "local stop start shutdown"),
        Search(3, "plain", 1, "local empty forget restore choose"),
        Search(3, "plain", 1, "voters"),
        Search(3, "plain", 2, "shutdown"),
        Search(4, "plain", 1, ""),
    ],
    "deep": [
        Search(3, "device", 1, "local"),
        Search(3, "plain", 2, "local seal tail"),
        Search(3, "plain", 1, "local seal tail torn"),
        Search(3, "plain", 1, "voters empty"),
        Search(3, "plain", 1, "voters restore"),
        Search(3, "plain", 1, "voters torn"),
        Search(3, "plain", 2, "local stop start"),
        Search(3, "plain", 2, "local restore"),
        Search(3, "plain", 2, "revert"),
        Search(4, "plain", 1, "local seal"),
    ],
}


def partitions(nodes):
    if not nodes:
        yield ()
    for size in range(len(nodes)):
        for others in combinations(nodes[1:], size):
            for rest in partitions([i for i in nodes[1:] if i not in others]):
                yield (frozenset([nodes[0], *others]), *rest)


def actions_of(search):
    nodes = list(range(search.nodes))
    for rings in partitions(nodes):
        yield "net", None, rings
        if search.mode == "device" and len(rings) > 1:
            yield from (("net", min(ring), rings) for ring in rings)
    for i in nodes:
        votes = [tuple(own if j == i else other for j in nodes)
                 for own, other in ((1, 0), (search.nodes, 1), (0, 1), (1, 1))]
        arguments = {"voters": votes, "restore": [1, 2], "torn": []}
        for word in search.words.split() + ALWAYS:
            yield from ((word, i, argument) for argument in arguments.get(word, [None]))


def is_within_bounds(search, world, word, i):
    if word in CHANGES and world.changes > search.changes or word in FAULTS and world.faults:
        return False
    return word not in OF_THE_GROUP or i == min(world.nodes[i].group, default=None)


@lru_cache(maxsize=None)
def renumbered(node, epochs):
    """Keeps only the order of foundings, and of the numbers within each."""
    foundings = sorted({founding for founding, _ in epochs})

    def new(old):
        if not old or not old.number:
            return old
        return old._replace(founding=(foundings.index(old.founding),),
                            number=epochs.index(old[:2]) + 1)
    return node._replace(version=0, rank=new(node.rank), promise=new(node.promise))


@lru_cache(maxsize=None)
def shape(node):
    """What does not depend on the names of the nodes."""
    return (node.data, node.lineage, node.rank[:4] if node.rank else (), node.promise,
            node.activity[:2], len(node.activity.witnesses), node.epoch, node.down, node.quorum,
            len(node.ring))


@lru_cache(maxsize=None)
def renamed(node, order):
    def nodes(old):
        return frozenset(order.index(i) for i in old)

    def votes(old):
        return tuple(old[i] for i in order)

    def activity(old):
        return old._replace(witnesses=nodes(old.witnesses))
    return node._replace(rank=node.rank and node.rank._replace(voters=votes(node.rank.voters)),
                         voters=votes(node.voters), ring=nodes(node.ring), group=nodes(node.group),
                         activity=activity(node.activity), busy=activity(node.busy))


def canonical(world):
    """The world without versions, and a key that most permutations of its nodes share."""
    epochs = tuple(sorted({epoch[:2] for node in world.nodes
                           for epoch in (node.rank, node.promise) if epoch and epoch.number}))
    foundings = sorted({founding for founding, _ in epochs})
    nodes = tuple(renumbered(node, epochs) for node in world.nodes)
    acked = frozenset((change, (authority, (foundings.index(founding),)))
                      for change, (authority, founding) in world.acked if founding in foundings)
    order = tuple(sorted(range(len(nodes)), key=lambda i: shape(nodes[i])))
    key = tuple(renamed(nodes[i], order) for i in order), acked, *world[2:]
    return World(nodes, acked, *world[2:]), key


def run(rules, search):
    """Returns the number of states, and the verdicts. A Violation has the shortest story."""
    cluster = Cluster(rules, search.mode, "torn" in search.words)
    actions, start = list(actions_of(search)), begin(search.nodes)
    seen, queue = {canonical(start)[1]}, deque([(start, ())])
    while queue:
        world, path = queue.popleft()
        for action in actions:
            if not is_within_bounds(search, world, *action[:2]):
                continue
            try:
                results = perform(cluster, world, *action)
            except Violation as violation:
                story = ", ".join(describe(*one) for one in (*path, action))
                raise Violation(f"{violation}: {search.nodes} {search.mode}: {story}") from None
            for after, key in (canonical(after) for after, _ in results if after != world):
                if key not in seen:
                    seen.add(key)
                    queue.append((after, (*path, action)))
    return len(seen), cluster.verdicts
