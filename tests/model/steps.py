# SPDX-License-Identifier: Apache-2.0
"""What can happen to node i. Each step returns its outcomes as in sync.py; none if impossible.

A node that is alone and does nothing is as good as powered off.
"""
from .rules import (FORCED, IDLE, NOBODY, NONE, REAL, Activity, Change, Promise, configuration,
                    is_majority)
from .sync import has_own_votes
from .world import ENDING, ESTABLISHED, WEAK, put

STOPPED = dict(activity=IDLE, busy=IDLE, epoch=WEAK)
BLANK = dict(STOPPED, rank=None, promise=Promise(), authority=0, acked=NOBODY)

STEPS = {}


def step(is_possible):
    """Registers a step, which is possible if is_possible(world, node)."""
    def register(perform):
        def guarded(cluster, world, i, argument):
            if not is_possible(world, world.nodes[i]):
                return []
            return perform(cluster, world, i, *([] if argument is None else [argument]))
        STEPS[perform.__name__] = guarded
        return perform
    return register


def is_writable(_, node):
    return node.group and node.quorum and node.epoch <= ESTABLISHED


def is_stable(world, node):
    return all(world.nodes[i].epoch <= ESTABLISHED for i in node.ring)


def use(cluster, world, node, locks):
    """The group of this node is running, if its quorum is real."""
    world = put(world, node.group, version=node.version + 1)
    used = Activity(locks, node.quorum == REAL, NOBODY)
    if has_own_votes(node):
        return put(world, node.group, activity=used, busy=used)
    if cluster.rules.has("activity needs own votes"):
        return world
    return put(world, node.group, activity=used)


def write(cluster, world, who, by_majority, undoes=0, **fields):
    """One configuration change reaches these nodes."""
    change = Change(world.changes + 1, by_majority, undoes, world.nodes[min(who)].outdated)
    for i in who:
        node = world.nodes[i]
        is_protected = node.epoch in (ESTABLISHED, ENDING)
        world = put(world, {i}, data=node.data + (change,), lineage=node.lineage + (change,),
                    version=node.version + 1, **fields,
                    reverts=node.reverts | {change} if undoes else node.reverts,
                    rank=node.rank._replace(protected=change) if is_protected else node.rank)
        if node.quorum == REAL and not cluster.rules.has("a save is no activity"):
            world = put(world, {i}, activity=Activity(node.activity.locks, True, NOBODY))
    return world._replace(changes=change.number)


def in_majority(node):
    return is_majority(node.voters, node.ring)


def acknowledge(world, who):
    node = world.nodes[min(who)]
    change = node.data[-1]
    for i in who:
        world = put(world, {i}, acked=world.nodes[i].acked | {change})
    return world._replace(acked=world.acked | {(change, (node.authority, node.rank.founding))})


def write_to_group(cluster, world, node, **fields):
    world = write(cluster, world, node.group, in_majority(node), **fields)
    return acknowledge(world, node.group) if node.epoch == ESTABLISHED else world


def resync(cluster, world, i):
    """A change stops counting as acknowledged once a fault has hit all nodes that vouched."""
    held = frozenset(entry for entry in world.acked
                     if any(entry[0] in node.acked for node in world.nodes))
    return cluster.sync(world._replace(acked=held), world.nodes[i].ring)


def fault(cluster, world, i, **fields):
    return resync(cluster, put(world, {i}, **fields)._replace(faults=world.faults + 1), i)


@step(is_writable)
def lock(cluster, world, i):
    """The group writes an HA lock."""
    return [(use(cluster, world, world.nodes[i], locks=True), [])]


@step(is_writable)
def idle(cluster, world, i):
    """The group has had quorum for ten minutes, and holds no HA lock."""
    return [(use(cluster, world, world.nodes[i], locks=False), [])]


@step(is_writable)
def beat(_, world, i, count):
    """The group writes status files."""
    return [(put(world, world.nodes[i].group, version=world.nodes[i].version + count), [])]


@step(is_writable)
def save(cluster, world, i):
    """A configuration change that all members flush. A merge is one too."""
    return [(write_to_group(cluster, world, world.nodes[i]), [])]


@step(lambda world, node: is_writable(world, node) and len(configuration(node.data)) > 1)
def revert(cluster, world, i):
    """A configuration change that undoes the last save."""
    node = world.nodes[i]
    return [(write_to_group(cluster, world, node, undoes=configuration(node.data)[-1].number), [])]


