# SPDX-License-Identifier: Apache-2.0
"""Generates the samples.tar.xz of a release: formats that an ordinary store does not contain.

Each function fills one directory of the archive. test_compat_samples.py asserts the contents.
"""
import concurrent.futures
import os
import pathlib
import signal
import tempfile

import cfs
import cluster
import machines
from harness import forks, released_formats
from harness.shadows import Shadow
from harness.sqlite_writer import SqliteWriter

KEEP_CONFIG_DB = ["--config-db", "keep"]


def _condensed(directory):
    with cfs.Daemon(state=directory, arguments=["--history-mib", "1"]) as daemon:
        os.mkdir(daemon.path("ha"))
        for content in (b"first\n", b"second\n"):
            daemon.put("storage.cfg", content)
        for beat in range(60):
            daemon.request("put", path="ha/manager_status", data=b"%d" % beat * 250000)
            if beat % 15 == 14:
                daemon.client("snapshot")
        assert "storage.cfg" not in daemon.client("log", "-n", "1000").stdout


def _trial(directory):
    with cfs.Daemon(state=directory) as daemon:
        daemon.put("datacenter.cfg", b"before\n")
        daemon.client("try", "--for", "10s", "datacenter.cfg")
        daemon.put("datacenter.cfg", b"unconfirmed\n")
    assert os.path.exists(f"{directory}/trial")


def _notice(directory):
    with cfs.Daemon(state=directory, arguments=KEEP_CONFIG_DB) as daemon:
        daemon.put("storage.cfg", b"set aside\n")
        daemon.stop()
        os.unlink(f"{directory}/config.db")
        assert daemon.start().status()["notices"]


def _shadow(directory):
    shadow = Shadow(f"{directory}/store")
    writer = SqliteWriter(shadow.source)
    try:
        writer.write("storage.cfg", b"first\n")
        shadow.start().counts()
        shadow.request("snapshot-create", name="first")
        writer.write("storage.cfg", b"second\n")
        writer.write("storage.cfg", b"third\n")
        assert shadow.counts()["changes"] == 2
        shadow.stop()
        writer.stop()
        cfs.run("cp", writer.path, directory, check=True)
    finally:
        writer.process.kill()
        writer.process.wait()
        shadow.remove()


def _fork(directory):
    """The store of n3 after it has returned from local mode."""
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        forks.await_group(*ring.nodes, ack_limit="none")
        cfs.wait_for(lambda: forks.content(ring[3], "cluster-id"), "the cluster ID", 30, every=0.1)
        forks.restart_daemon(ring[3], "--local")
        forks.await_group(ring[1], ring[2])
        forks.save(ring[3], "local.cfg", "local")
        forks.save(ring[1], "cluster.cfg", "cluster")
        forks.restart_daemon(ring[3])
        forks.await_group(*ring.nodes)
        forks.await_forks(ring.nodes, 1)
        ring[3].stop_daemon()
        cfs.run("cp", "-a", ring[3].disk(), directory, check=True)


def _operation(directory):
    """The log of a key rotation that was killed, after a change of votes that was killed too."""
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        machines.run_until(first, signal.SIGKILL, "apply corosync.conf",
                           "cluster", "votes", "n1", "2")
        machines.run_until(first, signal.SIGKILL, "[2/", "cluster", "rekey")
        os.mkdir(directory)
        cfs.run("cp", "-a", pathlib.Path(first.disk(), "cluster-operation.json"), directory,
                check=True)


def generate(archive):
    """Writes the archive with the build under test."""
    samples = {"trial": _trial, "condensed": _condensed, "notice": _notice, "shadow": _shadow,
               "fork": _fork, "operation": _operation, **released_formats.SAMPLES}
    with tempfile.TemporaryDirectory() as directory:
        with concurrent.futures.ProcessPoolExecutor(3) as pool:
            for future in [pool.submit(write, f"{directory}/{name}")
                           for name, write in samples.items()]:
                future.result()
        cfs.run("tar", "-ScJf", archive, "-C", directory, *samples, check=True, timeout=600)
