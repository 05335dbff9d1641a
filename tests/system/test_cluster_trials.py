# SPDX-License-Identifier: Apache-2.0
"""A trial belongs to the cluster: every node shows it, and any node can end it."""
import json

import pytest

import cfs
import cluster
from harness.forks import (await_forks, await_group, cfsgate, cluster_status, content,
                           force_quorum, save)

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.seconds(200),
              pytest.mark.sanitizers("asan")]

RULES = "firewall/cluster.fw"


@pytest.fixture(scope="module")
def ring():
    with cluster.Cluster(3, agents=False) as made:
        made.start_daemons()
        await_group(*made.nodes, ack_limit="none")
        yield made


def start_trial(node, duration="1h"):
    save(node, RULES, "open\n")
    cfsgate(node, "try", "--for", duration, "firewall")
    save(node, RULES, "closed\n")


def status(node):
    cfsgate(node, "sync")
    return json.loads(cfsgate(node, "status", "--json", code=None))


def await_end(node):
    cfs.wait_for(lambda: not status(node)["trial"], "the end of the trial", 60, every=0.2)


def test_another_node_shows_it_refuses_an_overlap_and_confirms_it(ring):
    start_trial(ring[1])
    assert [trial["node"] for trial in status(ring[2])["other_trials"]] == ["n1"]
    assert "pending on n1" in cfsgate(ring[2], "try", RULES, code=1)
    cfsgate(ring[2], "try", "--for", "1h", "storage.cfg")
    cfsgate(ring[3], "sync")
    assert "name one" in cfsgate(ring[3], "confirm", code=1)
    for name in ("n1", "n2"):
        cfsgate(ring[3], "confirm", "--node", name)
    for node in ring.nodes:
        await_end(node)
    assert content(ring[1], RULES) == "closed\n"


def test_another_node_rolls_it_back_while_its_node_is_down(ring):
    start_trial(ring[1])
    ring[1].stop_daemon()
    await_group(ring[2], ring[3])
    cfsgate(ring[2], "try", "--rollback")
    assert content(ring[3], RULES) == "open\n"
    save(ring[3], RULES, "written after the rollback\n")
    ring[1].start_daemon()
    await_group(*ring.nodes, ack_limit="none")
    await_end(ring[1])
    assert content(ring[1], RULES) == "written after the rollback\n"


def test_a_rollback_spares_a_new_guest_and_is_reported_on_every_node(ring):
    save(ring[1], "nodes/n1/host.fw", "ssh\n")
    start_trial(ring[1])
    save(ring[1], "nodes/n1/host.fw", "no ssh\n")
    save(ring[2], "nodes/n2/qemu-server/300.conf", "cores: 1\n")
    save(ring[2], "firewall/300.fw", "rules of a new guest\n")
    cfsgate(ring[1], "sync")
    cfsgate(ring[1], "try", "--rollback")
    assert [content(ring[3], path) for path in (RULES, "nodes/n1/host.fw", "firewall/300.fw")] == [
        "open\n", "ssh\n", "rules of a new guest\n"]
    for node in ring.nodes:
        cfsgate(node, "sync")
        said = " ".join(cfsgate(node, "status", code=None).split())
        assert "was rolled back" in said and "firewall/300.fw" in said


@pytest.mark.parametrize("begins_before", [True, False])
def test_a_trial_on_the_losing_side_reverts_nothing_of_the_majority(ring, begins_before):
    loser = ring[3]
    save(loser, RULES, "open\n")
    if begins_before:
        start_trial(loser)
    cfsgate(ring[1], "sync")
    ring.partition([1, 2], [3])
    await_group(ring[1], ring[2])
    force_quorum(loser)
    if begins_before:
        cfsgate(ring[1], "confirm")
        cfsgate(loser, "try", "--rollback")
    else:
        cfsgate(loser, "try", "--for", "1h", "firewall")
        save(loser, RULES, "closed\n")
    save(ring[1], "firewall/other.fw", f"of the majority {begins_before}\n")
    ring.heal()
    await_group(*ring.nodes)
    await_forks(ring.nodes, 1)
    assert "no trial is pending" in cfsgate(loser, "try", "--rollback", code=1)
    assert "unconfirmed trial" in cfsgate(loser, "merge", code=1)
    assert content(ring[1], RULES) == ("closed\n" if begins_before else "open\n")
    assert content(ring[1], "firewall/other.fw") == f"of the majority {begins_before}\n"
    assert "choose one" in cfsgate(loser, "merge", "--take", RULES, "--keep", RULES, code=1)
    cfsgate(loser, "merge", "--discard")
    await_forks(ring.nodes, 0)


def test_a_confirmation_without_quorum_says_that_the_others_do_not_know(ring):
    start_trial(ring[3])
    cfsgate(ring[1], "sync")
    ring.partition([1, 2], [3])
    cfs.wait_for(lambda: not cluster_status(ring[3])["quorate"], "n3 has no quorum", 60, every=0.2)
    assert "run cfsgate confirm there too" in cfsgate(ring[3], "confirm")
    ring.heal()
    await_group(*ring.nodes)
