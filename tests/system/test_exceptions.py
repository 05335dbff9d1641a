# SPDX-License-Identifier: Apache-2.0
"""No exception in any thread takes the tree away.

`new` throws on one thread after the other (tests/support/throw_shim.cc), at whatever place that thread has
come to, while the tree is in use. Requests may fail meanwhile; afterwards everything is there and works.
"""
import contextlib
import glob
import mmap
import os
import socket
import struct
import subprocess

import pytest

import cfs
import cluster
import nfs_rpc
from cluster import cluster_lab
from harness import findings

pytestmark = pytest.mark.ci

NAME_BYTES = 16
# The thread on which the daemon starts and ends waits in between.
NEVER = {"cfsgated"}
EVERY = (50, 7, 3)  # how many allocations go well before one does not
MOST = 12  # exceptions in a row
ROUNDS = 2


def json_destructors():
    """The address ranges of the code in which the shim must not throw."""
    symbols = cfs.run("nm", "--print-size", cfs.program("cfsgated"), check=True).stdout
    ranges = [[int(word, 16) for word in line.split()[:2]]
              for line in symbols.splitlines() if "json_value7destroy" in line]
    assert 0 < len(ranges) <= 16, ranges
    return b"".join(struct.pack("II", *one) for one in ranges)


class Thrower:
    def __init__(self, path):
        with open(path, "wb") as file:
            file.write((bytes(NAME_BYTES + 16) + json_destructors()).ljust(4096, b"\0"))
        with open(path, "r+b") as file:
            self.memory = mmap.mmap(file.fileno(), 4096)
        self.environment = {"LD_PRELOAD": cfs.program("throw_shim.so"), "THROW_FILE": path}

    @contextlib.contextmanager
    def on(self, thread, every, most=MOST):
        orders = struct.pack("IIII", 0, most, 0, 0)
        self.memory[:NAME_BYTES + len(orders)] = thread.encode().ljust(NAME_BYTES, b"\0") + orders
        self.memory[NAME_BYTES:NAME_BYTES + 4] = struct.pack("I", every)
        try:
            yield
        finally:
            self.memory[NAME_BYTES:NAME_BYTES + 4] = struct.pack("I", 0)

    def thrown(self):
        return struct.unpack_from("I", self.memory, NAME_BYTES + 12)[0]


def threads_of(daemon):
    names = set()
    for path in glob.glob(f"/proc/{daemon.pid}/task/*/comm"):
        with contextlib.suppress(OSError), open(path) as file:
            names.add(file.read().strip())
    return sorted(names - NEVER)


def use(top, number):
    """Every kind of request, whatever comes of it. A request without an answer would hang."""
    def attempt(function, *arguments):
        with contextlib.suppress(OSError):
            function(*arguments)

    attempt(os.mkdir, f"{top}/d{number}")
    attempt(cfs.write, f"{top}/d{number}/f", b"x" * 5000)
    attempt(cfs.replace, f"{top}/d{number}/f", b"y")
    attempt(cfs.read, f"{top}/d{number}/f")
    attempt(os.listdir, f"{top}/d{number}")
    attempt(os.stat, f"{top}/d{number}/f")
    attempt(os.utime, f"{top}/d{number}/f", (5, 5))
    attempt(os.rename, f"{top}/d{number}/f", f"{top}/d{number}/g")
    attempt(os.unlink, f"{top}/d{number}/g")
    attempt(cfs.read, f"{top}/.version")
    attempt(os.rmdir, f"{top}/d{number}")


def change_at_once(port, timeout=5):
    """Two changes in one packet: those of NFS that come alone need no thread of their own."""
    with contextlib.suppress(OSError, AssertionError, nfs_rpc.RpcError), \
            nfs_rpc.as_root(port, timeout=timeout) as connection:
        # Close with a reset, or hundreds of calls would leave all reserved ports in TIME_WAIT.
        connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        root = connection.mnt()
        for procedure in ("mkdir", "rmdir"):
            calls = {name: next(connection.xids) for name in ("one", "other")}
            connection.socket.sendall(b"".join(
                nfs_rpc.request(number, procedure, root, name, credential=connection.credential)
                for name, number in calls.items()))
            for number in calls.values():
                connection.receive(number)


def use_other_doors(daemon, port):
    """By the control socket and by NFS."""
    for command in (["put", "/other"], ["ls", "/"], ["cat", "/stays"], ["rm", "/other"]):
        # The client goes on asking while the store is on its way back after an exception.
        with contextlib.suppress(subprocess.TimeoutExpired):
            cfs.cfsgate("nfs", command[0], "--port", port, *command[1:], data=b"z", timeout=5)
    change_at_once(port)
    for command in (["status"], ["put", "another"], ["ls"], ["rm", "another"]):
        daemon.client(*command, data=b"z", check=False)


