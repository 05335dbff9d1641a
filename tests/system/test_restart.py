# SPDX-License-Identifier: Apache-2.0
"""The daemon is replaced under its mount, or dies there, and nobody notices more than a pause.

What systemd does for a unit, keeping open files for the next process, is done by cfs.Keeper.
"""
import contextlib
import errno
import fcntl
import json
import os
import re
import shutil
import signal
import socket
import struct
import time

import pytest

import cfs
import cluster
from ipc_client import Client
from test_cluster import check_equal, settle
from test_fuse_suites import FSSTRESS_ABSENT, FSX, NO_MAPPINGS, run_tool
from test_nfs_suites import suite

TIMES = 50 if cfs.LONG else 12
WRITERS = 6
BOTH_WAYS = pytest.mark.parametrize("how", [signal.SIGUSR1, signal.SIGKILL], ids=["planned", "killed"])


@pytest.fixture
def daemon(make_daemon):
    daemon = make_daemon()
    daemon.keep_descriptors()
    daemon.start()
    yield daemon
    daemon.stop()


# --- Programs that notice everything ---

def change_and_check(folder, stop):
    """Changes a directory of its own in all ways, and compares each result; how often, and the longest pause."""
    os.mkdir(folder)
    expected, turns, longest = {}, 0, 0.0
    last = time.monotonic()
    log = os.open(f"{folder}/log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    lines = b""
    while not os.path.exists(stop):
        name = f"{folder}/f{turns % 7}"
        text = f"{turns} ".encode() * (1 + turns % 50)
        kind = turns % 6
        if kind == 0:
            cfs.write(name, text)
            expected[name] = text
        elif kind == 1:
            cfs.replace(name, text)
            expected[name] = text
        elif kind == 2:
            os.mkdir(f"{folder}/d")
            os.rename(f"{folder}/d", f"{folder}/e")
            os.rmdir(f"{folder}/e")
        elif kind == 3:
            line = f"line {turns}\n".encode()
            assert os.write(log, line) == len(line)
            lines += line
        elif kind == 4 and name in expected:
            os.unlink(name)
            del expected[name]
        elif kind == 5:
            fd = os.open(f"{folder}/new", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
            os.write(fd, text)
            os.close(fd)
            os.unlink(f"{folder}/new")
        if name in expected:
            found = cfs.read(name)
            assert found == expected[name], f"turn {turns}: {name}: {found[:60]} instead of {expected[name][:60]}"
        turns += 1
        now = time.monotonic()
        longest, last = max(longest, now - last), now
    os.close(log)
    assert cfs.read(f"{folder}/log") == lines
    assert cfs.names(folder) == sorted([os.path.basename(name) for name in expected] + ["log"])
    assert turns > TIMES
    return turns, longest


def start_writers(mount, stop):
    load = cfs.Children()
    for i in range(WRITERS):
        load.start(change_and_check, f"{mount}/w{i}", stop)
    return load


def repeat_fsx(program, options, folder, stop):
    """It compares each read with a copy in memory. How often it ran."""
    os.mkdir(folder)
    runs = 0
    while not os.path.exists(stop):
        runs += 1
        run_tool(program, "-q", "-N", "1000", "-S", str(runs), *NO_MAPPINGS, *options, "-P", os.path.dirname(stop),
                 os.path.basename(folder), cwd=folder, timeout=300)
    return runs


# What fsstress meets on any day: no such call or mapping, a file too large, a tree that is full, a directory that is not
# empty or would be below itself. It knows which names there are: a change that was lost or made twice ends with others.
EXPECTED_ERRORS = {errno.ENODEV, errno.EINVAL, errno.ENOTTY, errno.EFBIG, errno.ENOSPC, errno.ENOTEMPTY, errno.EOPNOTSUPP}


def repeat_fsstress(program, folder, stop):
    """It goes on after an error, but says how each call ended. How often it ran."""
    runs = 0
    while not os.path.exists(stop):
        runs += 1
        os.mkdir(folder)
        done = run_tool(program, "-v", "-d", folder, "-n", "300", "-p", "4", "-s", str(runs), *FSSTRESS_ABSENT, timeout=300)
        for line in done.stdout.splitlines():
            end = re.search(r"(?: ([0-9]+)|Bus error)$", line)
            assert end is None or int(end[1] or errno.EIO) in {0, *EXPECTED_ERRORS}, line
        shutil.rmtree(folder)
    return runs


def start_fsx_and_fsstress(mount, stop):
    """Of xfstests, see test_fuse_suites.py."""
    fsx, fsstress = suite("xfstests", "ltp", "fsx"), suite("xfstests", "ltp", "fsstress")
    load = cfs.Children()
    for i, (options, _) in enumerate(FSX.values()):
        load.start(repeat_fsx, fsx, options, f"{mount}/x{i}", stop)
    load.start(repeat_fsstress, fsstress, f"{mount}/stress", stop)
    return load


LOADS = pytest.mark.parametrize("start_load", [start_writers, pytest.param(
    start_fsx_and_fsstress, marks=[pytest.mark.suites, pytest.mark.lane("alone")])],
    ids=["writers", "fsx and fsstress"])


def end_load(load, stop):
    with open(stop, "w"):
        pass
    print("turns, and longest pauses:", load.results(300))


def requests_of(daemon):
    assert daemon.alive(), daemon.log()
    if not os.path.exists(daemon.control):
        return 0
    try:
        return daemon.status()["mount"]["requests"]
    except (json.JSONDecodeError, AssertionError):
        return 0  # it does not listen yet


def check_against_journal(daemon):
    """The tree is the one that snapshot and journal give."""
    expected = daemon.checksum()
    daemon.drop_kept()
    daemon.kill()
    daemon.start()
    assert daemon.status()["store"]["start"] == "rebuilt"
    assert daemon.checksum() == expected


@pytest.mark.seconds(900)
@BOTH_WAYS
@LOADS
def test_programs_go_on(daemon, how, start_load):
    """Each call succeeds, once, however often the daemon is replaced meanwhile."""
    stop = f"{daemon.base}/stop"
    load = start_load(daemon.mount, stop)
    for i in range(TIMES):
        daemon.replace(how)
        # Sometimes also while it still answers the requests of before.
        requests = [1, 10, 300, 1000][i % 4]
        cfs.wait_for(lambda: requests_of(daemon) >= requests, "the next process serves", 30)
    end_load(load, stop)
    check_against_journal(daemon)


def test_what_is_open_stays_open(daemon):
    """Handles, the content of removed files, locks, and a truncation that nobody sees yet."""
    cfs.write(daemon.path("kept"), b"old content")
    cfs.write(daemon.path("gone"), b"only here")
    with cfs.Waiting() as holder, cfs.Waiting() as waiting:
        # Not this process: as long as nobody serves the mount, it must be able to start the one who does.
        holder.start(hold_files_open, holder, daemon.mount)
        holder.paused()
        waiting.start(wait_for_lock, daemon.path("whole"))
        cfs.wait_for(lambda: daemon.status()["locks"]["waiting"] == 1, "somebody waits for the lock")
        for how in (signal.SIGUSR1, signal.SIGKILL):
            daemon.replace(how)
            assert cfs.in_child(lock_outcomes, daemon.path("lock"), daemon.path("whole")) == [
                "free", "held", "held"]
            assert not waiting.are_done()
            holder.go_on()
            holder.paused()
        holder.go_on()
        assert waiting.results() == ["has it"]
        assert holder.results() == ["all was there"]
    assert cfs.read(daemon.path("kept")) == b"new"
    assert cfs.in_child(lock_outcomes, daemon.path("lock"), daemon.path("whole")) == ["free"] * 3
    cfs.wait_for(lambda: daemon.status()["files"]["open"] == 0, "nothing is open any more")


def hold_files_open(test, mount):
    reader = os.open(f"{mount}/kept", os.O_RDONLY)
    removed = os.open(f"{mount}/gone", os.O_RDWR)
    os.unlink(f"{mount}/gone")
    os.pwrite(removed, b"ONLY", 0)
    truncated = os.open(f"{mount}/kept", os.O_WRONLY | os.O_TRUNC)
    listing = os.open(mount, os.O_RDONLY)
    locked = os.open(f"{mount}/lock", os.O_RDWR | os.O_CREAT)
    fcntl.lockf(locked, fcntl.LOCK_EX, 10, 5)
    whole = os.open(f"{mount}/whole", os.O_RDWR | os.O_CREAT)
    fcntl.flock(whole, fcntl.LOCK_EX)
    for _ in range(2):
        test.pause()
        assert os.pread(reader, 100, 0) == b"old content"
        assert os.pread(removed, 100, 0) == b"ONLY here"
        assert os.fstat(removed).st_size == 9
        assert "kept" in os.listdir(listing)
    test.pause()
    os.write(truncated, b"new")
    for fd in (truncated, whole, reader, removed, listing, locked):
        os.close(fd)
    return "all was there"


def wait_for_lock(path):
    fd = os.open(path, os.O_RDWR)
    fcntl.flock(fd, fcntl.LOCK_EX)
    return "has it"


def lock_outcomes(ranges, whole):
    """Of the first bytes, of those that are locked, and of another file as a whole."""
    def outcome(call, *arguments):
        try:
            call(*arguments)
        except BlockingIOError:
            return "held"
        return "free"
    with open(ranges, "r+b") as first, open(whole, "r+b") as second:
        return [outcome(fcntl.lockf, first, fcntl.LOCK_EX | fcntl.LOCK_NB, 5, 0),
                outcome(fcntl.lockf, first, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 7),
                outcome(fcntl.flock, second, fcntl.LOCK_EX | fcntl.LOCK_NB)]


# --- The name of the IPC service ---

SERVICE = f"cfsgate-restart-{os.getpid()}"
ADDRESS = b"\0" + SERVICE.encode().ljust(107, b"\0")
GREETING = struct.pack("=i4xi4xI4x", -1, 24, 1 << 20)


@pytest.fixture
def asked(make_daemon):
    """A daemon with an IPC service."""
    daemon = make_daemon(arguments=["--ipc", SERVICE])
    daemon.arguments += ["--metrics", f"{daemon.base}/metrics"]
    daemon.keep_descriptors()
    daemon.start()
    cfs.write(daemon.path("storage.cfg"), b"dir: local\n")
    return daemon


def try_to_take_the_name(test, stop):
    """Again and again, as any user can."""
    attempts = 0
    while not os.path.exists(stop):
        with socket.socket(socket.AF_UNIX) as impostor, cfs.raises(errno.EADDRINUSE):
            impostor.bind(ADDRESS)
        attempts += 1
        if attempts == 1:
            test.pause()
    return attempts


def connect_early():
    """A client that comes while no process serves."""
    client = socket.socket(socket.AF_UNIX)
    client.settimeout(60)
    client.connect(ADDRESS)
    client.sendall(GREETING)
    return client


@pytest.mark.seconds(120)
def test_nobody_can_take_the_name_of_the_ipc_service(asked):
    """Programs of root believe whoever has it."""
    stop = f"{asked.base}/stop"
    with cfs.Waiting() as other:
        other.start(try_to_take_the_name, other, stop, user=(65534, 65534, []))
        other.paused()
        other.go_on()
        for how in (signal.SIGUSR1, signal.SIGKILL) * 2:
            asked.replace(how)
            cfs.wait_for(asked.answers, "the next process serves", 30)
            with Client(SERVICE) as client:
                assert client.config("storage.cfg") == b"dir: local\n"
        cfs.write(stop, b"")
        assert other.results()[0] > 1
    asked.kill(clean=False)
    with connect_early() as client:
        asked.spawn()
        welcome = client.recv(12328)
        assert struct.unpack_from("=i", welcome, 16)[0] == 0, "the next process takes it"
    cfs.wait_for(asked.answers, "it serves", 30)
    asked.stop()


def test_clients_of_the_ipc_service_do_not_wait_for_ever(asked):
    """As users of the mount: if no process serves in time, they get an error."""
    asked.kill(clean=False)
    asked.environment["CFSGATE_MOUNT_PATIENCE"] = "0"
    with open(f"{asked.state}/.pmxcfs.lockfile", "wb") as lock, connect_early() as client:
        fcntl.flock(lock, fcntl.LOCK_EX)  # the start waits for it
        asked.spawn()
        with contextlib.suppress(ConnectionResetError):
            assert client.recv(1) == b""
    asked.kill()


# --- Without systemd ---

@pytest.fixture
def alone(make_daemon):
    daemon = make_daemon()
    daemon.start()
    yield daemon
    os.kill(pid_of(daemon), signal.SIGTERM)
    cfs.wait_for(lambda: not cfs.mounts_at(daemon.mount), "the last one ends", 30)


def pid_of(daemon):
    with open(daemon.pid_file, encoding="utf-8") as file:
        return int(file.read())


def test_a_new_program_takes_the_place_of_the_old_one(alone):
    cfs.write(alone.path("file"), b"there")
    with cfs.Waiting() as holder:
        holder.start(hold_one_file, holder, alone.path("file"))
        holder.paused()
        old, connection = alone.process, cfs.mounts_at(alone.mount)
        alone.arguments.append("--take-over")
        alone.spawn()
        assert old.wait(30) == 0, alone.log()
        cfs.wait_for(alone.answers, "the new one serves", 30)
        assert pid_of(alone) == alone.pid and cfs.mounts_at(alone.mount) == connection
        holder.go_on()
        assert holder.results() == ["there"]


def test_the_old_program_serves_again_if_the_new_one_fails(alone):
    cfs.write(alone.path("file"), b"there")
    old, connection = alone.pid, cfs.mounts_at(alone.mount)
    # Before it asks for the place; when it has the store and the mount (no socket has such a long path).
    for more in (["--tree-bytes-max", "0"], ["--control", f"{alone.base}/{'long' * 30}"]):
        with cfs.Waiting() as holder:
            holder.start(hold_one_file, holder, alone.path("file"))
            holder.paused()
            done = cfs.run(*alone.command(), "--take-over", *more, timeout=60)
            assert done.returncode != 0, more
            cfs.wait_for(alone.answers, "the old one serves", 30)
            assert (pid_of(alone), cfs.mounts_at(alone.mount)) == (old, connection), alone.log()
            holder.go_on()
            assert holder.results() == ["there"]


def hold_one_file(test, path):
    with open(path, encoding="utf-8") as file:
        test.pause()
        return file.read()


# --- A member of a cluster ---

def start_kept(node, keeper, dies_after=None):
    """`dies_after`: how many changes it sends before it is killed; the last one is on its way then."""
    environment = dict(os.environ)
    if dies_after:
        environment |= {"LD_PRELOAD": cfs.program("sent_shim.so"), "DIES_AFTER": str(dies_after),
                        "ASAN_OPTIONS": "verify_asan_link_order=0"}
    command, files = keeper.pass_to(list(node.cluster.daemon_command), environment)
    node.daemon = node.spawn(*command, log="daemon", env=environment, pass_fds=files)


@pytest.mark.ci
@pytest.mark.needs(cluster.why_not)
@pytest.mark.seconds(1200)
@BOTH_WAYS
@LOADS
def test_programs_on_a_member_go_on(how, start_load):
    """Every second kill comes between the sending of a change and its delivery."""
    with cluster.Cluster(3) as ring:
        ring.start_daemons()
        ring.wait_quorate()
        settle(ring)
        node = ring[2]
        keeper = cfs.Keeper(node.disk("ring") + "/notify", "/var/lib/corosync/notify")
        node.stop_daemon()
        start_kept(node, keeper)
        node.wait_mounted()
        settle(ring)
        stop = f"{ring.directory}/stop"
        load = start_load(node.tree, stop)
        for i in range(TIMES):
            node.daemon.end(how)
            if how == signal.SIGKILL and i % 2:
                start_kept(node, keeper, dies_after=[1, 7, 50][i % 3])
                cfs.wait_for(lambda: not node.daemon.alive(), "it has sent its last change", 60)
            start_kept(node, keeper)
            cfs.wait_for(lambda: has_served(node, [1, 10, 100, 300][i % 4]), "the next process serves", 60)
        end_load(load, stop)
        settle(ring)
        check_equal(ring)
        node.stop_daemon()
        keeper.close()


def has_served(node, requests):
    assert node.daemon.alive(), node.log("daemon")
    asked = node.exec(cfs.program("cfsgate"), "status", "--json")
    return asked.returncode == 0 and json.loads(asked.stdout)["mount"]["requests"] >= requests
