# SPDX-License-Identifier: Apache-2.0
"""Which replica wins after an outage, who stays out, and what is reported, on real corosync."""
import errno
import json
import os
import pathlib
import shutil
import time

import pytest

import cfs
import cluster
from harness import findings
from harness.forks import (await_forks, await_group, cfsgate, cluster_status, content,
                           force_quorum, restart_daemon, save)

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

GUEST = "nodes/{}/qemu-server/100.conf".format
LOCK = "priv/lock/ha_agent_{}_lock".format


@pytest.fixture
def ring():
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        cfs.wait_for(lambda: content(ring[1], "cluster-id"), "the cluster ID", 30, every=0.1)
        for directory in ("priv/lock", "nodes/n3/qemu-server"):
            os.makedirs(f"{ring[1].tree}/{directory}")
        save(ring[1], GUEST("n1"), "memory: 512\n")
        await_group(*ring.nodes)
        yield ring


def take_lock(node):
    os.mkdir(f"{node.tree}/{LOCK(node.name)}")


def renew_lock(node):
    os.utime(f"{node.tree}/{LOCK(node.name)}", (0, time.time()))


def can_renew_lock(node):
    try:
        renew_lock(node)
    except PermissionError:
        return False
    return True


def start_fake_guest(node):
    """A process that looks like the QEMU of guest 100."""
    script = 'mkdir /run/qemu-server; echo $$ >"$2"; while sleep 1; do :; done'
    return node.spawn("sh", "-c", script, "kvm", "-pidfile", "/var/run/qemu-server/100.pid")


def recover_guest_on_survivor(ring, lock=take_lock):
    """Nodes 1 and 2 lose power, and node 3 does what HA does."""
    for number in (1, 2):
        ring[number].kill()
    ring.wait_ring([3], quorate=False)
    force_quorum(ring[3])
    lock(ring[3])
    os.rename(f"{ring[3].tree}/{GUEST('n1')}", f"{ring[3].tree}/{GUEST('n3')}")


def boot_apart_from_survivor(ring):
    ring.partition([1, 2], [3])
    for number in (1, 2):
        ring[number].restart()
    await_group(ring[1], ring[2], ack_limit="none")


def await_exclusion(node, winners):
    cfs.wait_for(lambda: cluster_status(node).get("excluded_by") == winners,
                 f"{node.name} stays out", 60, every=0.1)


def test_a_survivor_keeps_its_locks_when_the_others_boot_together(ring):
    recover_guest_on_survivor(ring)
    boot_apart_from_survivor(ring)
    save(ring[1], GUEST("n1"), "memory: 512\n")  # as `pvecm updatecerts` rewrites its files
    for beat in range(20):  # for the higher version
        save(ring[1], "nodes/n1/lrm_status", str(beat))
    restart_daemon(ring[3])
    await_group(ring[3])
    ring.heal()
    await_group(*ring.nodes, ack_limit="none")
    renew_lock(ring[3])
    assert content(ring[1], GUEST("n3")) and content(ring[1], "nodes/n1/lrm_status") is None
    await_forks(ring.nodes, 0)

    printed = cfsgate(ring[1], "status")
    assert "Changes that n3 made under forced quorum" in printed
    notice, = json.loads(cfsgate(ring[1], "status", "--json"))["notices"]
    assert notice["location"][1:] in printed
    assert cfsgate(ring[1], "show", GUEST("n1") + notice["location"]) == "memory: 512\n"


def test_of_two_sides_with_locks_real_quorum_wins_and_nothing_is_merged(ring):
    save(ring[1], "ha/resources.cfg", "vm: 100\n\tstate started\n")
    take_lock(ring[3])
    recover_guest_on_survivor(ring, renew_lock)
    guest = start_fake_guest(ring[3])
    boot_apart_from_survivor(ring)
    take_lock(ring[1])
    ring.heal()
    await_group(*ring.nodes)
    renew_lock(ring[1])
    assert content(ring[3], GUEST("n1")) and content(ring[3], GUEST("n3")) is None
    await_forks(ring.nodes, 1)
    assert "On n3, review them" in cfsgate(ring[1], "status", code=1)

    cfs.wait_for(lambda: not can_renew_lock(ring[3]), "n3 is denied its lock", 30, every=0.2)
    guest.end()
    cfs.wait_for(lambda: can_renew_lock(ring[3]), "n3 gets its lock back", 30, every=0.2)


