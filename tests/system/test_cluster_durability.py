# SPDX-License-Identifier: Apache-2.0
"""Acknowledged changes survive pulled cables, power failures and stalled disks."""
import contextlib
import errno
import os
import pathlib
import random
import shutil
import signal
import tempfile
import threading
import time
import uuid

import pytest

import cfs
import cluster
from harness import findings
from harness.forks import await_group, cfsgate, cluster_status, content, restart_daemon, save

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster")]

SERIES = range(4 if cfs.LONG else 1)
CABLE_PULLS = 50 if cfs.LONG else 2
POWER_FAILURES = 13 if cfs.LONG else 2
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


@pytest.mark.seconds(1500)
@pytest.mark.parametrize("seed", SERIES)
def test_pulled_cables_lose_nothing(seed):
    prng = random.Random(seed)
    with cluster.Cluster(3) as ring:
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        for number in range(CABLE_PULLS):
            victim = prng.choice(ring.nodes)
            with saving(ring.nodes, f"round{number}") as acknowledged:
                ring.partition([], [victim.number])
                ring.wait_ring([victim.number], quorate=False)
            ring.heal()
            await_group(*ring.nodes, ack_limit="none")
            assert missing(victim, acknowledged) == []


def boot(node, boot_id):
    node.restart(daemon=False)
    node.exec("mount", "--bind", boot_id, "/proc/sys/kernel/random/boot_id", check=True)
    node.start_daemon(wait=False)


@contextlib.contextmanager
def cluster_on_images():
    """Yields the cluster, and a function that cuts the power of all nodes."""
    def mount(node):
        cfs.run("mount", "-o", "loop", images / node.name, node.disk(), check=True)

    def cut_power():
        for node in ring.nodes:
            node.daemon.send(9)
        for node in ring.nodes:
            # The image lacks what is only in the page cache.
            cfs.run("cp", "--sparse=always", images / node.name, images / "copy", check=True)
            node.kill()
            cfs.run("umount", "-l", node.disk(), check=True)
            (images / "copy").replace(images / node.name)
            mount(node)
        (images / "boot_id").write_text(f"{uuid.uuid4()}\n")
        return images / "boot_id"

    with tempfile.TemporaryDirectory(prefix="cfsgate-images-") as directory:
        images = pathlib.Path(directory)
        ring = cluster.Cluster(3, agents=False)
        for node in ring.nodes:
            os.makedirs(node.disk())
            cfs.run("mkfs.ext4", "-q", "-N", INODES, images / node.name, "128M", check=True)
            mount(node)
        with ring:
            try:
                yield ring, cut_power
            finally:
                for node in ring.nodes:
                    node.kill()
                    cfs.run("umount", "-l", node.disk())


@pytest.mark.seconds(900)
@pytest.mark.parametrize("seed", SERIES)
def test_power_failures_of_all_nodes_lose_nothing(seed):
    prng = random.Random(seed)
    with cluster_on_images() as (ring, cut_power):
        ring.start_daemons()
        await_group(*ring.nodes)
        for number in range(POWER_FAILURES):
            writer, *others = prng.sample(ring.nodes, 3)
            with saving([writer], f"round{number}") as acknowledged:
                writer.daemon.send(9)
            boot_id = cut_power()
            for node in others:
                boot(node, boot_id)
            await_group(*others)
            assert missing(others[0], acknowledged) == []
            boot(writer, boot_id)
            await_group(*ring.nodes)
            assert missing(writer, acknowledged) == []


@pytest.mark.long
@pytest.mark.seconds(900)
def test_a_sealed_save_survives_a_power_failure_without_its_writer(tmp_path):
    """One node that has sealed the saves returns first, with one whose disk never stored them."""
    with cluster_on_images() as (ring, cut_power):
        start_with_stall_files(ring, tmp_path)
        (tmp_path / "n3").touch()
        (tmp_path / "n3.writes").touch()
        with saving([ring[1]], "sealed") as acknowledged:
            pass
        assert cluster_status(ring[1])["ack_limit"] == "none"
        save(ring[2], "nodes/n2/lrm_status", "flushed")
        save(ring[2], "flushes-the-heartbeat", "")
        save(ring[2], "nodes/n2/lrm_status", "not flushed")
        boot_id = cut_power()
        for node in ring.nodes[1:]:
            boot(node, boot_id)
        await_group(ring[2], ring[3])
        assert missing(ring[3], acknowledged) == []
        assert content(ring[3], "nodes/n2/lrm_status") in ("flushed", "not flushed")
        boot(ring[1], boot_id)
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
    filler = pathlib.Path(node.disk(), "filler")
    filler.mkdir()
    with cfs.raises(errno.ENOSPC):
        for number in range(INODES * 2):
            (filler / str(number)).touch()
    yield
    shutil.rmtree(filler)


@pytest.mark.seconds(300)
def test_a_disk_that_was_full_costs_neither_rank_nor_vote():
    with cluster_on_images() as (ring, _):
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        save(ring[1], "saved", "by all")
        with without_inodes(ring[2]):
            ring[2].stop_daemon()
        assert os.path.exists(f"{ring[2].disk()}/lineage")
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
