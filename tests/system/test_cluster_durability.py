# SPDX-License-Identifier: Apache-2.0
"""Acknowledged changes survive stalled and full disks. See also test_random_faults.py."""
import contextlib
import errno
import os
import shutil
import signal
import threading
import time

import pytest

import cfs
import cluster
from harness import findings, power_cuts
from harness.forks import await_group, cfsgate, cluster_status, content, restart_daemon, save

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster")]

INODES = 256


@contextlib.contextmanager
def saving(nodes, directory):
    """Saves new files on each node. Yields the list of those that were acknowledged."""
    acknowledged = []
    stop = threading.Event()

    def run(tree, name):
        for number in range(10**6):
            path = f"{directory}/{name}-{number}"
            with contextlib.suppress(OSError):
                cfs.replace(f"{tree}/{path}", path.encode())
                acknowledged.append(path)
            if stop.wait(0.03):
                return

    os.mkdir(f"{nodes[0].tree}/{directory}")
    threads = [threading.Thread(target=run, args=(node.tree, node.name)) for node in nodes]
    for thread in threads:
        thread.start()
    try:
        cfs.wait_for(lambda: len(acknowledged) >= 10, "some saves", 60)
        yield acknowledged
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def missing(node, paths):
    cfsgate(node, "sync")
    return [path for path in paths
            if not os.path.exists(f"{node.tree}/{path}")
            or cfs.read(f"{node.tree}/{path}") != path.encode()]


@pytest.mark.long
@pytest.mark.seconds(900)
def test_a_sealed_save_survives_a_power_failure_without_its_writer(tmp_path):
    """One node that has sealed the saves returns first, with one whose disk never stored them."""
    with power_cuts.Cluster(3, agents=False) as ring:
        start_with_stall_files(ring, tmp_path)
        (tmp_path / "n3").touch()
        (tmp_path / "n3.writes").touch()
        with saving([ring[1]], "sealed") as acknowledged:
            pass
        assert cluster_status(ring[1])["ack_limit"] == "none"
        save(ring[2], "nodes/n2/lrm_status", "flushed")
        save(ring[2], "flushes-the-heartbeat", "")
        save(ring[2], "nodes/n2/lrm_status", "not flushed")
        power_cuts.cut_power(*ring.nodes)
        for node in ring.nodes[1:]:
            node.restart()
        await_group(ring[2], ring[3])
        assert missing(ring[3], acknowledged) == []
        assert content(ring[3], "nodes/n2/lrm_status") in ("flushed", "not flushed")
        ring[1].restart()
        await_group(*ring.nodes, ack_limit="none")
        assert missing(ring[1], acknowledged) == []
        for node in ring.nodes:
            cfs.wait_for(lambda: node.exec(cfs.program("cfsgate"), "status").returncode == 0,
                         "no fork is reported", 30, every=0.3)


def start_with_stall_files(ring, directory):
    """A node's flushes stall while the directory has a file with its name."""
    shim = ["env", f"LD_PRELOAD={cfs.program('stall_shim.so')}"]
    for node in ring.nodes:
        node.start_daemon(command=[*shim, f"STALL_FILE={directory}/{node.name}",
                                   *ring.daemon_command])
    await_group(*ring.nodes, ack_limit="none")


@pytest.mark.seconds(300)
def test_stalled_disks_and_missing_daemons(tmp_path):
    with cluster.Cluster(3, agents=False) as ring:
        start_with_stall_files(ring, tmp_path)
        save(ring[1], "nodes/n1/lrm_status", "0")
        save(ring[3], "nodes/n3/lrm_status", "0")
        os.makedirs(f"{ring[3].tree}/priv/lock/ha_agent_n3_lock")

        (tmp_path / "n3").touch()
        with saving(ring.nodes[:2], "one-stalled") as acknowledged:
            cfs.wait_for(lambda: len(acknowledged) > 5, "saves without n3", 30)
        # A renewal that waited for the disk would get n3 fenced.
        os.utime(f"{ring[3].tree}/priv/lock/ha_agent_n3_lock", (0, int(time.time())))
        save(ring[3], "nodes/n3/lrm_status", "1")
        assert missing(ring[3], acknowledged) == []
        (tmp_path / "n3.writes").touch()
        assert cluster_status(ring[1])["ack_limit"] == "none"

        (tmp_path / "n2").touch()
        save(ring[1], "nodes/n1/lrm_status", "1")
        assert cluster_status(ring[1])["ack_limit"] == "none", "HA status waited for other disks"
        save(ring[1], "two-stalled", "saved")
        cfs.wait_for(lambda: "not flushing their disks" in cfsgate(ring[1], "status", code=None),
                     "the weaker guarantee is shown", every=0.1)
        with findings.shown(ring[3], "apply-lag"), findings.shown(ring[2], "writes-stalled"):
            for name in ("n2", "n3", "n3.writes"):
                (tmp_path / name).unlink()
        await_group(*ring.nodes, ack_limit="none")
        assert missing(ring[3], acknowledged) == []

        for node in ring.nodes[1:]:
            node.stop_daemon()
        await_group(ring[1], ack_limit="too_few_daemons")
        save(ring[1], "alone", "saved")
        restart_daemon(ring[1], "--ack", "majority")
        await_group(ring[1])
        with cfs.raises(errno.EACCES):
            save(ring[1], "alone", "refused")
        save(ring[1], "nodes/n1/lrm_status", "2")
        assert "Configuration changes are refused" in cfsgate(ring[1], "status", code=1)
        with findings.shown(ring[1], "no-majority"):
            ring[2].start_daemon()
        await_group(ring[1], ring[2], ack_limit="none")
        save(ring[1], "again", "saved")
        assert content(ring[2], "alone") == "saved"


