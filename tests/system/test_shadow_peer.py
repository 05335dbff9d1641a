# SPDX-License-Identifier: Apache-2.0
"""Shadow mode beside real pmxcfs nodes."""
import concurrent.futures
import contextlib
import errno
import os
import random
import shutil
import signal
import time

import pytest

import cfs
import cluster
import machines
from harness import findings, prerequisites, proxmox_tools
from harness.shadows import NodeShadow
from harness.sqlite_writer import read_rows

pytestmark = [pytest.mark.pmxcfs, pytest.mark.needs(machines.why_not, prerequisites.pmxcfs)]

OPERATIONS = 30_000
OPERATIONS_PER_WRITER = 5000
HUNG_SECONDS = 8
PLACES = ("", "d/", "d/e/", "priv/", "priv/lock/", "nodes/n1/qemu-server/", "nodes/n2/lxc/")
# pmxcfs 9.1.6 corrupts its database if a directory has a guest's name, or if renaming a directory
# over another fails. It crashes on a file that was extended from 0 bytes by truncate.
FILES = ("100.conf", "101.conf", "a", "b")
DIRECTORIES = ("d", "e")


@contextlib.contextmanager
def pmxcfs_cluster():
    with cluster.Cluster(3, daemon_command=cluster.forking(os.environ["CFSGATE_PEER"]),
                         agents=False) as ring:
        ring.start_daemons()
        await_writable(ring)
        yield ring


def await_writable(ring):
    def can_write(node):
        with contextlib.suppress(OSError):
            cfs.write(f"{node.tree}/probe", node.name.encode())
            return all(cfs.read(f"{other.tree}/.members").count(b'"online": 1') == 3
                       for other in ring.nodes)
        return False
    cfs.wait_for(lambda: all(map(can_write, ring.nodes)), "all nodes can write", 90, every=0.2)


def act_at_random(tree, seed, done):
    """Appends to `done` for each operation."""
    prng = random.Random(seed)

    def pick(names=FILES):
        return f"{tree}/{prng.choice(PLACES)}{prng.choice(names)}"

    def move_directory():
        moved = f"{tree}/moved-{prng.getrandbits(64)}"
        os.rename(pick(DIRECTORIES), moved)
        os.rmdir(moved)

    def write_at(path):
        with open(path, "r+b", buffering=0) as file:
            file.seek(prng.randrange(300))
            file.write(prng.randbytes(20))

    acts = [lambda: cfs.write(pick(), prng.randbytes(prng.choice([0, 30, 9000]))),
            lambda: cfs.replace(pick(), prng.randbytes(200)),
            lambda: write_at(pick()),
            lambda: os.truncate(pick(), 0),
            lambda: os.rename(pick(), pick()),
            lambda: os.unlink(pick()),
            lambda: os.mkdir(pick(DIRECTORIES)),
            lambda: os.rmdir(pick(DIRECTORIES)),
            move_directory,
            lambda: os.makedirs(f"{tree}/{prng.choice(PLACES)}", exist_ok=True),
            lambda: cfs.set_mtime(pick(FILES + DIRECTORIES),
                                  prng.choice([0, 1_700_000_000, int(time.time())]))]
    for _ in range(OPERATIONS_PER_WRITER):
        try:
            prng.choice(acts)()
        except OSError as error:  # many operations are invalid
            if error.errno in (errno.ENOTCONN, errno.ECONNABORTED):
                return
        done.append(None)


def stop_or_kill(node):
    """pmxcfs 9.1.6 sometimes hangs when it is stopped just after its start."""
    try:
        node.stop_daemon()
    except cluster.cluster_lab.LabError:
        node.kill_daemon()


def await_writers(running, done):
    """pmxcfs 9.1.6 sometimes never answers a rename. Its node is then restarted."""
    while True:
        count = len(done)
        busy = concurrent.futures.wait(running, HUNG_SECONDS).not_done
        if not busy:
            return
        for writer in busy if len(done) == count else ():
            running[writer].daemon.end()
            writer.result()
            running[writer].kill_daemon()


def files_of(directory):
    paths = [os.path.join(parent, name) for parent, _, names in os.walk(directory) for name in names
             if not name.startswith(".")]
    return {os.path.relpath(path, directory): cfs.read(path)
            for path in paths if not os.path.islink(path)}


def check_converged(shadow):
    shadow.await_recording()
    shadow.node.exec("rm", "-rf", "/run/checkout", check=True)
    shadow.client("checkout", "now", "/run/checkout")
    assert files_of(f"{shadow.node.root}/run/checkout") == files_of(shadow.node.tree)


