# SPDX-License-Identifier: Apache-2.0
"""The state of a modelled cluster. It is immutable, and can be hashed."""
from collections import namedtuple

from .rules import FIRST_CHANGE, IDLE, REAL, Claim, Promise, Rank

# The current epoch, as one node sees it:
WEAK = 0  # it cannot be established
PROMISED = 1  # it is sealed as soon as there is quorum
ESTABLISHED = 2
ENDING = 3  # established, but the ring is breaking up
UNSEALED = 4  # the ring is breaking up, and only other members have sealed it

NOBODY = frozenset()

# A claim, and:
#   data    the changes that the store really has
#   busy    how the node really serves
#   acked   the changes that it has vouched for
#   ring    the nodes that corosync lists
#   group   the members that share its state
#   down    its daemon is stopped, but corosync runs
Node = namedtuple("Node", [*Claim._fields, *"data busy acked ring quorum group epoch down".split()])
# `acked` has pairs of a change and the (authority, founding) in which a majority acknowledged it.
World = namedtuple("World", "nodes acked changes faults")


def begin(count):
    """A healthy cluster that has not served yet."""
    everyone, voters, founding = frozenset(range(count)), (1,) * count, (-1,)
    node = Node(lineage=(FIRST_CHANGE,), voters=voters,
                rank=Rank(founding, 1, 0, FIRST_CHANGE, voters), authority=0, version=0,
                promise=Promise(founding, 1), serving=IDLE, data=(FIRST_CHANGE,), busy=IDLE,
                acked=NOBODY, ring=everyone, quorum=REAL, group=everyone, epoch=ESTABLISHED,
                waits=NOBODY, down=False)
    return World((node,) * count, NOBODY, 1, 0)


def put(world, who, **fields):
    nodes = list(world.nodes)
    for i in who:
        nodes[i] = nodes[i]._replace(**fields)
    return World(tuple(nodes), *world[1:])


def claim_of(node):
    return Claim(*node[:len(Claim._fields)])
