# SPDX-License-Identifier: Apache-2.0
"""A state directory on a small file system, such as the RAM disks that spare SSDs under pmxcfs."""
import contextlib
import ctypes
import os
import pathlib
import shutil
import sqlite3

import pytest

import cfs
import disks
from cfs import MIB

pytestmark = pytest.mark.ci


@contextlib.contextmanager
def daemon_on_disk(make_daemon, mebibytes, files):
    """A daemon, not started, whose state directory holds only a config.db with these files."""
    with disks.tmpfs(mebibytes) as disk:
        daemon = make_daemon(state=f"{disk}/s", arguments=["--config-db", "keep"])
        rows = [(2 + i, 0, 8, f"file{i}", content) for i, content in enumerate(files)]
        cfs.make_database(f"{daemon.state}/config.db", rows)
        yield daemon


def check_start(daemon):
    return cfs.run(*daemon.command(), "--check-start")


def leave_free(disk, free):
    with open(f"{disk}/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - free)


def test_a_small_store_is_served_from_16_mib(make_daemon):
    with daemon_on_disk(make_daemon, 16, [b"imported"]) as daemon:
        assert check_start(daemon).returncode == 0
        daemon.start()
        assert cfs.read(daemon.path("file0")) == b"imported"
        cfs.write(daemon.path("new"), b"new")
        daemon.stop()
        assert shutil.disk_usage(daemon.state).used < 4 * MIB
        with contextlib.closing(sqlite3.connect(f"{daemon.state}/config.db")) as database:
            rows = database.execute("SELECT data FROM tree WHERE name = 'new'").fetchall()
        assert rows == [(b"new",)], "pmxcfs could take over again"


def test_a_small_store_leaves_most_of_96_mib_free(make_daemon):
    with daemon_on_disk(make_daemon, 96, [b"imported"]) as daemon:
        daemon.start()
        cfs.write(daemon.path("new"), b"new")
        daemon.stop()
        assert shutil.disk_usage(daemon.state).used < 16 * MIB


@contextlib.contextmanager
def starved(daemon, name):
    """One idle thread of the daemon gets no processor."""
    seize, interrupt, detach, wait_for_threads = 0x4206, 0x4207, 17, 0x40000000
    ptrace = ctypes.CDLL(None).ptrace
    tasks = pathlib.Path(f"/proc/{daemon.status()['pid']}/task")
    thread = next(int(task.name) for task in tasks.iterdir()
                  if (task / "comm").read_text() == f"{name}\n")
    cfs.wait_for(lambda: ") S " in (tasks / f"{thread}/stat").read_text(), "the thread is idle")
    assert ptrace(seize, thread, None, None) == ptrace(interrupt, thread, None, None) == 0
    os.waitpid(thread, wait_for_threads)
    try:
        yield
    finally:
        assert ptrace(detach, thread, None, None) == 0


@pytest.mark.parametrize("is_busy", [False, True])
def test_history_does_not_fill_a_small_disk(make_daemon, is_busy):
    with daemon_on_disk(make_daemon, 16, [b"imported"]) as daemon:
        daemon.start()
        with starved(daemon, "maintenance") if is_busy else contextlib.nullcontext():
            for _ in range(3 * 16 * 16):  # three times the size of the disk
                content = os.urandom(MIB // 16)
                cfs.write(daemon.path("status"), content)
        daemon.restart()
        assert cfs.read(daemon.path("status")) == content
        daemon.stop()
        daemon.check()


@pytest.mark.parametrize("reason", ["configured limit", "history from a larger disk"])
def test_a_small_disk_does_not_shorten_promised_history(make_daemon, reason):
    with disks.tmpfs(1024 if reason == "history from a larger disk" else 128) as disk:
        arguments = ["--history-mib", "256"] if reason == "configured limit" else []
        daemon = make_daemon(state=f"{disk}/s", arguments=arguments).start()
        cfs.write(daemon.path("file"), b"first")
        first = daemon.status()["tree"]["version"]
        daemon.stop()
        cfs.run("mount", "-o", "remount,size=128m", disk, check=True)
        daemon.start()
        for _ in range(48):  # more than a quarter of the disk
            cfs.write(daemon.path("file"), os.urandom(MIB // 2) * 2)
        daemon.restart()
        assert daemon.client("show", f"file@{first}").stdout == "first"
        assert "history may fill the file system" in daemon.log()


@pytest.mark.parametrize("count, size", [(1, 10), (4000, 0), (600, 2100), (2, MIB)])
def test_the_least_space_that_check_start_accepts_is_enough(make_daemon, count, size):
    files = [os.urandom(size) or None for _ in range(count)]
    with daemon_on_disk(make_daemon, 32, files) as daemon:
        disk = os.path.dirname(daemon.state)
        for free in range(0, 16 * MIB, MIB // 2):
            leave_free(disk, free)
            done = check_start(daemon)
            if done.returncode == 0:
                break
            assert done.returncode == 255 and "not enough free space" in done.stderr, done.stderr
            os.unlink(f"{disk}/filler")
        assert done.returncode == 0, done.stderr
        daemon.start()
        assert cfs.read(daemon.path("file0")) == (files[0] or b"")
        cfs.write(daemon.path("new"), b"new")
        daemon.stop()


@pytest.mark.parametrize("fault, reason", [("full", "not enough free space"),
                                           ("read-only", "Read-only file system")])
def test_check_start_refuses_a_store_that_cannot_be_written(make_daemon, fault, reason):
    with disks.tmpfs(96) as disk:
        daemon = make_daemon(state=f"{disk}/s")
        daemon.start().stop()
        if fault == "full":
            disks.fill(disk)
        else:
            cfs.run("mount", "-o", "remount,ro", disk, check=True)
        done = check_start(daemon)
        assert done.returncode == 255 and reason in done.stderr, done.stderr
        if fault == "read-only":
            assert daemon.spawn().process.wait(30) == 255, "the start does fail"
            return
        daemon.start()
        assert cfs.errno_of(cfs.write, daemon.path("new"), b"new") == "ENOSPC"
        daemon.stop()


def test_check_start_counts_the_space_reserved_for_root(make_daemon):
    with disks.ext4(128, reserved_percent=20) as (disk, _):
        daemon = make_daemon(state=f"{disk}/s")
        daemon.start().stop()
        leave_free(disk, 0)
        assert shutil.disk_usage(disk).free == 0
        assert check_start(daemon).returncode == 0
        daemon.start().stop()
