# SPDX-License-Identifier: Apache-2.0
"""No program writes in the state directory of a running pmxcfs. A forking writer stands in."""
import contextlib
import fcntl
import os
import pathlib
import sqlite3
import threading

import pytest

import cfs
import cluster
from harness import prerequisites, shadow_commands
from harness.sqlite_writer import SqliteWriter

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not, prerequisites.program("strace"))]


@contextlib.contextmanager
def writing(directory, pause):
    """Yields a writer that saves continuously, and must survive."""
    writer = SqliteWriter(directory)
    writer.save("datacenter.cfg", b"keyboard: de\n")
    stop, failures = threading.Event(), []

    def write():
        try:
            while not stop.wait(pause):
                writer.write("load", b"%d\n" % (writer.version + 1) * 2000)
        except (AssertionError, OSError) as error:
            failures.append(error)

    writer.create("load")
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield writer
    finally:
        stop.set()
        thread.join()
        writer.kill()
    assert not failures


def test_system_calls_only_read_the_state_directory():
    programs = ":".join(os.path.dirname(cfs.program(name)) for name in ("cfsgate", "cfsgated"))
    with cluster.Cluster(1, agents=False) as ring, writing(ring[1].disk(), pause=0.05):
        node = ring[1]
        pathlib.Path(node.disk(), ".pmxcfs.lockfile").touch()
        with open(f"{node.disk()}/.pmxcfs.lockfile", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            node.exec("env", f"PATH={programs}:{os.environ['PATH']}", *shadow_commands.STRACE,
                      "--output=/run/trace", "bash", "-exc",
                      shadow_commands.with_shadow(shadow_commands.READING), check=True, timeout=110)
        trace = pathlib.Path(node.root, "run/trace").read_text(errors="replace")
    reading, others = shadow_commands.calls_in_state(trace)
    assert any("config.db-wal" in line for line in reading), "the trace misses the shadow"
    assert others == []


def imported_rows(database, scratch):
    cfs.cfsgate("import", database, "--state", scratch / "store", check=True)
    cfs.cfsgate("export", scratch / "exported.db", "--state", scratch / "store", check=True)
    with contextlib.closing(sqlite3.connect(scratch / "exported.db")) as exported:
        return {name: (version, data) for name, version, data
                in exported.execute("SELECT name, version, data FROM tree")}


def test_import_reads_one_committed_state_during_checkpoints(tmp_path, tmp_path_factory):
    with writing(tmp_path, pause=0.002) as writer:
        for _ in range(10):
            cfs.wait_for(lambda since=writer.version: writer.version > since + 30, "more saves")
            committed = writer.version - 1
            rows = imported_rows(writer.path, tmp_path_factory.mktemp("import"))
            version = rows["__version__"][0]
            assert version >= committed
            assert rows["load"] == (version, b"%d\n" % version * 2000)


def test_import_reads_a_deleted_wal(tmp_path, tmp_path_factory):
    writer = SqliteWriter(tmp_path)
    try:
        cfs.run("sqlite3", writer.path, ".dump", check=True)
        writer.save("file", b"new")
        assert os.listdir(tmp_path) == ["config.db"]
        assert imported_rows(writer.path, tmp_path_factory.mktemp("import"))["file"][1] == b"new"
    finally:
        writer.kill()
