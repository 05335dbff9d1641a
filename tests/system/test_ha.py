# SPDX-License-Identifier: Apache-2.0
"""No host is fenced because of the tree, and no lock has two holders: the stand-in for the
high-availability services (ha_agents.py), judged by itself, and on a ring where everything happens.

Each cluster of the other tests runs it as well, and fails where a host would have been fenced.
"""
import json
import os
import time

import pytest

import cfs
import cluster
import ha_agents
from test_cluster import path, settle, status, sync


# --- The judge ---

def said(*events):
    keys = ("at", "node", "process", "event", "lock")
    return [json.dumps({**dict(zip(keys, event)), **(event[5] if len(event) > 5 else {})})
            for event in events]


def test_a_lock_that_is_renewed_is_well():
    verdict = ha_agents.judge(said((0, "n1", 5, "taken", "a"), (10, "n1", 5, "renewed", "a", {"gap": 10}),
                                   (31, "n1", 5, "renewed", "a", {"gap": 21})))
    assert (verdict.longest_gap, verdict.where, verdict.problems) == (21, "a on n1", [])


def test_a_fenced_host_is_a_problem_unless_it_was_without_quorum():
    for rightly in (True, False):
        verdict = ha_agents.judge(said((0, "n1", 5, "taken", "a"),
                                       (61, "n1", 5, "fenced", "a", {"gap": 61, "rightly": rightly})))
        assert bool(verdict.problems) != rightly


@pytest.mark.parametrize("taken,last,problem", [
    (30, 40, True),    # the first holder still lives, and believes that it has it
    (30, 5, False),    # it was dead by then
    (130, 140, False)  # its host was fenced long ago
])
def test_two_holders(taken, last, problem):
    verdict = ha_agents.judge(said((0, "n1", 5, "taken", "m"), (last, "n1", 5, "lost", "m"),
                                   (taken, "n2", 5, "taken", "m")))
    assert bool(verdict.problems) == problem


@pytest.mark.parametrize("freed_by,problem", [("n1", False), ("n3", True)])
def test_only_its_holder_frees_a_lock(freed_by, problem):
    verdict = ha_agents.judge(said((0, "n1", 5, "taken", "m"), (8, freed_by, 5, "freed", "m"),
                                   (9, "n2", 5, "taken", "m"), (10, "n1", 5, "freed", "a")))
    assert bool(verdict.problems) == problem


def test_an_agent_that_was_held_up_does_not_count_that(monkeypatch):
    now = [100.0]
    monkeypatch.setattr(ha_agents.time, "monotonic", lambda: now[0])
    monkeypatch.setattr(ha_agents.time, "sleep", lambda seconds: now.__setitem__(0, now[0] + seconds + 70))
    clock = ha_agents.Clock()
    clock.sleep(10)
    assert clock.now() == pytest.approx(110)


# --- A ring ---

def held(ring):
    """{lock: the node that renewed it last}, of the last seconds."""
    found = {}
    for event in sorted((json.loads(line) for line in ring.agents_said() if line.startswith("{")),
                        key=lambda event: event["at"]):
        if event["event"] in ("taken", "renewed"):
            found[event["lock"]] = (event["node"], event["at"])
    return found


def wait_held(ring, lock, node=None, since=0.0, seconds=60):
    def there():
        holder, at = held(ring).get(lock, (None, 0))
        return holder and at > since and node in (None, holder) and (holder, at)
    return cluster.wait_for(there, seconds, f"{lock} is held by {node or 'somebody'}", every=0.5)


@pytest.mark.seconds(600)
@pytest.mark.long  # locks expire after two minutes
@pytest.mark.needs(cluster.why_not)
def test_nobody_is_fenced_whatever_happens():
    """Restarts, an upgrade, a node that joins, a disk that stalls, quorum that goes and comes back. Then a
    host dies, and its locks are free in time."""
    with cluster.Cluster(3) as ring:
        ring.start_daemons()
        ring.wait_quorate()
        settle(ring)
        for node in ring.nodes:
            wait_held(ring, f"ha_agent_{node.name}_lock")
        manager = wait_held(ring, "ha_manager_lock")[0]
        for node in ring.nodes:  # as an upgrade does it
            node.stop_daemon()
            node.start_daemon()
            settle(ring)
        ring.add_node(daemon=True)
        settle(ring, (1, 2, 3, 4))
        stall_a_disk(ring)
        ring.partition([1, 2, 4], [3])
        cluster.wait_for(lambda: not status(ring[3])["quorate"], 20, "node 3 has lost quorum")
        time.sleep(10)  # how long it lasts is the subject
        ring.heal()
        settle(ring, (1, 2, 3, 4), 60)
        lose_quorum(ring)
        check_takeover(ring, manager)


def stall_a_disk(ring):
    node = ring[2]
    node.stop_daemon()
    node.start_daemon(command=["env", f"LD_PRELOAD={cfs.program('stall_shim.so')}", "STALL_FILE=/run/stall",
                               *ring.daemon_command])
    settle(ring, (1, 2, 3, 4))
    node.exec("touch", "/run/stall", check=True)
    time.sleep(20)
    node.exec("rm", "/run/stall", check=True)
    settle(ring, (1, 2, 3, 4), 60)


def lose_quorum(ring):
    """All of them, for a moment."""
    for number in (3, 4):
        ring[number].kill_corosync()
    cluster.wait_for(lambda: not status(ring[1])["quorate"], 20, "node 1 has lost quorum")
    for number in (3, 4):
        ring[number].start_corosync()
    settle(ring, (1, 2, 3, 4), 60)
    sync(ring[1])
    assert os.path.isdir(path(ring[1], "priv/lock/ha_manager_lock"))


def check_takeover(ring, manager):
    """The host of the manager dies. Another one manages, and takes the lock of the dead one's agent."""
    dead = next(node for node in ring.nodes if node.name == held(ring)["ha_manager_lock"][0])
    agent = f"ha_agent_{dead.name}_lock"
    renewed = {lock: held(ring)[lock][1] for lock in ("ha_manager_lock", agent)}
    dead.kill()
    died = time.monotonic()
    holder, at = wait_held(ring, "ha_manager_lock", since=died, seconds=ha_agents.FREE_WITHIN + 30)
    assert holder != dead.name
    print(f"{manager}, then {dead.name} managed; {holder} does {at - died:.0f} s after its end")
    assert at - renewed["ha_manager_lock"] <= ha_agents.FREE_WITHIN + ha_agents.ROUND
    taker, at = wait_held(ring, agent, since=died, seconds=2 * ha_agents.FREE_WITHIN)
    assert taker == holder and at - renewed[agent] >= ha_agents.FENCED_AFTER