def exclude_majority(ring):
    recover_guest_on_survivor(ring)
    boot_apart_from_survivor(ring)
    save(ring[1], "acknowledged.cfg", "by a majority")
    ring.heal()
    for number in (1, 2):
        await_exclusion(ring[number], [3])


def test_nodes_with_acknowledged_changes_stay_out_of_a_running_survivor(ring):
    exclude_majority(ring)
    printed = cfsgate(ring[1], "status", code=1)
    assert "cfsgate merge --rejoin" in printed and "--authoritative" in printed
    cfs.wait_for(lambda: "n2 stays out" in cfsgate(ring[3], "status", code=None),
                 "the running node reports it", 30, every=0.1)
    assert "n2 stays out" in cfsgate(ring[3], "doctor", code=1)
    assert cfs.read(f"{ring[1].tree}/acknowledged.cfg") == b"by a majority"
    assert json.loads(cfs.read(f"{ring[1].tree}/.members"))["cluster"]["quorate"] == 0
    with cfs.raises(errno.EACCES):
        cfs.write(f"{ring[1].tree}/refused.cfg", b"")

    ring[3].stop_daemon()
    cfs.wait_for(lambda: "waits for the running nodes" in ring[1].log("daemon"), "n1 retries", 60)
    assert not cluster_status(ring[1])["quorate"]
    ring[3].start_daemon()
    await_group(ring[3])
    renew_lock(ring[3])

    for number in (1, 2):
        findings.cure(ring[number], "stays-out", "cfsgate merge", about=f"n{number}")
    await_group(*ring.nodes, ack_limit="none")
    renew_lock(ring[3])
    cfsgate(ring[1], "merge")
    assert content(ring[3], "acknowledged.cfg") == "by a majority" and content(ring[1], GUEST("n3"))
    await_forks(ring.nodes, 0)


def test_staying_out_outlasts_a_reboot_and_a_partition(ring):
    """Either ends the survivor's quorum. Its guests keep running, so nobody may start them."""
    exclude_majority(ring)
    for number in (1, 2):
        ring[number].kill()
    ring.wait_ring([3], quorate=False)
    ring.partition([1, 2], [3])
    for number in (1, 2):
        ring[number].restart()
    ring.wait_ring([1, 2], quorate=True)
    for number in (1, 2):
        await_exclusion(ring[number], [3])
    assert json.loads(cfs.read(f"{ring[1].tree}/.members"))["cluster"]["quorate"] == 0
    cfs.wait_for(lambda: "n2 stays out" in cfsgate(ring[1], "status", code=1),
                 "n1 knows that n2 does not run either", 30, every=0.1)
    assert "would not help" in cfsgate(ring[1], "cluster", "force-quorum", code=1)
    assert "no running node" in cfsgate(ring[1], "merge", "--rejoin", code=1)

    ring.heal()
    cfs.wait_for(lambda: can_renew_lock(ring[3]), "n3 keeps its lock", 60, every=0.2)
    for number in (1, 2):
        cfs.wait_for(lambda: all(node["online"] for node in cluster_status(ring[number])["nodes"]),
                     "all nodes are online", 60, every=0.1)
        cfsgate(ring[number], "merge", "--rejoin")
    await_group(*ring.nodes, ack_limit="none")
    renew_lock(ring[3])
    assert content(ring[1], GUEST("n3"))
    await_forks(ring.nodes, 2)


def test_forced_quorum_ends_the_wait_for_a_dead_survivor(ring):
    exclude_majority(ring)
    for number in (2, 3):
        ring[number].kill()
    ring.wait_ring([1], quorate=False)
    force_quorum(ring[1])
    save(ring[1], "after.cfg", "forced")
    assert content(ring[1], "acknowledged.cfg") == "by a majority"


