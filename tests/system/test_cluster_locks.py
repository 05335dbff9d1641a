# SPDX-License-Identifier: Apache-2.0
"""A lock in priv/lock has one holder, even if a partition begins while a node takes it."""
import errno
import os

import pytest

import cfs
import cluster
from test_cluster import settle, status

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster")]

UNUSED_MAC = "02:00:00:00:ff:ff"


@pytest.fixture(scope="module")
def ring():
    with cluster.Cluster(3, agents=False) as instance:
        instance.start_daemons()
        instance.wait_quorate()
        settle(instance)
        os.makedirs(f"{instance[1].tree}/priv/lock", exist_ok=True)
        yield instance


def change_neighbors(ring, node, command):
    node.exec("ip", "-batch", "-", check=True, input="".join(
        f"neighbor {command.format(peer.address)}\n" for peer in ring.nodes if peer is not node))


def lose_sent_packets(ring, node):
    change_neighbors(ring, node, f"replace {{}} dev eth0 lladdr {UNUSED_MAC} nud permanent")


def repair(ring, node):
    change_neighbors(ring, node, "delete {} dev eth0")
    ring.wait_quorate()
    settle(ring)


def markers(node):
    return status(node)["cluster"]["rotations"]


@pytest.mark.parametrize("attempt", range(8 if cfs.LONG else 3))
def test_a_node_that_is_being_cut_off_gets_no_lock(ring, attempt):
    """n1 holds the token of an idle ring. n2 gets it once more, and delivers its own message.

    The token can also pass n2 before the message is queued, so one attempt is not enough.
    """
    lock = f"priv/lock/contested-{attempt}"
    lose_sent_packets(ring, ring[2])
    try:
        with pytest.raises(OSError) as refused:
            os.mkdir(f"{ring[2].tree}/{lock}")
        assert refused.value.errno in (errno.EIO, errno.EACCES)
        settle(ring, (1, 3))
        os.mkdir(f"{ring[3].tree}/{lock}")
    finally:
        repair(ring, ring[2])
    os.utime(f"{ring[3].tree}/{lock}")
    assert not status(ring[2])["cluster"]["forks"]


def test_only_a_granted_lock_costs_a_second_message(ring):
    lock, before = f"{ring[1].tree}/priv/lock/counted", markers(ring[1])
    os.mkdir(lock)
    with pytest.raises(FileExistsError):
        os.mkdir(lock)
    os.utime(lock)
    os.rmdir(lock)
    os.mkdir(f"{ring[1].tree}/priv/no-lock")
    assert markers(ring[1]) == before + 1
