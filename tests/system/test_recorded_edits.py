# SPDX-License-Identifier: Apache-2.0
"""Each recorded operation is one edit, which undo reverses or refuses: on the writing node, on
another node, and in shadow mode."""
import dataclasses
import os
import time

import pytest

import cfs
import cluster
import machines
from harness import forks, prerequisites, recorded_undo, recordings, replay
from harness.pve_operations import MANY_SAVES_NAMES
from harness.recorded_operations import RUNNING_CONTAINER
from harness.shadows import Shadow, beside_pmxcfs
from harness.sqlite_writer import SqliteWriter
from ipc_client import Client

pytestmark = [pytest.mark.ci, pytest.mark.seconds(400)]

GUEST = "nodes/n1/qemu-server/100.conf"
GET_FS_VERSION = 1


@pytest.fixture(autouse=True)
def without_login():
    """The user in a task's title counts only for a process without a login."""
    if cfs.read("/proc/self/loginuid") != b"4294967295":
        with open("/proc/self/loginuid", "wb") as file:
            file.write(b"4294967295")


def authors(edits, *names):
    return [(by.get("user"), by["program"]) for by in (edits[name][0]["by"] for name in names)]


def check_authors(edits):
    assert not [name for name, entries in edits.items() if entries and entries[0]["inferred"]]
    assert authors(edits, "qm-set-stopped", "web-guest-create", "web-guest-migrate-offline",
                   "web-pool-add", "vim") == [
        (None, "qm"), ("kim@pve", "task qmcreate"), ("kim@pve", "task qmigrate"),
        (None, "pvedaemon worker"), (None, "vim")]


def test_on_the_writing_node():
    with cfs.Daemon(node_name="n1") as daemon:
        check_authors(recorded_undo.check_all(
            daemon.mount, lambda *words: daemon.client(*words, check=False)))


@pytest.mark.needs(cluster.why_not)
def test_on_another_node():
    with cluster.Cluster(2, agents=False) as ring:
        ring.start_daemons()
        forks.await_group(*ring.nodes, ack_limit="none")
        # The daemon's own edit must not appear in the middle of a replayed operation.
        cfs.wait_for(lambda: forks.content(ring[2], "cluster-id"), "the cluster ID", 30, every=0.1)

        def settle():
            for node in ring.nodes:
                node.exec(cfs.program("cfsgate"), "sync", check=True)
        check_authors(recorded_undo.check_all(
            ring[1].tree, lambda *words: ring[2].exec(cfs.program("cfsgate"), *words), settle,
            pid_namespace=ring[1].init.pid))


def test_in_shadow_mode():
    """Without pmxcfs nothing can be written, so the undo is a dry run."""
    shadow = Shadow()
    writer = SqliteWriter(shadow.source)

    def run(*words):
        return shadow.client(*words, check=False)

    def set_clock(seconds_ago):
        """The shadow stamps a change of an mtime with its own clock, so the two must agree."""
        writer.rows[0] = dataclasses.replace(writer.rows[0], mtime=int(time.time()) - seconds_ago)

    def become(state):
        set_clock(7200)
        present = {path: recordings.DIRECTORY if value is None else value
                   for path, value in writer.state()}
        changes = recordings.differences(present, state)
        for path in sorted((path for path in changes if changes[path] is None), reverse=True):
            writer.delete(path)
        writer.prepare({path: value for path, value in changes.items() if value is not None})
        set_clock(0)
        shadow.counts()
    try:
        shadow.start()
        for recording in map(recordings.load, recordings.names()):
            become(recording.before)
            before = recorded_undo.listed_edits(run)
            writer.play(recording.calls)
            shadow.counts()
            entries = recorded_undo.check_is_one_edit(recording, before,
                                                      recorded_undo.listed_edits(run))
            if entries:
                recorded_undo.check_undo(recording, entries, run, "--dry-run")
    finally:
        writer.kill()
        shadow.remove()


@pytest.mark.parametrize("lock", ["snapshot", "create"])
def test_a_restored_lock_joins_no_later_save(lock):
    """As the shadow of another node sees three restores."""
    shadow = Shadow()
    writer = SqliteWriter(shadow.source)
    try:
        writer.prepare(dict.fromkeys(["nodes", "nodes/n1", "nodes/n1/qemu-server"],
                                     recordings.DIRECTORY))
        shadow.start()
        for path, text in ((GUEST, f"cores: 1\nlock: {lock}\n"), ("user.cfg", "a\n"),
                           (GUEST, "cores: 2\n")):
            temporary = f"{path}.tmp.0{2 ** 31 + 7}"
            writer.write(temporary, text.encode())
            writer.rename(temporary, path)
            shadow.counts()
        edits = shadow.request("history")["edits"]
        assert [edit["path"] for edit in edits[:3]] == [GUEST, "user.cfg", GUEST]
        assert len({edit["version"] for edit in edits[:3]}) == 3
    finally:
        writer.kill()
        shadow.remove()