def test_emptied_stores_do_not_displace_the_only_intact_one(ring):
    for node in ring.nodes:
        node.kill()
    for number in (1, 2):
        shutil.rmtree(ring[number].disk())
        ring[number].restart()
    await_group(ring[1], ring[2], ack_limit="new_stores")
    for number in range(20):
        save(ring[1], "new.cfg", str(number))
    ring[3].restart()
    await_group(*ring.nodes, ack_limit="none")
    assert content(ring[1], GUEST("n1"))
    await_forks(ring.nodes, 2)


def test_a_node_that_has_lost_its_lineage_loses_and_every_difference_is_a_conflict(ring):
    restart_daemon(ring[3], "--local")
    for number in range(20):
        save(ring[3], "local.cfg", str(number))
    ring[3].stop_daemon()
    for name in ("lineage", "lineage.copy"):
        pathlib.Path(ring[3].disk(), name).unlink(missing_ok=True)
    await_group(ring[1], ring[2])
    save(ring[1], "cluster.cfg", "acknowledged")
    ring[3].start_daemon()
    await_group(*ring.nodes)
    assert content(ring[3], "cluster.cfg") == "acknowledged"
    plan = json.loads(cfsgate(ring[3], "merge", "--dry-run", "--json"))
    assert {one["path"]: one["action"] for one in plan["paths"]} == {
        "local.cfg": "conflict", "cluster.cfg": "conflict"}


def test_a_member_whose_files_were_replaced_shows_no_quorum(ring):
    archive = f"{ring.directory}/state.tar"
    ring[3].exec("tar", "--warning=none", "-cf", archive, "-C", "/var/lib/pve-cluster", ".")
    ring[3].exec("tar", "-xf", archive, "-C", "/var/lib/pve-cluster", check=True)
    os.rename(f"{ring[1].tree}/{GUEST('n1')}", f"{ring[1].tree}/{GUEST('n3')}")
    cfs.wait_for(lambda: not json.loads(cfs.read(f"{ring[3].tree}/.members"))["cluster"]["quorate"],
                 "n3 shows no quorum", 30, every=0.1)
    cfs.wait_for(lambda: "n3 stays out" in cfsgate(ring[1], "status", code=None),
                 "the others report it", 30, every=0.1)


@pytest.mark.long
@pytest.mark.parametrize("hung", [1, 3])
def test_a_majority_goes_on_without_a_hung_daemon_after_a_loss_of_quorum(ring, hung):
    healthy = [node for node in ring.nodes if node is not ring[hung]]
    ring[hung].pause_daemon()
    try:
        ring.partition([1], [2], [3])
        for node in healthy:
            cfs.wait_for(lambda: not cluster_status(node)["quorate"], "quorum is lost", 30)
        ring.heal()
        ring.wait_quorate()
        cfs.wait_for(lambda: cluster_status(healthy[0])["quorate"], "quorum is shown", 30)
        save(healthy[0], "saved.cfg", "by two")
        assert content(healthy[1], "saved.cfg") == "by two"
    finally:
        ring[hung].resume_daemon()
    await_group(*ring.nodes)
    assert content(ring[hung], "saved.cfg") == "by two"


@pytest.mark.long
def test_a_fork_is_reported_after_many_restarts(ring):
    for number in (1, 2):
        ring[number].stop_daemon()
    await_group(ring[3])
    save(ring[3], "alone.cfg", "acknowledged without a majority")
    ring[3].kill()
    for number in (1, 2):
        ring[number].start_daemon()
    await_group(ring[1], ring[2])
    save(ring[1], "together.cfg", "")
    for beat in range(70):
        restart_daemon(ring[2])
        await_group(ring[1], ring[2])
        save(ring[1], "nodes/n1/lrm_status", str(beat))
    ring[3].restart()
    await_group(*ring.nodes)
    await_forks(ring.nodes, 1)
    cfsgate(ring[3], "merge")
    assert content(ring[1], "alone.cfg") and content(ring[3], "together.cfg") == ""