@pytest.mark.seconds(900)
def test_random_operations_with_partitions_and_restarts():
    prng = random.Random(1)
    with pmxcfs_cluster() as ring, concurrent.futures.ThreadPoolExecutor(3) as pool:
        shadows = [NodeShadow(node) for node in ring.nodes]
        done, number = [], 0
        while len(done) < OPERATIONS:
            number += 1
            victim = prng.choice(ring.nodes)
            # pmxcfs 9.1.6 can fail to rejoin if it loses quorum while it writes.
            running = {pool.submit(act_at_random, node.tree, f"{number} {node.name}", done): node
                       for node in ring.nodes if node is not victim}
            if number % 3 == 0:
                ring.partition([], [victim.number])
            elif number % 3 == 1:
                victim.kill_daemon()
            else:
                stop_or_kill(victim)
            await_writers(running, done)
            for node in ring.nodes:
                if node.daemon is None:
                    node.start_daemon()
            ring.heal()
            await_writable(ring)
        for shadow in shadows:
            counts = shadow.counts()
            print(shadow.node.name, counts)
            assert counts["last_differences"] == []
            assert counts["changes"] > OPERATIONS / 10
            check_converged(shadow)


@pytest.mark.seconds(300)
def test_100_saves_a_second_leave_no_gap():
    with pmxcfs_cluster() as ring:
        shadows = [NodeShadow(node) for node in ring.nodes[:2]]
        begin = time.monotonic()
        for number in range(2000):
            time.sleep(max(0, begin + number / 100 - time.monotonic()))
            cfs.replace(f"{ring[1].tree}/{number % 50}.cfg", os.urandom(2000))
        cfs.write(f"{ring[2].tree}/barrier", b"")
        for shadow in shadows:
            counts = shadow.counts()
            assert (counts["gaps"], counts["differences"], counts["transfers"]) == (0, 0, 0), counts
            assert counts["changes"] >= 6000


@pytest.mark.parametrize("mistake", ["rm a b c", "cp a d; cp a e; cp a f"])
def test_undo_does_not_offer_to_reverse_its_own_repair(mistake):
    with pmxcfs_cluster() as ring:
        for directory in ("priv/lock", "files"):
            os.makedirs(f"{ring[1].tree}/{directory}")
        for name in "abc":
            cfs.write(f"{ring[1].tree}/files/{name}", b"old\n")
        shadow = NodeShadow(ring[1])
        ring[1].exec("sh", "-ec", f"cd /etc/pve/files; {mistake}", check=True)
        offered = shadow.client("undo", "files").stdout.partition("--edit ")[2].split()[0]
        assert "neighboring" not in shadow.client("undo", "--edit", offered).stdout
        assert sorted(os.listdir(f"{ring[1].tree}/files")) == ["a", "b", "c"]


@pytest.mark.parametrize("mistake", ["cp a b; cp a c", "echo new > b; echo new > a"])
def test_an_undo_of_an_open_file_is_recorded_as_an_undo(mistake):
    """libfuse renames an open file before it deletes or replaces it."""
    with pmxcfs_cluster() as ring:
        files = f"{ring[1].tree}/files"
        os.makedirs(f"{ring[1].tree}/priv/lock")
        os.mkdir(files)
        cfs.write(f"{files}/a", b"old\n")
        shadow = NodeShadow(ring[1])
        ring[1].exec("sh", "-ec", f"cd /etc/pve/files; {mistake}", check=True)
        with open(f"{files}/{mistake[-1]}", "rb"):
            offered = shadow.client("undo", "files").stdout.partition("--edit ")[2].split()[0]
        assert "neighboring" not in shadow.client("undo", "--edit", offered).stdout
        assert cfs.read(f"{files}/a") == b"old\n"


def test_an_append_directly_after_an_undo_is_its_own_edit():
    with pmxcfs_cluster() as ring:
        os.makedirs(f"{ring[1].tree}/priv/lock")
        path = f"{ring[1].tree}/file"
        cfs.write(path, b"old\n")
        os.utime(path, (1000, 1000))  # undo then ends by setting the time, which is a save in place
        shadow = NodeShadow(ring[1])
        os.unlink(path)
        shadow.client("undo", "file")
        with open(path, "ab") as file:
            file.write(b"new\n")
        shadow.client("undo", "file")
        assert cfs.read(path) == b"old\n"


@pytest.mark.seconds(300)
def test_undo_restore_and_try_write_through_pmxcfs():
    with pmxcfs_cluster() as ring:
        os.makedirs(f"{ring[2].tree}/priv/lock")
        os.makedirs(f"{ring[2].tree}/firewall")
        shadow = NodeShadow(ring[1])
        there = f"{ring[3].tree}/datacenter.cfg"

        def save(path, data):
            cfs.replace(f"{ring[1].tree}/{path}", data)

        def await_content(path, data):
            cfs.wait_for(lambda: cfs.read(path) == data, f"{path} has {data}", 30, every=0.1)

        save("datacenter.cfg", b"keyboard: de\n")
        shadow.client("snapshot", "create", "german")
        cfs.replace(f"{ring[2].tree}/datacenter.cfg", b"keyboard: fr\n")
        await_content(f"{ring[1].tree}/datacenter.cfg", b"keyboard: fr\n")
        assert "+keyboard: fr" in shadow.client("history", "-p", "datacenter.cfg").stdout
        shadow.client("undo", "--yes", "datacenter.cfg")
        await_content(there, b"keyboard: de\n")
        assert "file-datacenter_cfg" in shadow.client("log", "priv/lock").stdout
        assert os.listdir(f"{ring[1].tree}/priv/lock") == []

        os.unlink(f"{ring[1].tree}/datacenter.cfg")
        shadow.client("restore", "--yes", "datacenter.cfg@german")
        assert cfs.read(f"{ring[1].tree}/datacenter.cfg") == b"keyboard: de\n"

        save("firewall/cluster.fw", b"enable: 0\n")
        shadow.client("try", "--for", "5s", "firewall")
        save("firewall/cluster.fw", b"enable: 1\n")
        await_content(f"{ring[1].tree}/firewall/cluster.fw", b"enable: 0\n")

        save("datacenter.cfg", b"keyboard: it\n")
        ring.partition([2, 3], [1])
        ring.wait_ring([1], quorate=False)
        refused = shadow.client("undo", "--yes", "datacenter.cfg", check=False)
        assert refused.returncode == 1 and "quorum" in refused.stdout
        assert shadow.counts()["differences"] == 0