@pytest.mark.seconds(300)
def test_no_exception_in_any_thread_takes_the_tree_away(make_daemon, tmp_path):
    thrower = Thrower(f"{tmp_path}/orders")
    daemon = make_daemon(environment=thrower.environment, nfs=True).start()
    port = int(daemon.status()["nfs"]["addresses"][0].rpartition(":")[2])
    cfs.write(daemon.path("stays"), b"what was there before")
    hit = set()
    for thread in [*threads_of(daemon), "control peer"]:
        for every in EVERY:
            with thrower.on(thread, every):
                for number in range(ROUNDS):
                    cfs.in_child(use, daemon.mount, number, seconds=60)
                use_other_doors(daemon, port)
            assert daemon.alive(), f"an exception in the thread {thread} has ended the daemon\n{daemon.log()}"
            if thrower.thrown():
                hit.add(thread)
        assert cfs.read(daemon.path("stays")) == b"what was there before"
        cfs.wait_for(lambda: not cfs.errno_of(cfs.write, daemon.path("after"), thread.encode()),
                     f"changes are taken again after exceptions in {thread}", 60)
        assert cfs.read(daemon.path("after")) == thread.encode()
    assert hit >= {"fuse-loop", "nfs-loop", "nfs-changes", "control peer"}, hit
    with findings.shown(daemon, "internal-error"):
        daemon.restart()
    daemon.stop()
    daemon.check()


@pytest.mark.seconds(300)
@pytest.mark.parametrize("thread, step", [
    ("nfs-changes", 1), ("control peer", 29),
    pytest.param("nfs-loop", 1, marks=pytest.mark.long),
    pytest.param("fuse-loop", 1, marks=pytest.mark.long)])
def test_the_daemon_survives_an_exception_at_each_allocation(make_daemon, tmp_path, thread, step):
    """A fixed rate rarely hits the few allocations inside a destructor or a C callback."""
    thrower = Thrower(f"{tmp_path}/orders")
    daemon = make_daemon(environment=thrower.environment, nfs=True).start()
    port = int(daemon.status()["nfs"]["addresses"][0].rpartition(":")[2])

    def throws_at(place):
        with thrower.on(thread, place, most=1):
            if thread == "control peer":
                daemon.client("status", check=False)
            elif thread == "fuse-loop":
                cfs.in_child(use, daemon.mount, place, seconds=60)
            else:
                change_at_once(port, timeout=1)
        cfs.wait_for(lambda: not daemon.alive() or not cfs.errno_of(cfs.write, daemon.path("after"), b"x"),
                     f"changes are taken again after allocation {place}", 60)
        assert daemon.alive(), f"allocation {place} has ended the daemon\n{daemon.log()}"
        return thrower.thrown()

    # Which thread does the work depends on timing, so one round without an exception is not the end.
    place = 1
    while any(throws_at(place) for _ in range(20)):
        place += step
    assert place > 10 * step
    with findings.shown(daemon, "internal-error"):
        daemon.restart()
    daemon.stop()
    daemon.check()


@pytest.mark.needs(cluster.why_not)
@pytest.mark.seconds(400)
@pytest.mark.parametrize("threads, rates", [
    pytest.param(("applier",), (1,), id="also while the applier handles one"),
    pytest.param(("cluster", "applier", "journal flush"), (7,), id="each thread"),
    pytest.param(("cluster", "applier", "journal flush"), EVERY, id="each thread and rate",
                 marks=pytest.mark.long)])
def test_an_exception_costs_a_member_the_group_and_nothing_else(threads, rates):
    """It leaves, comes back, and takes the tree of the others. So many exceptions keep it out for longer than
    high availability waits."""
    with cluster.Cluster(3, agents=False) as ring:
        inside = f"{cluster_lab.DISK['conf']}/orders"
        thrower = Thrower(f"{ring[2].disk('conf')}/orders")
        environment = {**thrower.environment, "THROW_FILE": inside}
        ring[1].start_daemon(wait=False)
        ring[3].start_daemon(wait=False)
        ring[2].start_daemon(command=["env", *(f"{name}={value}" for name, value in environment.items()),
                                      *ring.daemon_command])
        for node in ring.nodes:
            node.wait_mounted()
        # Two nodes have quorum without the third, whose threads are idle until it joins them.
        for node in ring.nodes:
            cfs.wait_for(lambda: not cfs.errno_of(cfs.write, f"{node.tree}/stays", b"x"),
                         "changes are taken", 60)
        hit = set()
        for thread in threads:
            for every in rates:
                with thrower.on(thread, every):
                    for number in range(ROUNDS):
                        cfs.in_child(use, ring[2].tree, number, seconds=100)
                        cfs.write(f"{ring[1].tree}/meanwhile", str(number).encode())
                assert ring[2].daemon.alive(), f"{thread}: {ring[2].log('daemon')}"
                if thrower.thrown():
                    hit.add(thread)
            text = thread.encode()
            cfs.wait_for(lambda: not cfs.errno_of(cfs.write, f"{ring[2].tree}/after", text),
                         f"changes are taken again after exceptions in {thread}", 100)
            cfs.wait_for(lambda: cfs.read(f"{ring[3].tree}/after") == text, "the others have it", 60)
        assert hit >= set(threads) - {"journal flush"}, hit