@step(is_writable)
def voters(cluster, world, i, votes):
    """The group saves new votes in corosync.conf."""
    node = world.nodes[i]
    world = write_to_group(cluster, world, node, voters=votes)
    quorum = REAL if is_majority(votes, node.ring) else node.quorum
    return cluster.sync(put(world, node.ring, quorum=quorum), node.ring)


@step(lambda _, node: node.epoch == ESTABLISHED and node.quorum)
def seal(cluster, world, i):
    """Just before a partition, a majority seals a change that node i misses."""
    node = world.nodes[i]
    who = node.group - {i}
    if not is_majority(node.voters, who):
        return []
    world = put(world, node.group, epoch=ENDING)
    world = acknowledge(write(cluster, world, who, in_majority(node)), who)
    return [(put(world, who, rank=world.nodes[min(who)].rank._replace(sealed=1)), [])]


@step(lambda _, node: node.epoch in (ESTABLISHED, ENDING) and node.quorum and len(node.group) > 1)
def tail(cluster, world, i):
    """Just before a partition, only node i gets a change."""
    node = world.nodes[i]
    if is_stable(world, node):
        world = put(world, node.group, epoch=ENDING)
    return [(write(cluster, world, {i}, in_majority(node)), [])]


@step(lambda world, node: is_stable(world, node) and not node.quorum)
def force(cluster, world, i):
    """`pvecm expected 1`"""
    return cluster.change_quorum(world, world.nodes[i].ring, FORCED)


@step(is_stable)
def reboot(cluster, world, i):
    """Or any other outage of more than a minute."""
    node = world.nodes[i]
    quorum = NONE if node.quorum == FORCED and node.ring == {i} else node.quorum
    return resync(cluster, put(world, {i}, quorum=quorum, **STOPPED), i)


@step(lambda world, node: is_stable(world, node) and not node.down)
def stop(cluster, world, i):
    """Only the daemon stops, and for less than a minute."""
    node = world.nodes[i]

    def kept(activity):
        return activity._replace(witnesses=NOBODY) if node.group == {i} else IDLE
    world = put(world, {i}, down=True, busy=kept(node.busy),
                activity=kept(node.activity) if cluster.rules.has("restart") else IDLE)
    return resync(cluster, world, i)


@step(lambda world, node: is_stable(world, node) and node.down)
def start(cluster, world, i):
    return resync(cluster, put(world, {i}, down=False), i)


@step(lambda world, node: is_stable(world, node) and len(node.ring) > 1)
def shutdown(cluster, world, i):
    """The daemon leaves the group while corosync still votes. The node then boots alone."""
    return [(after, forks + more)
            for stopped, forks in resync(cluster, put(world, {i}, down=True, **STOPPED), i)
            if is_stable(stopped, stopped.nodes[i])
            for dropped, _ in cluster.drop(stopped, i)
            for after, more in start(cluster, dropped, i)]


@step(lambda world, node: is_stable(world, node) and (len(node.ring) == 1 or node.down))
def local(cluster, world, i):
    """A configuration change in local mode."""
    world = write(cluster, put(world, {i}, **STOPPED), {i}, False)
    return resync(cluster, put(world, {i}, **STOPPED), i)


@step(is_stable)
def empty(cluster, world, i):
    """The store is emptied."""
    return fault(cluster, world, i, data=(), lineage=(), reverts=NOBODY, version=0, **BLANK)


@step(is_stable)
def forget(cluster, world, i):
    """The lineage is lost. The new one begins with a change that no other state has."""
    return fault(cluster, world, i, lineage=(Change(-2 - world.faults, False),), **BLANK)


@step(is_stable)
def restore(cluster, world, i, count):
    """The store is replaced by a copy with its first `count` changes."""
    node = world.nodes[i]
    if count > len(node.data):
        return []
    fields = BLANK
    if not cluster.rules.has("copies lose rank"):
        rank = node.rank and node.rank._replace(protected=node.data[count - 1])
        fields = dict(STOPPED, acked=NOBODY, rank=rank)
    data = node.data[:count]
    return fault(cluster, world, i, data=data, lineage=node.lineage[:count],
                 reverts=node.reverts.intersection(data), **fields)


@step(is_stable)
def choose(cluster, world, i):
    """`recover --authoritative`"""
    authority = max(node.authority for node in world.nodes) + 1
    return fault(cluster, world, i, authority=authority, **STOPPED)


def perform(cluster, world, word, i, argument=None):
    """The word `net` forms the rings in `argument`, and the device picks that of node i."""
    if word == "net":
        return cluster.connect(world, argument, i)
    return STEPS[word](cluster, world, i, argument)
