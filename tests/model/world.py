# SPDX-License-Identifier: Apache-2.0
"""The state of a modelled cluster. It is immutable, and can be hashed."""
from collections import namedtuple

from .rules import FIRST_CHANGE, IDLE, NOBODY, REAL, Claim, Promise, Rank

# The current epoch, as one node sees it:
WEAK = 0  # it cannot be established
PROMISED = 1  # it is sealed as soon as there is quorum
ESTABLISHED = 2
ENDING = 3  # established, but the ring is breaking up
UNSEALED = 4  # the ring is breaking up, and only other members have sealed it

# A claim, and:
#   reverts  those that hold for its state, also from a lineage that it has not kept
#   busy     how active the node really is
#   acked    the changes that it has vouched for
#   ring     the nodes that corosync lists
#   group    the members that share its state
#   down     its daemon is stopped, but corosync runs
#   outdated its epoch keeps the label of a majority that has left the ring
Node = namedtuple(
    "Node", [*Claim._fields, *"reverts busy acked ring quorum group epoch down outdated".split()])
# `acked` has pairs of a change and the (authority, founding) in which a majority acknowledged it.
World = namedtuple("World", "nodes acked changes faults")


def begin(count):
    """A healthy cluster that has just gained quorum."""
    everyone, voters, founding = frozenset(range(count)), (1,) * count, (-1,)
    activity = IDLE._replace(witnesses=everyone)
    node = Node(lineage=(FIRST_CHANGE,), data=(FIRST_CHANGE,), voters=voters,
                rank=Rank(founding, 1, 0, FIRST_CHANGE, voters), authority=0, version=0,
                promise=Promise(founding, 1), activity=activity, reverts=NOBODY, busy=activity,
                acked=NOBODY, ring=everyone, quorum=REAL, group=everyone, epoch=ESTABLISHED,
                down=False, outdated=False)
    return World((node,) * count, NOBODY, 1, 0)


def put(world, who, **fields):
    nodes = list(world.nodes)
    for i in who:
        nodes[i] = nodes[i]._replace(**fields)
    return World(tuple(nodes), *world[1:])


def claim_of(node):
    return Claim(*node[:len(Claim._fields)])
