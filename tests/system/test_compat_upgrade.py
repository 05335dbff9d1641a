# SPDX-License-Identifier: Apache-2.0
"""A rolling upgrade from a release, under write load, with each mount handed over."""
import errno
import fcntl
import itertools
import json
import os
import time

import pytest

import cfs
import cluster
from harness import forks, packaged, released_build

pytestmark = [pytest.mark.long, pytest.mark.needs(cluster.why_not),
              pytest.mark.needs(released_build.why_not)]

WRITES_PER_PHASE = 25


def content_of(node, number):
    return f"{node.name} {number}\n".encode()


def write_until(node, stop_file):
    """Creates, appends and replaces, in turn. Any error fails the test. Returns the rounds done.

    The descriptors are opened under the released daemon and used until the end.
    """
    directory = f"{node.tree}/load/{node.name}"
    appended = os.open(f"{directory}/appended", os.O_RDWR | os.O_CREAT | os.O_APPEND)
    fcntl.flock(appended, fcntl.LOCK_EX)
    cfs.write(f"{directory}/removed", b"still readable")
    removed = os.open(f"{directory}/removed", os.O_RDONLY)
    os.unlink(f"{directory}/removed")
    for number in itertools.count():
        if os.path.exists(stop_file):
            break
        content = content_of(node, number)
        cfs.write(f"{directory}/created/{number}", content)
        assert os.write(appended, content) == len(content)
        os.fsync(appended)
        cfs.replace(f"{directory}/replaced", content)
        assert os.pread(removed, 100, 0) == b"still readable"
        time.sleep(0.01)  # limits the load
    with open(f"{directory}/appended", "rb") as other, cfs.raises(errno.EAGAIN):
        fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
    os.close(appended)
    os.close(removed)
    return number


def wait_for_writes(writers):
    """Until the writer on every node has made progress."""
    def counts():
        for node, writer in writers.items():
            assert not writer.are_done(), f"the writer on {node.name} exited: {writer.results()}"
        return [len(os.listdir(f"{node.tree}/load/{node.name}/created")) for node in writers]
    before = counts()
    cluster.wait_for(lambda: all(now >= then + WRITES_PER_PHASE
                                 for now, then in zip(counts(), before)),
                     120, "every writer makes progress", every=0.2)


def cfsgate(node, *words):
    return node.exec(cfs.program("cfsgate"), *words, check=True, timeout=120).stdout


def upgrade(node, options):
    previous, mounts = node.daemon, cfs.mounts_at("/etc/pve", node.init.pid)
    node.start_daemon("--take-over", *options, command=[cfs.program("cfsgated"), "--foreground"])
    assert previous.wait(120) == 0
    assert os.path.samefile(f"/proc/{node.daemon.pid}/exe", cfs.program("cfsgated"))
    assert cfs.mounts_at("/etc/pve", node.init.pid) == mounts, "the mount was replaced"


def make_fork(ring):
    """n3 is edited in local mode while the others save."""
    forks.restart_daemon(ring[3], "--local")
    forks.await_group(ring[1], ring[2])
    forks.save(ring[3], "forked.cfg", "before the upgrade")
    forks.save(ring[1], "meanwhile.cfg", "")
    forks.restart_daemon(ring[3])
    forks.await_group(*ring.nodes)
    forks.await_forks(ring.nodes, 1)


def assert_writes_are_kept(reader, writer, count):
    directory = f"{reader.tree}/load/{writer.name}"
    contents = [content_of(writer, number) for number in range(count)]
    assert {name: cfs.read(f"{directory}/created/{name}")
            for name in os.listdir(f"{directory}/created")} == {
                str(number): content for number, content in enumerate(contents)}
    assert cfs.read(f"{directory}/appended") == b"".join(contents)
    assert cfs.read(f"{directory}/replaced") == contents[-1]


@pytest.mark.seconds(released_build.BUILD_SECONDS + 600)
@pytest.mark.parametrize("release, options", [
    (released_build.SECOND, []),
    (released_build.THIRD, []), (released_build.THIRD, ["--ack=majority"]),
    (released_build.FOURTH, []), (released_build.FOURTH, ["--ack=majority"]),
    (released_build.FIFTH, []), (released_build.FIFTH, ["--ack=majority"]),
    (released_build.LATEST, []), (released_build.LATEST, ["--ack=majority"])])
def test_a_cluster_is_upgraded_node_by_node(tmp_path, release, options):
    command = [released_build.daemon(release), "--foreground", *options]
    with cluster.Cluster(3, daemon_command=command, token=3000,
                         settings=packaged.known_to(command[0])) as ring:
        ring.start_daemons()
        for node in ring.nodes:
            cluster.wait_for(lambda: node.exec(cfs.program("cfsgate"), "status").returncode == 0,
                             60, f"{node.name} is healthy", every=0.2)
        has_forks = release != released_build.SECOND
        if has_forks:
            make_fork(ring)
        for node in ring.nodes:
            os.makedirs(f"{node.tree}/load/{node.name}/created")
        writers = {node: cfs.Children() for node in ring.nodes}
        try:
            for node, writer in writers.items():
                writer.start(write_until, node, tmp_path / "stop")
            wait_for_writes(writers)
            for node in ring.nodes:
                upgrade(node, options)
                wait_for_writes(writers)
            (tmp_path / "stop").touch()
            counts = {node: writer.results(120)[0] for node, writer in writers.items()}
        except BaseException:
            ring.abort()  # releases writers that wait for a mount
            raise
        finally:
            for writer in writers.values():
                writer.kill()
        for reader in ring.nodes:
            cfsgate(reader, "sync")
            for writer, count in counts.items():
                assert_writes_are_kept(reader, writer, count)
        if has_forks:
            cfsgate(ring[3], "merge")
            assert forks.content(ring[1], "forked.cfg") == "before the upgrade"
        with ring.quiet():
            checksums = set()
            for node in ring.nodes:
                cfsgate(node, "sync")
                status = json.loads(cfsgate(node, "status", "--checksum", "--json"))
                assert status["internal_errors"] == 0 and status["cluster"]["lost_tree"] is None
                checksums.add(status["tree"]["checksum"])
            assert len(checksums) == 1
