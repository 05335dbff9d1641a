# SPDX-License-Identifier: Apache-2.0
"""A full copy-on-write file system, on which even overwriting a block needs free space."""
import contextlib
import errno
import os
import sqlite3

import pytest

import cfs
import disks
from cfs import MIB
from harness import btrfs

pytestmark = [pytest.mark.ci, pytest.mark.needs(btrfs.why_not)]


class Node:
    """A daemon with `config-db = keep`, whose state directory is a btrfs subvolume."""

    def __init__(self, daemon, disk, snapshot):
        self.daemon = daemon
        self.disk = disk
        self.snapshot = snapshot
        self.files = {}

    def save(self, name, content):
        cfs.write(self.daemon.path(name), content)
        self.files[name] = content

    def fill(self):
        """A snapshot shares every block, so preallocation and NOCOW no longer help."""
        if self.snapshot:
            btrfs.snapshot(self.daemon.state, f"{self.disk}/snapshot")
        btrfs.fill(self.disk)

    def free(self):
        btrfs.empty(self.disk)
        cfs.wait_for(lambda: cfs.errno_of(self.save, "after", b"after") == 0,
                     "writes resume", 30)

    def assert_serves(self):
        for name, content in self.files.items():
            # The control socket bypasses the kernel's caches.
            assert self.daemon.get(name) == content
            assert cfs.read(self.daemon.path(name)) == content
        assert self.daemon.alive()
        assert not [name for name in os.listdir(self.daemon.state) if name.startswith("damaged")]

    def assert_refuses_writes(self):
        """Space that was preallocated may take some writes first."""
        for number in range(64):
            try:
                self.save(f"large{number}", b"x" * MIB)
            except OSError as error:
                assert error.errno == errno.ENOSPC
                break
        else:
            pytest.fail("the disk is not full")
        with cfs.raises(errno.ENOSPC):
            cfs.write(self.daemon.path("refused"), b"x" * MIB)

    def assert_intact_after_restart(self):
        self.daemon.restart()
        self.assert_serves()
        self.daemon.stop()
        self.daemon.check()
        with contextlib.closing(sqlite3.connect(f"{self.daemon.state}/config.db")) as database:
            rows = dict(database.execute("SELECT name, data FROM tree"))
        assert {name: rows.get(name) for name in self.files} == self.files


@pytest.fixture(params=["plain", "snapshot"])
def node(request, make_daemon):
    with btrfs.file_system() as disk:
        btrfs.subvolume(f"{disk}/s")
        daemon = make_daemon(state=f"{disk}/s", arguments=["--config-db", "keep"])
        try:
            instance = Node(daemon.start(), disk, request.param == "snapshot")
            instance.save("before", b"before")
            yield instance
        finally:
            daemon.abort()


def test_reads_continue_and_writes_resume(node):
    node.fill()
    node.assert_serves()
    node.assert_refuses_writes()
    node.assert_serves()
    node.free()
    node.assert_intact_after_restart()


@pytest.mark.parametrize("end", ["stopped before", "stopped", "killed"])
def test_a_restart_keeps_serving(node, end):
    if end == "stopped before":
        node.daemon.stop()
    node.fill()
    if end == "stopped":
        node.daemon.process.terminate()
        node.daemon.process.wait(30)
    node.daemon.kill()
    node.daemon.start()
    node.assert_serves()
    node.assert_refuses_writes()
    node.free()
    node.assert_intact_after_restart()


def test_offline_commands_read_a_full_disk(node):
    node.daemon.stop()
    node.fill()
    node.daemon.check()
    with disks.tmpfs(8) as other:
        node.daemon.client("export", f"{other}/config.db")
        with contextlib.closing(sqlite3.connect(f"{other}/config.db")) as database:
            assert dict(database.execute("SELECT name, data FROM tree"))["before"] == b"before"


def test_a_reader_of_config_db_does_not_expose_its_shared_index(node):
    """While a reader holds config.db-shm, SQLite maps the existing file and writes to it. That
    must end in an error, not in SIGBUS."""
    database = f"{node.daemon.state}/config.db"
    with contextlib.closing(sqlite3.connect(database, isolation_level=None)) as reader:
        reader.execute("BEGIN")
        reader.execute("SELECT count(*) FROM tree").fetchall()
        node.save("during", b"during")
        cfs.wait_for(lambda: os.path.getsize(f"{database}-wal") > 0, "the update is in the WAL")
        node.daemon.kill()
        node.fill()
        try:
            # The check reads a private copy; the daemon opens its own copy in place.
            cfs.run(*node.daemon.command(), "--check-start", check=True)
            node.daemon.start()
            cfs.wait_for(lambda: "disk I/O error" in node.daemon.log(), "SQLite fails to map")
            node.assert_serves()
        finally:
            node.free()  # Otherwise the reader would die of SIGBUS when it closes.
    node.assert_intact_after_restart()
