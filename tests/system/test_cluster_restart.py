# SPDX-License-Identifier: Apache-2.0
"""Daemons that return at different times displace no save, and report no false success."""
import contextlib
import errno
import os
import signal
import subprocess

import pytest

import cfs
import cluster
import nfs_rpc
from harness import prerequisites, services
from harness.clusters import connect_over_nfs
from harness.forks import await_group, cluster_status, content, save

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

WAITED = "waiting for other daemons"
GAVE_UP = "serving without other daemons"
ADD_USER = """cd /etc/pve; mkdir priv/lock/file-user_cfg; users=$(cat user.cfg)
    echo "$users bob" >user.cfg.tmp.1; mv user.cfg.tmp.1 user.cfg; rmdir priv/lock/file-user_cfg"""
# Each exits with its errno. They use different directories, because the kernel locks those.
CALLS = {"rename": "os.rename('rename/f.tmp.1', 'rename/f')",
         "unlink": "os.unlink('unlink/f')",
         "mkdir": "os.mkdir('mkdir/d')",
         "close": "file = os.open('close/f', os.O_WRONLY); os.write(file, b'new'); os.close(file)"}
LATE_CLOSE = ("os.mkfifo('/run/close'); file = os.open('open/f', os.O_WRONLY); "
              "os.write(file, b'new'); open('/run/close').read(); os.close(file)")
CALLER = """import os, sys
os.chdir('/etc/pve')
try:
    {}
except OSError as error:
    sys.exit(error.errno)"""
BEFORE = {"rename/f.tmp.1": "new", "unlink/f": "old", "mkdir/f": "old", "close/f": "old",
          "nfs/f.tmp.1": "new", "open/f": "old"}


@pytest.fixture
def ring(request):
    """Only the test writes, because any change would end a wait."""
    with services.Cluster(3, agents=False, daemon=getattr(request, "param", ())) as made:
        for node in made.nodes:
            node.start_service()
        await_group(*made.nodes)
        os.makedirs(f"{made[1].tree}/priv/lock")
        yield made


def log_after(node, position):
    return cfs.read(node.log_path("daemon"))[position:].decode()


def log_end(node):
    return os.path.getsize(node.log_path("daemon"))


def await_waiting(node, *awaited):
    """Returns once the node waits for exactly these daemons."""
    reason = "waiting up to 10 s for the daemon of " + ", ".join(
        f"node {other.number} ({other.name})" for other in awaited)

    def is_waiting():
        status = cluster_status(node)
        return status.get("why_not_quorate") == reason and not status["quorate"]
    cfs.wait_for(is_waiting, f"{node.name} is {reason}", 30, every=0.05)


def return_first_without_alice(n1, n2, n3):
    """Leaves only n1 running. It has missed the last save."""
    save(n1, "user.cfg", "root")
    n1.suspend_service()
    await_group(n2, n3)
    save(n2, "user.cfg", "root alice")
    n2.suspend_service()
    n3.suspend_service()
    n1.start_service()


def assert_no_fork(ring):
    await_group(*ring.nodes)
    assert not any(cluster_status(node)["forks"] for node in ring.nodes)


# --- The wait for other daemons ---

def test_the_first_daemon_to_return_holds_locks_until_it_has_the_last_save(ring):
    n1, n2, n3 = ring.nodes
    return_first_without_alice(n1, n2, n3)
    edit = n1.spawn("bash", "-ec", ADD_USER)
    await_waiting(n1, n2, n3)
    n2.start_service()
    n3.start_service()
    assert edit.wait(30) == 0, n1.log("spawn")
    assert_no_fork(ring)
    assert content(n2, "user.cfg") == "root alice bob\n"


def test_a_returning_majority_waits_for_the_daemon_that_saved_alone(ring):
    n1, n2, n3 = ring.nodes
    start = log_end(n1)
    n2.suspend_service()
    n3.suspend_service()
    await_group(n1)
    save(n1, "user.cfg", "alice")
    assert WAITED not in log_after(n1, start)
    n1.suspend_service()

    n2.start_service()
    n3.start_service()
    edit = n2.spawn("bash", "-ec", ADD_USER)
    await_waiting(n2, n1)
    n1.start_service()
    assert edit.wait(30) == 0, n2.log("spawn")
    assert_no_fork(ring)
    assert content(n3, "user.cfg") == "alice bob\n"


def test_a_node_that_has_lost_corosync_waits_for_the_daemons_of_its_ring(ring):
    n1, n2, n3 = ring.nodes
    n1.corosync.end(signal.SIGTERM)
    await_group(n2, n3)
    save(n2, "user.cfg", "alice")
    n2.suspend_service()
    n3.suspend_service()

    n1.start_corosync()
    await_waiting(n1, n2, n3)
    edit = n1.spawn("bash", "-ec", ADD_USER)
    cfs.wait_for(lambda: cluster_status(n1)["held"], "the lock waits", 30, every=0.05)
    n2.start_service()
    n3.start_service()
    assert edit.wait(30) == 0, n1.log("spawn")
    assert_no_fork(ring)
    assert content(n3, "user.cfg") == "alice bob\n"


