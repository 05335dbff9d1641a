# SPDX-License-Identifier: Apache-2.0
"""Files that stay open while a state sync replaces the tree."""
import contextlib
import errno
import fcntl
import itertools
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

import cfs
import cluster
import nfs_rpc
import test_cluster_rejoin
from harness.clusters import connect_over_nfs
from harness.forks import (await_group, cfsgate, cluster_status, content, force_quorum, hand_over,
                           save)
from test_cluster_rejoin import isolate_n3

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

ring, running = test_cluster_rejoin.ring, test_cluster_rejoin.running


def make_secrets(node, directory):
    """Creates so many files in a row that each number of the other side is in use."""
    os.makedirs(f"{node.tree}/priv/{directory}")
    paths = [f"priv/{directory}/{number}" for number in range(40)]
    for flags, data in ((os.O_CREAT, b""), (os.O_APPEND, b"secret")):
        for path in paths:
            cfs.write(f"{node.tree}/{path}", data, os.O_WRONLY | flags)
    return paths


@pytest.mark.parametrize("reused", ["before_the_heal", "after_the_heal"])
def test_no_handle_of_the_losing_side_reaches_a_file_of_the_winner(ring, reused):
    n1, _, n3 = ring.nodes
    isolate_n3(ring)
    force_quorum(n3)
    for number in range(10):  # so that the files' numbers are among those of the secrets
        cfs.write(f"{n3.tree}/unused{number}", b"")
    for name in ("kept", "replaced", "deleted"):
        cfs.write(f"{n3.tree}/{name}", b"mine")
    with contextlib.ExitStack() as stack:
        nfs = stack.enter_context(connect_over_nfs(n3))
        names = ("kept", "replaced", "deleted")
        handles = [nfs.walk(name) for name in names]
        readers, writers = ([stack.enter_context(open(f"{n3.tree}/{name}", mode, buffering=0))
                             for name in names] for mode in ("rb", "ab"))
        numbers = {os.fstat(file.fileno()).st_ino for file in readers}
        for file in readers:
            fcntl.flock(file, fcntl.LOCK_EX)
        save(n3, "replaced", "again")
        os.unlink(f"{n3.tree}/deleted")
        secrets = make_secrets(n1, reused) if reused == "before_the_heal" else []
        cfs.write(f"{n1.tree}/winner-{reused}", b"")
        ring.heal()
        await_group(*ring.nodes)
        secrets = secrets or make_secrets(n1, reused)
        cfsgate(n3, "sync")
        assert numbers <= {os.stat(f"{n3.tree}/{path}").st_ino for path in secrets}
        for handle in handles:
            assert nfs.ask("read", handle, 0, 99)["status"] == nfs_rpc.STALE
            assert nfs.ask("write", handle, 0, b"NFS")["status"] == nfs_rpc.STALE
        for step in (lambda node: None, hand_over):
            step(n3)
            await_group(*ring.nodes)
            for path in secrets:
                with open(f"{n3.tree}/{path}", "rb") as file:
                    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    assert file.read() == b"secret"
            for reader, writer in zip(readers, writers):
                with cfs.raises(errno.ESTALE):
                    reader.read(99)
                with cfs.raises(errno.ESTALE):
                    writer.write(b"FUSE")
    assert {content(n1, path) for path in secrets} == {"secret"}
    cfsgate(n3, "merge", "--discard")


def test_an_overwrite_that_waits_for_the_sync_shows_no_empty_file(ring):
    n1, n2, n3 = ring.nodes
    names = ("unchanged", "edited", "replaced")
    for name in names:
        save(n3, f"waits-{name}/f", "old\n")
    n3.stop_daemon()
    await_group(n1, n2)
    cfs.write(f"{n1.tree}/waits-edited/f", b"newer\n")
    save(n1, "waits-replaced/f", "newer\n")
    before = cfs.version_of(f"{n1.tree}/waits-replaced/f")
    for node in (n1, n2):
        node.stop_daemon()

    n3.start_daemon()
    cfs.wait_for(lambda: cluster_status(n3).get("awaits_sync"), "n3 awaits its peers", 30, 0.05)
    script = "import sys; open(sys.argv[1], 'w').write('n3')"
    writers = [n3.spawn("python3", "-c", script, f"/etc/pve/waits-{name}/f") for name in names]
    cfs.wait_for(lambda: cluster_status(n3)["held"] == len(writers), "all writers wait", 30, 0.05)
    for node in (n1, n2):
        node.start_daemon(wait=False)
    assert [writer.wait(60) for writer in writers] == [0] * len(writers), n3.log("spawn")
    await_group(*ring.nodes)
    assert {content(n1, f"waits-{name}/f") for name in names} == {"n3"}
    versions = [cfs.version_of(f"{n1.tree}/waits-{name}/f") for name in names]
    assert sorted(versions) == [before + 1 + number for number in range(len(names))]


def test_a_slow_overwrite_keeps_what_another_node_has_appended(ring):
    n1, _, n3 = ring.nodes
    save(n3, "log", "old\n")
    with open(f"{n3.tree}/log", "wb", buffering=0) as slow:
        os.fsync(slow.fileno())
        cfs.wait_for(lambda: not content(n1, "log"), "n1 has the truncation")
        for line in (b"one\n", b"two\n"):
            cfs.write(f"{n1.tree}/log", line, os.O_WRONLY | os.O_APPEND)
        cfs.wait_for(lambda: cfs.read(f"{n3.tree}/log") == b"one\ntwo\n", "n3 has the lines")
        slow.write(b"ONE\n")
    assert cfs.read(f"{n3.tree}/log") == b"ONE\ntwo\n"


def test_a_write_that_crosses_a_replacement_never_succeeds(ring):
    n1, _, n3 = ring.nodes

    def write_until_it_fails(descriptor):
        for number in itertools.count():
            if error := cfs.errno_of(os.pwrite, descriptor, b"%06d" % number, 4):
                return number, error

    def has_crossed():
        save(n1, "crossed", "old ...... old")
        cfsgate(n3, "sync")
        with open(f"{n3.tree}/crossed", "r+b", buffering=0) as file, ThreadPoolExecutor() as pool:
            writer = pool.submit(write_until_it_fails, file.fileno())
            cfs.wait_for(lambda: b"." not in cfs.read(f"{n1.tree}/crossed"), "the first write")
            save(n1, "crossed", "new ...... new")
            number, error = writer.result(30)
        assert content(n1, "crossed") == {"ESTALE": "new ...... new",
                                          "EIO": f"new {number:06} new"}[error]
        return error == "EIO"

    cfs.wait_for(has_crossed, "a write crosses the replacement", 60)
