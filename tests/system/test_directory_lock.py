# SPDX-License-Identifier: Apache-2.0
"""A state directory has one writer, also after its lock file is deleted."""
import contextlib
import fcntl
import os
import shutil
import stat
import subprocess

import pytest

import cfs

LOCK_FILE = ".pmxcfs.lockfile"


@pytest.fixture(autouse=True)
def no_wait_for_the_lock(monkeypatch):
    monkeypatch.setenv("CFSGATE_LOCK_PATIENCE", "0")


def listing(directory):
    """Changes whenever a file is created, deleted, replaced or written."""
    found = {entry.name: entry.stat() for entry in os.scandir(directory)}
    return {name: (info.st_ino, info.st_size, info.st_mtime_ns) for name, info in found.items()}


def is_locked(path):
    try:
        with open(path, "rb") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except FileNotFoundError:
        pass
    return False


def refused_start(daemon):
    daemon.spawn()
    cfs.wait_for(lambda: not daemon.alive() or cfs.mounts_at(daemon.mount), "the start ends", 30)
    assert daemon.process.poll() == 255, daemon.log()
    return daemon.log()


def assert_all_users_are_refused(daemon):
    """Neither a start of `daemon` nor an offline command touches its state directory."""
    before = listing(daemon.state)
    database = f"{daemon.base}/config.db"
    cfs.make_database(database, [(2, 0, 8, "file", b"imported")])
    for command in (["check"], ["repair"], ["import", database], ["ls"],
                    ["export", f"{daemon.state}/config.db"]):
        done = daemon.client(*command, check=False)
        reason = "while the daemon is running" if command[0] == "export" else "the store is in use"
        assert done.returncode != 0 and reason in done.stderr, (command, done.stderr)
    assert f"cannot lock {daemon.state}" in refused_start(daemon)
    assert listing(daemon.state) == before


@contextlib.contextmanager
def lock_file_holder(daemon):
    """A process named pmxcfs that locks only the lock file, as older cfsgate binaries also do."""
    program = f"{daemon.base}/pmxcfs"
    os.symlink(shutil.which("flock"), program)
    path = f"{daemon.state}/{LOCK_FILE}"
    with subprocess.Popen([program, "--close", path, "sh", "-c", "echo locked; cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"locked\n"
        yield


def test_deleting_the_lock_file_does_not_release_the_store(make_daemon):
    first = make_daemon().start()
    cfs.write(first.path("before"), b"before")
    with cfs.stopped(first):
        os.unlink(f"{first.state}/{LOCK_FILE}")
        assert_all_users_are_refused(make_daemon(state=first.state))
    cfs.write(first.path("after"), b"after")
    first.restart()
    assert [cfs.read(first.path(name)) for name in ("before", "after")] == [b"before", b"after"]
    first.stop()
    first.check()


def test_an_export_beside_pmxcfs_names_shadow_mode(make_daemon):
    daemon = make_daemon()
    os.makedirs(daemon.state, exist_ok=True)
    with lock_file_holder(daemon):
        done = daemon.client("export", f"{daemon.base}/config.db", check=False)
    assert "cfsgate shadow enable" in done.stderr and "not responding" not in done.stderr, done


def test_the_holder_of_a_deleted_lock_file_keeps_the_store(make_daemon):
    daemon = make_daemon().start()
    daemon.stop()
    with lock_file_holder(daemon):
        os.unlink(f"{daemon.state}/{LOCK_FILE}")
        assert_all_users_are_refused(daemon)
        make_daemon().start().stop()  # other directories are not affected
    daemon.start().stop()


@pytest.mark.parametrize("resource", ["mount", "control", "ipc"])
def test_a_start_writes_nothing_if_another_daemon_has_a_resource(make_daemon, resource):
    service = f"cfsgate-lock-{os.getpid()}"
    first = make_daemon(arguments=["--ipc", service])
    first.arguments += ["--metrics", f"{first.base}/metrics"]
    first.start()
    cfs.wait_for(lambda: os.path.exists(first.pid_file), "the control socket is open")
    second = make_daemon()
    command = second.command()
    if resource == "ipc":
        name = service
        command += ["--ipc", name, "--metrics", f"{second.base}/metrics"]
    else:
        name = getattr(first, resource)
        command[command.index(f"--{resource}") + 1] = name
    done = cfs.run(*command)
    assert done.returncode == 255 and name in done.stderr, done.stderr
    assert os.listdir(second.state) == [LOCK_FILE]
    first.stop()


def test_a_deleted_lock_file_is_restored_for_pmxcfs(make_daemon):
    with make_daemon() as daemon:
        path = f"{daemon.state}/{LOCK_FILE}"
        os.unlink(path)
        cfs.wait_for(lambda: "lock file restored" in daemon.log(), "the daemon notices")
        assert is_locked(path)
    assert not is_locked(path)


def test_other_users_cannot_lock_the_directory(make_daemon):
    daemon = make_daemon()
    os.chmod(daemon.state, 0o755)
    with daemon:
        assert stat.S_IMODE(os.stat(daemon.state).st_mode) == 0o700


def test_other_users_reach_no_file_whatever_its_mode(make_daemon):
    daemon = make_daemon()
    cfs.write(f"{daemon.state}/restored", b"secret")
    cfs.run("chmod", "-R", "a+rX", daemon.state, check=True)

    def can_read(gid):
        return cfs.run("setpriv", "--reuid=65534", f"--regid={gid}", "--clear-groups", "cat",
                       "restored", cwd=daemon.state).returncode == 0
    assert can_read(65534)
    with daemon:
        assert not can_read(65534) and not can_read(0)


def test_check_start_does_not_update_the_record_of_config_db(make_daemon):
    """It runs without the lock, alongside a daemon that writes the same record."""
    daemon = make_daemon()
    database = f"{daemon.state}/config.db"
    cfs.make_database(database, [(2, 0, 8, "file", b"imported")])
    daemon.start().stop()
    os.utime(database, (1, 1))
    before = listing(daemon.state)
    cfs.run(*daemon.command(), "--check-start", check=True)
    assert listing(daemon.state) == before