@pytest.mark.long
@pytest.mark.seconds(300)
def test_a_heartbeat_that_waits_for_the_disk_is_a_problem(tmp_path):
    with cluster.Cluster(3, agents=False) as ring:
        start_with_stall_files(ring, tmp_path)
        save(ring[1], "nodes/n1/lrm_status", "0")
        cfsgate(ring[3], "sync")
        (tmp_path / "n3.writes").touch()
        save(ring[1], "nodes/n1/lrm_status", "1")
        with findings.shown(ring[3], "writes-stalled"):
            (tmp_path / "n3.writes").unlink()


@pytest.mark.seconds(300)
def test_a_stalled_disk_keeps_its_locks_through_membership_changes(tmp_path):
    with cluster.Cluster(3, agents=False) as ring:
        start_with_stall_files(ring, tmp_path)
        lock = f"{ring[3].tree}/priv/lock/ha_agent_n3_lock"
        os.makedirs(lock)
        save(ring[3], "nodes/n3/lrm_status", "0")
        (tmp_path / "n3").touch()
        for beat in ("1", "2"):
            restart_daemon(ring[2])
            await_group(*ring.nodes)
            save(ring[1], "saved", beat)
            os.utime(lock, (0, int(time.time())))
            save(ring[3], "nodes/n3/lrm_status", beat)
            assert cfs.read(f"{ring[3].tree}/saved") == beat.encode()
        assert cluster_status(ring[3])["configuration"]["leaves"] == 0

        (tmp_path / "n3").unlink()
        restart_daemon(ring[1], "--ack", "majority")
        ring[2].stop_daemon()
        await_group(ring[1], ring[3], ack_limit="none")
        save(ring[1], "saved", "with the vote of n3")


@pytest.mark.long
@pytest.mark.seconds(300)
def test_a_stalled_disk_keeps_its_locks_when_its_only_peer_leaves(tmp_path):
    with cluster.Cluster(2, agents=False, qdevice=True) as ring:
        start_with_stall_files(ring, tmp_path)
        lock = f"{ring[2].tree}/priv/lock/ha_agent_n2_lock"
        os.makedirs(lock)
        save(ring[2], "nodes/n2/lrm_status", "0")
        (tmp_path / "n2").touch()
        ring[1].corosync.end(signal.SIGTERM)
        ring[1].kill()
        ring.wait_ring([2])
        await_group(ring[2])
        os.utime(lock, (0, int(time.time())))
        save(ring[2], "nodes/n2/lrm_status", "1")
        (tmp_path / "n2").unlink()
        save(ring[2], "saved", "alone")


@contextlib.contextmanager
def without_inodes(node):
    """Existing files stay writable, so the node stays in the group."""
    filler = node.state / "filler"
    filler.mkdir()
    with cfs.raises(errno.ENOSPC):
        for number in range(INODES * 2):
            (filler / str(number)).touch()
    yield
    shutil.rmtree(filler)


@pytest.mark.seconds(300)
def test_a_disk_that_was_full_costs_neither_rank_nor_vote():
    with power_cuts.Cluster(3, mebibytes=128, inodes=INODES, agents=False) as ring:
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        save(ring[1], "saved", "by all")
        with without_inodes(ring[2]):
            ring[2].stop_daemon()
        assert (ring[2].state / "lineage").exists()
        ring[2].start_daemon()
        await_group(*ring.nodes, ack_limit="none")

        with without_inodes(ring[2]):
            ring[3].stop_daemon()
            cfs.wait_for(lambda: "cannot record the epoch" in ring[2].log("daemon"), "n2 fails", 30)

        def is_confirmed():
            save(ring[1], "saved", "again")
            return ("counts toward a majority again" in ring[2].log("daemon")
                    and cluster_status(ring[1])["ack_limit"] == "none")
        cfs.wait_for(is_confirmed, "n2 counts again", 30, every=0.3)
        assert is_confirmed()
