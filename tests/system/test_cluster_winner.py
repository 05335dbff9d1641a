# SPDX-License-Identifier: Apache-2.0
"""Which replica wins after an outage, and what is reported, on real corosync."""
import json
import os
import pathlib
import shutil
import signal
import time

import pytest

import cfs
import cluster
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
        ring.first_snapshots = snapshots(ring)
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


def beat(node, count):
    """Raises the version, as the HA services do."""
    for number in range(count):
        save(node, "nodes/n1/lrm_status", str(number))


def snapshots(ring):
    """New stores have no common lineage, so their first state sync can leave one."""
    return {(node.name, name) for node in ring.nodes for name in os.listdir(node.disk())
            if name.startswith(("named.", "lost."))}


def assert_no_report(ring):
    for node in ring.nodes:
        status = json.loads(cfsgate(node, "status", "--json"))
        assert (status["cluster"]["forks"], status["notices"]) == ([], [])
    assert snapshots(ring) <= ring.first_snapshots


def test_a_survivor_keeps_its_locks_when_the_others_boot_together(ring):
    recover_guest_on_survivor(ring)
    boot_apart_from_survivor(ring)
    save(ring[1], GUEST("n1"), "memory: 512\n")  # as `pvecm updatecerts` rewrites its files
    beat(ring[1], 20)
    restart_daemon(ring[3])
    await_group(ring[3])
    ring.heal()
    await_group(*ring.nodes, ack_limit="none")
    renew_lock(ring[3])
    assert content(ring[1], GUEST("n3")) and content(ring[1], "nodes/n1/lrm_status") is None
    assert_no_report(ring)


def test_of_two_sides_with_locks_the_higher_version_wins_and_nothing_is_merged(ring):
    save(ring[1], "ha/resources.cfg", "vm: 100\n\tstate started\n")
    take_lock(ring[3])
    recover_guest_on_survivor(ring, renew_lock)
    guest = start_fake_guest(ring[3])
    boot_apart_from_survivor(ring)
    take_lock(ring[1])
    beat(ring[1], 20)
    ring.heal()
    await_group(*ring.nodes)
    renew_lock(ring[1])
    assert content(ring[3], GUEST("n1")) and content(ring[3], GUEST("n3")) is None
    await_forks(ring.nodes, 1)
    assert "On n3, review them" in cfsgate(ring[1], "status", code=1)

    cfs.wait_for(lambda: not can_renew_lock(ring[3]), "n3 is denied its lock", 30, every=0.2)
    guest.end()
    cfs.wait_for(lambda: can_renew_lock(ring[3]), "n3 gets its lock back", 30, every=0.2)


def test_a_stale_survivor_wins_by_its_version_and_the_others_outlive_it(ring):
    recover_guest_on_survivor(ring)
    beat(ring[3], 20)
    boot_apart_from_survivor(ring)
    save(ring[1], "acknowledged.cfg", "by a majority")
    ring.heal()
    await_group(*ring.nodes, ack_limit="none")
    renew_lock(ring[3])
    await_forks(ring.nodes, 2)
    assert "does not stay out" in cfsgate(ring[1], "merge", "--rejoin", code=1)

    ring[3].kill()
    await_group(ring[1], ring[2], ack_limit="none")
    cfsgate(ring[1], "merge")
    assert content(ring[2], "acknowledged.cfg") == "by a majority" and content(ring[2], GUEST("n3"))
    await_forks(ring.nodes[:2], 0)


@pytest.mark.long
def test_a_survivor_of_clean_shutdowns_wins_against_one_save_at_boot(ring):
    for number in (1, 2):
        ring[number].stop_daemon()
    await_group(ring[3])  # its epoch begins while corosync still counts the others
    recover_guest_on_survivor(ring, lock=lambda node: None)
    beat(ring[3], 20)
    ring[3].kill()
    for number in (1, 2):
        ring[number].restart()
    await_group(ring[1], ring[2], ack_limit="none")
    save(ring[1], "at-boot.cfg", "confirmed")
    ring[3].restart()
    await_group(*ring.nodes)
    assert content(ring[1], GUEST("n3"))
    await_forks(ring.nodes, 2)