@pytest.mark.seconds(300)
@pytest.mark.parametrize("replace", ["tar -cf /run/state.tar . && tar -xf /run/state.tar",
                                     "mv config.db old.db && cp old.db config.db"])
def test_a_database_that_is_replaced_under_pmxcfs_is_reported(replace):
    with pmxcfs_cluster() as ring:
        shadow, other = NodeShadow(ring[1]), NodeShadow(ring[2])
        ring[1].exec("sh", "-c", f"cd /var/lib/pve-cluster && {replace}", check=True)
        cfs.replace(f"{ring[1].tree}/later", b"1")
        cfs.wait_for(lambda: "was replaced or deleted while pmxcfs"
                     in shadow.client("status", check=False).stdout, "it is reported", every=0.2)
        assert shadow.client("backup", "/run/backup", check=False).returncode == 1
        other.process.end()
        NodeShadow(ring[2])  # The same path on another node is another database.
        stop_or_kill(ring[1])
        ring[1].start_daemon()
        await_writable(ring)
        check_converged(shadow)


def stop_shadow(node):
    process = NodeShadow(node).process
    process.send(signal.SIGSTOP)
    return process


def kill_shadow(node):
    NodeShadow(node).process.end()


def fill_shadows_disk(node):
    node.exec("sh", "-c", "mkdir /run/quota && mount -t tmpfs -o size=100m none /run/quota",
              check=True)
    shadow = NodeShadow(node, store="/run/quota/store")
    node.exec("sh", "-c", "cat /dev/zero >/run/quota/filler")
    cfs.wait_for(lambda: "not recording" in shadow.client("status", check=False).stdout,
                 "the shadow has noticed", 30, every=0.2)


def poll_ipc(node):
    """Connects to pmxcfs regularly, as pvestatd does on a real host.

    The two event loops of pmxcfs race on libqb's static count of expired timers. The IPC loop can
    then sleep until the next connection, and does not notice that pmxcfs has been told to stop.
    """
    node.spawn("sh", "-c", "while sleep 2; do "
               "perl -MPVE::IPCC -e 'PVE::IPCC::ipcc_send_rec(1)' 2>/dev/null; done")


@pytest.mark.seconds(400)
@pytest.mark.needs(prerequisites.proxmox_tools)
@pytest.mark.parametrize("disable", [stop_shadow, kill_shadow, fill_shadows_disk])
def test_a_disabled_shadow_does_not_affect_pmxcfs(disable, tmp_path):
    with machines.Machines(2) as hosts, contextlib.ExitStack() as stack:
        first, second = hosts.nodes
        for node in hosts.nodes:
            proxmox_tools.install(node, os.environ["CFSGATE_PEER"])
            poll_ipc(node)
            node.exec("pvecm", "updatecerts", check=True, timeout=200)
            if stopped := disable(node):
                stack.callback(stopped.send, signal.SIGCONT)
        first.exec("pvecm", "create", "lab", check=True, timeout=200)
        cfs.wait_for(lambda: first.exec("touch", "/etc/pve/probe").returncode == 0,
                     "quorum", 60, 0.2)
        second.exec("pvecm", "add", "n1", "--use_ssh", "1", check=True, timeout=200)
        for number in range(500):  # several checkpoints
            cfs.replace(f"{second.tree}/saved", b"%d" % number)
        cfs.write(f"{first.tree}/barrier", b"")

        first.exec("systemctl", "stop", "pve-cluster", check=True)
        rows = read_rows(shutil.copy(f"{first.disk()}/config.db", tmp_path))
        assert [row.data for row in rows.values() if row.name == "saved"] == [b"499"]


def test_the_status_shows_whether_pmxcfs_serves():
    with pmxcfs_cluster() as ring:
        node = ring[1]
        shadow = NodeShadow(node)
        changes = shadow.counts()["changes"]
        shadow.client("status")
        assert shadow.counts()["changes"] == changes
        ring.partition([1], [2, 3])
        with findings.shown(node, "pmxcfs-no-quorum"):
            ring.heal()
        node.stop_daemon()
        with findings.shown(node, "pmxcfs-unavailable"):
            node.start_daemon()