def test_a_slow_rewrite_in_shadow_mode_has_two_readings():
    shadow = Shadow()
    writer = SqliteWriter(shadow.source)

    def write(path, content, seconds_ago):
        writer.rows[0] = dataclasses.replace(writer.rows[0], mtime=now - seconds_ago)
        writer.write(path, content)
        shadow.counts()
    now = int(time.time())
    try:
        shadow.start()
        for content, seconds_ago in ((b"old\n", 200), (b"", 100), (b"1\n", 100), (b"1\n2\n", 96)):
            write("f", content, seconds_ago)
        done = shadow.client("undo", "f", "--dry-run", check=False)
        said = recorded_undo.output_of(done)
        assert done.returncode == 1 and "soon after it was rewritten" in said, said
        other = said.split("another save: cfsgate restore ")[1].split()[0].strip("'")
        assert shadow.client("cat", other).stdout == "old\n"
    finally:
        writer.kill()
        shadow.remove()


@pytest.mark.pmxcfs
@pytest.mark.needs(machines.why_not, prerequisites.pmxcfs)
def test_beside_pmxcfs():
    with beside_pmxcfs() as shadow:
        def settle():
            shadow.await_recording()
            # Without recorded boundaries, writes in place are told apart by their times.
            time.sleep(1.1)
        recorded_undo.check_all(shadow.node.tree, lambda *words: shadow.client(*words, check=False),
                                settle, pid_namespace=shadow.node.init.pid)


def test_the_edits_of_a_running_container_need_no_override():
    service = f"cfsgate-edits-{os.getpid()}"
    with cfs.Daemon(node_name="n1", arguments=["--ipc", service]) as daemon, \
            Client(service) as pvestatd:
        pvestatd.set("rrd/pve-vm-9.0/200", "3600:ct:running:0:1798000000:1")
        edits = recorded_undo.check_all(
            daemon.mount, lambda *words: daemon.client(*words, check=False),
            location=recordings.RUNNING_CONTAINER)
        assert list(edits) == [operation.name for operation in RUNNING_CONTAINER]
        assert "(running)" in daemon.client("undo", "--guest", "200", "--dry-run").stdout


def test_the_cluster_log_names_the_web_user_of_one_request():
    service = f"cfsgate-edits-{os.getpid()}"
    with cfs.Daemon(node_name="n1", arguments=["--ipc", service]) as daemon, \
            Client(service) as worker:
        os.makedirs(daemon.path(os.path.dirname(GUEST)), exist_ok=True)

        def request(*contents, user=None):
            worker.text(GET_FS_VERSION)
            worker.text(GET_FS_VERSION)  # under the guest's lock
            if user:
                worker.log("update VM 100: -cores 2", user=user, tag="pvedaemon")
            for content in contents:
                cfs.replace(daemon.path(GUEST), content)
        request(b"cores: 1\n")
        request(b"cores: 2\n", b"cores: 2\nnuma: 1\n", user="kim@pve")
        request(user="lee@pve")  # fails before it saves
        request(b"cores: 3\n")
        assert [(edit["saves"], edit["by"].get("user"))
                for edit in daemon.request("history", path=GUEST)["edits"]] == [
            (1, None), (2, "kim@pve"), (1, None)]


def test_the_saves_under_one_guest_lock_are_one_edit():
    service = f"cfsgate-edits-{os.getpid()}"
    with cfs.Daemon(node_name="n1", arguments=["--ipc", service]) as daemon:
        edits = recorded_undo.check_all(
            daemon.mount, lambda *words: daemon.client(*words, check=False),
            location=recordings.GUEST_LOCKS, ipc_service=service)
    assert list(edits) == MANY_SAVES_NAMES
    assert authors(edits, "web-dhcp-device-remove") == [("kim@pve", "pvedaemon worker")]


@pytest.mark.parametrize("name", ["web-container-address", "web-dhcp-device-remove"])
def test_without_their_ipc_requests_those_saves_are_several_edits(name):
    recording = recordings.series(recordings.GUEST_LOCKS)[name]
    with replay.daemon_before(recording) as daemon:
        replay.play(recording, daemon.mount)
        assert len(recorded_undo.listed_edits(daemon.client)) > 1


def test_a_start_in_the_cluster_log_protects_a_guest_without_pvestatd():
    service = f"cfsgate-edits-{os.getpid()}"
    with cfs.Daemon(node_name="n1", arguments=["--ipc", service]) as daemon, \
            Client(service) as worker:
        path, disk = "nodes/n1/qemu-server/100.conf", b"scsi0: local:100/vm-100-disk-0.raw\n"
        os.makedirs(daemon.path(os.path.dirname(path)), exist_ok=True)
        daemon.put(path, b"cores: 1\n")
        daemon.client("backup", f"{daemon.base}/backup")
        daemon.put(path, b"cores: 1\n" + disk)
        worker.log("starting task UPID:n1:00000001:00000001:00000001:qmstart:100:root@pam:")
        done = daemon.client("restore", "--from", f"{daemon.base}/backup", path, check=False)
        assert done.returncode == 1 and "possibly running" in done.stdout + done.stderr
        assert disk in daemon.get(path)