def test_a_lone_daemon_serves_after_the_wait_and_spares_the_next_one_its_own(ring):
    n1, n2, n3 = ring.nodes
    save(n1, "user.cfg", "alice")
    for node in ring.nodes:
        node.suspend_service()
    starts = [log_end(n1), log_end(n2)]

    n1.start_service()
    assert n1.spawn("bash", "-ec", ADD_USER).wait(30) == 0, n1.log("spawn")
    assert f"{GAVE_UP}: node IDs 2, 3" in log_after(n1, starts[0])
    assert "cluster not ready" not in log_after(n1, starts[0])

    n2.start_service()
    assert cfs.read(f"{n2.tree}/user.cfg") == b"alice bob\n"
    assert GAVE_UP not in log_after(n2, starts[1])


@pytest.mark.needs(prerequisites.fuse_resend)
def test_crashes_during_the_wait_neither_prolong_it_nor_cost_the_mount(ring):
    n1 = ring[1]
    save(n1, "user.cfg", "alice")
    for node in ring.nodes:
        node.suspend_service()
    n1.start_service()
    edit = n1.spawn("bash", "-ec", ADD_USER)
    await_waiting(n1, *ring.nodes[1:])
    report = n1.cfsgate("status", check=False).stdout
    assert "waiting up to 10 s" in report and edit.alive(), report

    for _ in range(4):
        # A process would have to live for 10 s to end a wait of its own.
        with contextlib.suppress(subprocess.TimeoutExpired):
            edit.wait(6)
            break
        n1.crash_service()
        n1.start_service()
    assert not edit.alive() and edit.wait() == 0, n1.log("daemon")
    assert content(n1, "user.cfg") == "alice bob\n"


def test_a_flapping_link_causes_only_one_wait_for_a_stopped_daemon(ring):
    n1, n2, n3 = ring.nodes
    n2.suspend_service()
    n3.suspend_service()
    await_group(n1)
    start = log_end(n1)
    for text in ("alice", "bob"):
        ring.partition([1], [2, 3])
        cfs.wait_for(lambda: not cluster_status(n1)["quorate"], "n1 has lost quorum", 30, every=0.1)
        ring.heal()
        cfs.wait_for(lambda: cluster_status(n1)["quorate"], "n1 shows quorum", 60, every=0.1)
        save(n1, "user.cfg", text)
    assert log_after(n1, start).count(WAITED) == 1


def test_cat_waits_for_the_cluster_as_put_does(ring):
    n1, n2, n3 = ring.nodes
    return_first_without_alice(n1, n2, n3)
    await_waiting(n1, n2, n3)
    cat = n1.spawn(cfs.program("cfsgate"), "cat", "user.cfg")
    cfs.wait_for(lambda: not cat.alive() or cluster_status(n1)["held"], "cat waits", 30, every=0.05)
    n2.start_service()
    n3.start_service()
    assert cat.wait(30) == 0 and "root alice" in n1.log("spawn")


# --- Calls that are sent again ---

@pytest.mark.needs(prerequisites.fuse_resend)
def test_an_overwrite_that_waits_through_a_handover_still_truncates(ring):
    n1, n2, n3 = ring.nodes
    save(n1, "f", "a longer text")
    n2.pause_daemon()
    n3.suspend_service()
    cfs.wait_for(lambda: cluster_status(n1)["configuration"]["mode"] != "synced",
                 "the state sync waits for n2", 30, every=0.05)
    writer = n1.spawn("sh", "-c", "printf new >/etc/pve/f")
    cfs.wait_for(lambda: cluster_status(n1)["held"], "the write waits", 30, every=0.05)
    n1.suspend_service()
    n2.resume_daemon()

    n1.start_service()
    assert writer.wait(30) == 0, n1.log("spawn")
    assert content(n1, "f") == "new"