def test_a_forced_node_that_was_only_behind_is_denied_its_lock_for_a_moved_guest(ring):
    save(ring[1], "ha/resources.cfg", "vm: 100\n\tstate started\n")
    take_lock(ring[3])
    os.rename(f"{ring[1].tree}/{GUEST('n1')}", f"{ring[1].tree}/{GUEST('n3')}")
    await_group(*ring.nodes)
    ring.partition([1, 2], [3])
    ring.wait_ring([3], quorate=False)
    await_group(ring[1], ring[2])
    os.rename(f"{ring[1].tree}/{GUEST('n3')}", f"{ring[1].tree}/{GUEST('n1')}")
    force_quorum(ring[3])
    renew_lock(ring[3])
    guest = start_fake_guest(ring[3])
    beat(ring[3], 20)
    ring.heal()
    await_group(*ring.nodes)
    assert content(ring[3], GUEST("n1"))
    cfs.wait_for(lambda: not can_renew_lock(ring[3]), "n3 is denied its lock", 30, every=0.2)
    with pytest.raises(PermissionError):
        os.mkdir(f"{ring[3].tree}/priv/lock/ha_manager_lock")
    assert_no_report(ring)

    save(ring[1], "ha/resources.cfg", "vm: 100\n\tstate ignored\n")
    cfs.wait_for(lambda: can_renew_lock(ring[3]), "another guest is only reported", 30, every=0.2)
    assert "Guest 100 may be running twice" in cfsgate(ring[3], "status", code=1)
    guest.end()


def test_a_booting_node_takes_no_guest_from_a_node_that_has_shown_quorum(ring):
    recover_guest_on_survivor(ring, lock=lambda node: None)
    ring[3].kill()
    for number in (1, 2):
        ring[number].restart()
    await_group(ring[1], ring[2])
    beat(ring[1], 20)
    ring[2].kill()
    ring.wait_ring([1], quorate=False)
    ring[3].restart()
    await_group(ring[1], ring[3])
    assert content(ring[3], GUEST("n1"))
    await_forks([ring[1], ring[3]], 1)


def test_after_a_cold_start_quorum_is_shown_only_with_the_daemons_of_the_ring(ring):
    ring[3].kill()
    await_group(ring[1], ring[2])
    save(ring[1], "missed.cfg", "by n3")
    for node in ring.nodes[:2]:
        node.kill()
    ring[1].restart(daemon=False)
    ring[3].restart()
    cfs.wait_for(lambda: cluster_status(ring[3]).get("awaits_sync")
                 and cluster_status(ring[3])["configuration"]["mode"] == "synced",
                 "n3 is in sync with itself, and shows no quorum", 30, every=0.05)
    early_save = ring[3].spawn("cp", "/etc/pve/corosync.conf", "/etc/pve/early.cfg")
    cfs.wait_for(lambda: cluster_status(ring[3])["held"], "the save waits", 30, every=0.05)
    ring[1].start_daemon()
    assert early_save.wait(30) == 0
    cfs.wait_for(lambda: os.lstat(f"{ring[3].tree}/local").st_mode & 0o200, "n3 shows quorum", 30)
    assert cfs.read(f"{ring[3].tree}/missed.cfg") == b"by n3" and content(ring[1], "early.cfg")


@pytest.mark.long
@pytest.mark.seconds(900)
@pytest.mark.parametrize("qdevice", [False, True])
def test_two_nodes_that_run_in_turns_report_nothing(qdevice):
    """In each cycle one node saves alone, and the other only runs a backup, for longer."""
    def run_alone(node):
        node.restart()
        if not qdevice:
            force_quorum(node)
        await_group(node)

    def shut_down(node):
        node.corosync.end(signal.SIGTERM)
        node.stop_daemon()
        node.kill()

    with cluster.Cluster(2, agents=False, qdevice=qdevice) as ring:
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        cfs.wait_for(lambda: content(ring[1], "cluster-id"), "the cluster ID", 30, every=0.1)
        save(ring[1], GUEST("n1"), "memory: 512\n")
        ring.first_snapshots = snapshots(ring)
        for cycle in range(10):
            saver, other = ring.nodes[cycle % 2], ring.nodes[1 - cycle % 2]
            for node in ring.nodes:
                shut_down(node)
            run_alone(saver)
            save(saver, "cycle.cfg", str(cycle))
            shut_down(saver)
            run_alone(other)
            save(other, GUEST("n1"), "memory: 512\nlock: backup\n")
            save(other, GUEST("n1"), "memory: 512\n")
            beat(other, 20 * (cycle % 3))
            saver.restart()
            await_group(*ring.nodes, ack_limit="none")
            assert content(other, "cycle.cfg") == str(cycle)
            assert_no_report(ring)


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
    for number in range(70):
        restart_daemon(ring[2])
        await_group(ring[1], ring[2])
        save(ring[1], "nodes/n1/lrm_status", str(number))
    ring[3].restart()
    await_group(*ring.nodes)
    await_forks(ring.nodes, 1)
    cfsgate(ring[3], "merge")
    assert content(ring[1], "alone.cfg") and content(ring[3], "together.cfg") == ""
