# SPDX-License-Identifier: Apache-2.0
"""Stops and starts daemons in every order while corosync keeps its quorum.

A node *serves* while it shows quorum, and only then saves or locks. The promise is that every node
that serves has all acknowledged saves. It is made for daemons that are back before any wait has
timed out, so the wait of replication/node/daemon_wait.h has no timeout here.
"""
from collections import deque, namedtuple

from . import search
from .checks import Violation, check
from .rules import NOBODY, is_majority
from .steps import perform
from .stories import describe
from .sync import Cluster
from .world import begin, put

State = namedtuple("State", "world serving saves")
Restarts = namedtuple("Restarts", "nodes mode saves")
SEARCHES = {
    "quick": [Restarts(2, "device", 2), Restarts(3, "plain", 1)],
    "full": [Restarts(3, "plain", 2)],
    "deep": [Restarts(4, "plain", 1)],
}


def has_all_daemons(node):
    return node.group == node.ring


# When a daemon that has started may serve, with the search in which that breaks the promise.
WEAKER_WAITS = {
    "no wait": (lambda node: True, Restarts(2, "device", 1)),
    "a wait for a majority": (lambda node: is_majority(node.voters, node.group),
                              Restarts(3, "plain", 1)),
}


def serving_in(world, before, may_serve):
    """A node that serves never waits, and its marker ends the wait of its group."""
    return frozenset(member for i, node in enumerate(world.nodes)
                     if node.quorum and (i in before or may_serve(node)) for member in node.group)


def is_possible(bounds, state, word, i):
    if word in ("stop", "start"):
        return True
    is_writer = i in state.serving and i == min(state.world.nodes[i].group)
    return is_writer and (word != "save" or state.world.changes <= bounds.saves)


def successors(cluster, state, may_serve, word, i):
    for world, forks in perform(cluster, state.world, word, i):
        check(not forks, "a restart causes a fork")
        serving = serving_in(world, state.serving, may_serve)
        saves = state.saves | {world.nodes[i].data[-1]} if word == "save" else state.saves
        check(all(saves.issubset(world.nodes[j].data) for j in serving),
              "a node serves without an acknowledged save")
        yield State(world, serving, saves)


def canonical(state):
    """Unlike search.canonical(), it keeps the order of the versions."""
    versions = [node.version for node in state.world.nodes]
    world = search.canonical(state.world)[0]
    for i, version in enumerate(versions):
        world = put(world, {i}, version=sorted(set(versions)).index(version))
    nodes = world.nodes
    order = tuple(sorted(range(len(nodes)), key=lambda i: (
        search.shape(nodes[i]), nodes[i].version, i in state.serving)))
    key = tuple((search.renamed(nodes[i], order), i in state.serving) for i in order)
    return state._replace(world=world), (key, *world[1:], state.saves)


def run(rules, bounds, may_serve=has_all_daemons):
    """Returns the number of states, and the verdicts. A Violation has the shortest story."""
    cluster, nodes = Cluster(rules, bounds.mode), range(bounds.nodes)
    actions = [(word, i) for word in ("save", "lock", "stop", "start") for i in nodes]
    start, key = canonical(State(begin(bounds.nodes), frozenset(nodes), NOBODY))
    seen, queue = {key}, deque([(start, ())])
    while queue:
        state, path = queue.popleft()
        for action in (one for one in actions if is_possible(bounds, state, *one)):
            try:
                results = list(successors(cluster, state, may_serve, *action))
            except Violation as violation:
                story = ", ".join(describe(*one, None) for one in (*path, action))
                raise Violation(f"{violation}: {bounds.nodes} {bounds.mode}: {story}") from None
            for after, key in map(canonical, results):
                if key not in seen:
                    seen.add(key)
                    queue.append((after, (*path, action)))
    return len(seen), cluster.verdicts