class Interrupted:
    """Calls that n1 has applied. They wait for the paused n2 and n3 when its daemon crashes."""

    def __init__(self, ring):
        self.node = n1 = ring[1]
        for path, text in BEFORE.items():
            save(n1, path, text)
        cfs.wait_for(lambda: content(n1, "cluster-id"), "the cluster has an ID", 30, every=0.1)
        await_group(*ring.nodes)
        for node in ring.nodes[1:]:
            node.pause_daemon()
        version = n1.status()["tree"]["version"]
        self.writer = n1.spawn("/usr/bin/python3", "-c", CALLER.format(LATE_CLOSE))
        self.callers = {name: n1.spawn("/usr/bin/python3", "-c", CALLER.format(call))
                        for name, call in CALLS.items()}
        with connect_over_nfs(n1) as connection:
            directory = connection.walk("nfs")
            self.request = nfs_rpc.request(7, "rename", directory, "f.tmp.1", directory, "f",
                                           credential=connection.credential)
            connection.socket.sendall(self.request)
            cfs.wait_for(lambda: n1.status()["tree"]["version"] == version + len(CALLS) + 2,
                         "n1 has applied all calls", 30, every=0.05)
            closer = self.callers["close"].pid
            cfs.wait_for(lambda: cfs.read(f"/proc/{closer}/syscall").split()[0] == b"3",
                         "the close waits", 30, every=0.05)
            n1.crash_service()

    def results(self):
        found = {name: caller.wait(60) for name, caller in self.callers.items()}
        return found | {"nfs": self.retransmit()}

    def retransmit(self):
        cfs.wait_for(lambda: cluster_status(self.node), "n1 has started", 30, every=0.05)
        with connect_over_nfs(self.node) as connection:
            connection.socket.sendall(self.request)
            return connection.take(("rename", 7))["status"]

    def close(self):
        """A file that was written before the crash, but whose close was not in flight."""
        cfs.write(f"{self.node.root}/run/close", b"")
        return self.writer.wait(60)


def all_calls(result):
    """NFS3ERR_IO has the value of EIO."""
    return dict.fromkeys([*CALLS, "nfs"], result)


with_majority = pytest.mark.parametrize("ring", [["--ack=majority"]], indirect=True, ids=["ack"])
needs_resend = pytest.mark.needs(prerequisites.fuse_resend)


@with_majority
@needs_resend
def test_resent_calls_fail_if_the_state_sync_discards_their_changes(ring):
    n1, n2, n3 = ring.nodes
    calls = Interrupted(ring)
    n1.corosync.end(signal.SIGTERM)
    for node in (n2, n3):
        node.crash_service()
    for node in (n2, n3):
        node.start_service()
    await_group(n2, n3)
    save(n2, "later", "")
    n1.start_corosync()
    ring.wait_quorate()

    n1.start_service()
    assert calls.results() == all_calls(errno.EIO)
    assert {path: content(n1, path) for path in BEFORE} == BEFORE
    # The process that has seen the state sync is not the only one that knows.
    n1.suspend_service()
    n1.start_service()
    assert calls.retransmit() == errno.EIO
    assert calls.close() == errno.EIO


@with_majority
@needs_resend
def test_resent_calls_succeed_if_the_state_sync_keeps_their_changes(ring):
    n1, n2, n3 = ring.nodes
    calls = Interrupted(ring)
    for node in (n2, n3):
        node.resume_daemon()
    await_group(n2, n3)
    save(n2, "rename/f", "replaced since")

    n1.start_service()
    assert calls.results() == all_calls(0)
    n1.suspend_service()
    save(n2, "later", "")
    n1.start_service()
    assert calls.retransmit() == nfs_rpc.OK
    assert calls.close() == 0
    assert [content(n3, f"{name}/f") for name in ("rename", "unlink", "close", "nfs", "open")] == [
        "replaced since", None, "new", "new", "new"]


@pytest.mark.long
@with_majority
@needs_resend
@pytest.mark.parametrize("lacks", ["quorum", "a majority of daemons"])
def test_resent_calls_fail_if_nobody_can_confirm_their_changes(ring, lacks):
    n1, n2, n3 = ring.nodes
    calls = Interrupted(ring)
    for node in (n2, n3):
        node.crash_service()
    if lacks == "quorum":
        n2.kill()
        n3.kill()
        ring.wait_ring([1], quorate=False)

    n1.start_service()
    assert calls.results() == all_calls(errno.EIO)


# --- Opens in flight ---

REPEATER = """import os
os.chdir('/etc/pve')
os.nice({nice})
while not os.path.exists('done'):
    {call}"""


def test_files_that_other_nodes_keep_replacing_open_during_handovers(ring):
    """The kernel tries an open twice, and a handover can fall between a slow caller's tries."""
    n1, n2, n3 = ring.nodes
    callers = []
    for number in range(8):
        path = f"{number}/shared"
        os.mkdir(f"{n1.tree}/{number}")
        save(n1, path, "first")
        n2.exec(cfs.program("cfsgate"), "sync", check=True)
        replace = f"os.mknod('{path}.tmp'); os.rename('{path}.tmp', '{path}')"
        read = f"open('{path}').close()"
        callers += [n2.spawn("python3", "-c", REPEATER.format(nice=0, call=replace)),
                    n1.spawn("python3", "-c", REPEATER.format(nice=19, call=read))]
    for _ in range(30 if cfs.LONG else 8):
        n1.suspend_service()
        n1.start_service()
        await_group(n1, n2, n3)
    save(n2, "done", "")
    assert not any(caller.wait(60) for caller in callers), n1.log("spawn") + n2.log("spawn")
