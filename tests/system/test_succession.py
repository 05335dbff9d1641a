# SPDX-License-Identifier: Apache-2.0
"""A new program that cannot serve costs nobody the tree: it is found out before, or the program of before serves again.

What systemd does for a unit, keeping open files and starting again what has ended, is done by cfs.Keeper and restart().
"""
import contextlib
import fcntl
import os
import shlex
import shutil
import signal
import struct
import tempfile

import pytest

import cfs

pytestmark = pytest.mark.ci


@pytest.fixture(autouse=True)
def patience(monkeypatch):
    """Nobody gives up on a start that is only slow."""
    for who in ("START", "MOUNT"):
        monkeypatch.setenv(f"CFSGATE_{who}_PATIENCE", "600")


@pytest.fixture
def daemon(make_daemon):
    daemon = make_daemon().start()
    yield daemon
    daemon.stop()


# --- Found out before: cfsgated --check-start ---

def check_start(daemon, *options):
    """With the options of the daemon, but for these."""
    command = daemon.command() + ["--check-start"]
    for name, value in zip(options[::2], options[1::2]):
        if name in command:
            command[command.index(name) + 1] = value
        else:
            command += [name, value]
    done = cfs.run(*command)
    assert daemon.answers(), "the old daemon serves on"
    return done


def files_of(*folders):
    """Size and time of each file."""
    found = {}
    for folder in folders:
        for at, _, names in os.walk(folder):
            for name in names:
                info = os.lstat(f"{at}/{name}")
                found[f"{at}/{name}"] = (info.st_size, info.st_mtime_ns)
    return found


def test_a_start_that_would_succeed_changes_nothing(daemon):
    cfs.write(daemon.path("file"), b"there")
    daemon.client("sync")
    cfs.wait_for(lambda: os.path.exists(f"{daemon.state}/spare.journal"), "the daemon has made its files", 30)
    daemon.wait_for_checkpoint()
    before = files_of(daemon.state, daemon.run)
    done = check_start(daemon)
    said = f"startup check passed for {daemon.mount}\ndecision: serve: serve the store in {daemon.state}\n"
    assert (done.returncode, done.stdout, done.stderr) == (0, said, "")
    assert files_of(daemon.state, daemon.run) == before


def test_options_that_would_fail(daemon):
    open_folder = f"{daemon.base}/open"
    os.mkdir(open_folder)
    os.chmod(open_folder, 0o777)
    for option, value, code, text in (
            ("--tree-bytes-max", "0", 1, "tree-bytes-max: invalid value '0'"),
            ("--node-name", "no_name", 255, "'no_name' is not a valid node name"),
            ("--state", f"{daemon.base}/none", 255, f"{daemon.base}/none: No such file"),
            ("--state", open_folder, 255, f"chmod go-w {open_folder}"),
            ("--run", open_folder, 255, f"chmod go-w {open_folder}")):
        done = check_start(daemon, option, value)
        assert (done.returncode, done.stdout) == (code, ""), done.stderr
        assert text in done.stderr, done.stderr


def test_a_member_needs_an_address(daemon):
    conf = f"{daemon.base}/corosync.conf"
    cfs.write(conf, b"")
    options = ["--node-name", "localhost", "--corosync-conf", conf]
    assert check_start(daemon, *options).returncode == 0, "with --local it needs none"
    daemon.local = False
    done = check_start(daemon, *options)
    assert done.returncode == 255 and "loopback addresses only" in done.stderr, done.stderr


# Gives the name of the tests' node an address, which it has nowhere else.
WITH_ADDRESS = """mount --bind "$0" /etc/hosts && exec "$@" """


def test_beside_a_clusters_configuration_a_missing_config_db_is_asked_about(daemon):
    """In the place of the original, where nobody could know whether the node is to join."""
    hosts, conf = f"{daemon.base}/hosts", f"{daemon.base}/corosync.conf"
    cfs.write(hosts, b"192.0.2.1 pve1\n")
    cfs.write(conf, b"totem { version: 2 }\n")
    daemon.local = False
    ask = ["unshare", "--mount", "sh", "-c", WITH_ADDRESS, hosts, *daemon.command(),
           "--config-db", "keep", "--corosync-conf", conf, "--check-start"]
    done = cfs.run(*ask)
    assert done.returncode == 255 and "--use=store" in done.stderr, done.stderr
    cfs.write(daemon.path("corosync.conf"), b"totem { version: 2 }\n")
    done = cfs.run(*ask)
    assert done.returncode == 0, f"a member is not asked: {done.stderr}"


@contextlib.contextmanager
def newer_state(daemon):
    cfs.change_state(daemon.state, format="2")
    yield "state: format 2 was written by a newer release"
    cfs.change_state(daemon.state, format="1")


@contextlib.contextmanager
def another_database(daemon):
    path = f"{daemon.state}/config.db"
    cfs.make_database(path, [(2, 0, 8, "file", b"of another tree")])
    yield "--use=config.db"
    os.unlink(path)


@contextlib.contextmanager
def another_layout(daemon):
    """Of what the daemon leaves to the next one; the number is behind 8 bytes."""
    folder = f"/proc/{daemon.pid}/fd"
    path = next(f"{folder}/{fd}" for fd in os.listdir(folder) if "cfsgate-mount" in os.readlink(f"{folder}/{fd}"))
    with open(path, "r+b", buffering=0) as memory:
        layout, = struct.unpack("I", os.pread(memory.fileno(), 4, 8))
        os.pwrite(memory.fileno(), struct.pack("I", layout + 1), 8)
        yield "cannot hand over the mount"
        os.pwrite(memory.fileno(), struct.pack("I", layout), 8)


@pytest.mark.parametrize("change", [newer_state, another_database, another_layout])
def test_what_the_old_daemon_leaves(daemon, change):
    with change(daemon) as text:
        done = check_start(daemon)
    assert done.returncode == 255 and text in done.stderr, done.stderr
    assert check_start(daemon).returncode == 0


# --- The program before serves again ---

# Of a start, in their order, each with a function that it calls there (tests/support/step_shim.c).
STEPS = {"options": "fopen:cfsgate.conf", "signals": "signalfd", "identity": "getgrnam_r", "directories": "chown",
         "lock": "flock", "store": "mdb_env_open", "mount": "fuse_opt_add_arg", "pid-file": "rename:/pid"}


def failures(*that_hang):
    found = [(step, how) for step in STEPS for how in ("fail", "crash")] + [(step, "hang") for step in that_hang]
    return pytest.mark.parametrize("step, how", found, ids=["-".join(case) for case in found])


@pytest.fixture(scope="module")
def new_program():
    """Another file than that of the daemon which runs, as after an upgrade."""
    with tempfile.TemporaryDirectory(prefix="cfs.", dir="/tmp") as folder:
        yield shutil.copy(cfs.program("cfsgated"), folder)


def stumble(daemon, new_program, step, how):
    """From now on a start of the new program ends so at this step."""
    daemon.environment = {"LD_PRELOAD": cfs.program("step_shim.so"), "STEP": STEPS[step], "STEP_HOW": how,
                          "STEP_PROGRAM": new_program, "ASAN_OPTIONS": "verify_asan_link_order=0"}
    if how in ("hang", "late"):
        daemon.environment["CFSGATE_START_PATIENCE"] = "1"


def start_used(daemon):
    """Returns what identifies its program."""
    conf = f"{daemon.base}/cfsgate.conf"
    cfs.write(conf, b"")
    daemon.arguments = ["--config", conf]
    daemon.start()
    cfs.write(daemon.path("file"), b"there")
    return program_of(daemon)


def program_of(daemon):
    info = os.stat(f"/proc/{daemon.pid}/exe")
    return info.st_dev, info.st_ino


@contextlib.contextmanager
def users(daemon):
    """Somebody has a file open, and somebody writes: they notice nothing but a pause."""
    connection, stop = cfs.mounts_at(daemon.mount), f"{daemon.base}/stop"
    with cfs.Waiting() as reader, cfs.Waiting() as writer:
        reader.start(hold_one_file, reader, daemon.path("file"))
        reader.paused()
        writer.start(write_and_compare, writer, daemon.path("written"), stop)
        writer.paused()
        writer.go_on()
        yield
        with open(stop, "wb"):
            pass
        reader.go_on()
        assert reader.results() == ["there"]
        assert writer.results()[0] > 0
    os.unlink(stop)
    assert cfs.mounts_at(daemon.mount) == connection


def hold_one_file(test, path):
    with open(path, encoding="utf-8") as file:
        test.pause()
        return file.read()


def write_and_compare(test, path, stop):
    writes = 0
    while writes == 0 or not os.path.exists(stop):
        text = f"{writes}".encode()
        cfs.write(path, text)
        found = cfs.read(path)
        assert found == text, f"{found} instead of {text}"
        if writes == 0:
            test.pause()
        writes += 1
    return writes


def end_for_restart(daemon):
    daemon.process.send_signal(signal.SIGUSR1)
    assert daemon.process.wait(30) == 0, daemon.log()


def restart(daemon, program):
    """systemctl restart, and what systemd does if the process ends. Returns when somebody serves, with the number of processes
    that it took."""
    starts = 1
    end_for_restart(daemon)
    reader = cfs.Children()
    reader.start(os.listdir, daemon.mount)
    daemon.spawn(program)

    def is_served():
        nonlocal starts
        if not daemon.alive():
            starts += 1
            daemon.spawn(program)
        return reader.are_done()
    cfs.wait_for(is_served, "somebody serves the mount", 60)
    assert "file" in reader.results()[0]
    return starts


@failures(*(list(STEPS)[2:] if cfs.LONG else ["identity", "mount"]))
def test_systemd_gets_the_program_before(make_daemon, new_program, step, how):
    daemon = make_daemon()
    daemon.keep_descriptors()
    old = start_used(daemon)
    with users(daemon):
        stumble(daemon, new_program, step, how)
        starts = restart(daemon, new_program)
        assert program_of(daemon) == old
        assert starts == (1 if how == "fail" else 2), "one that fails is replaced in the same process"
        assert "falling back to the previous binary" in daemon.log()
        assert cfs.read(f"/proc/{daemon.pid}/comm") == b"cfsgated\n", "its name is not the number of a file"
        daemon.environment = {}
        assert restart(daemon, new_program) == 1
        assert program_of(daemon) != old, "the next restart tries the new one again"
    daemon.stop()


def test_two_programs_that_start_slowly_do_not_take_turns(make_daemon, new_program):
    """The one before has nobody to give its place to, so it may take its time."""
    daemon = make_daemon()
    daemon.keep_descriptors()
    old = start_used(daemon)
    with users(daemon):
        stumble(daemon, new_program, "store", "late")
        del daemon.environment["STEP_PROGRAM"]
        assert restart(daemon, new_program) == 2
        assert program_of(daemon) == old
    daemon.stop()


def test_a_program_that_refuses_the_options_does_not_come_back(make_daemon, new_program):
    """One of before does so if the configuration file has a new key, and would end the service for good."""
    daemon = make_daemon()
    daemon.keep_descriptors()
    old = start_used(daemon)
    with users(daemon):
        stumble(daemon, cfs.program("cfsgated"), "options", "fail")
        end_for_restart(daemon)
        os.chmod(daemon.run, 0o777)
        for _ in range(2):
            assert daemon.spawn(new_program).process.wait(60) == 255, "systemd is to try again"
        os.chmod(daemon.run, 0o750)
        daemon.start(new_program, seconds=60)
        assert program_of(daemon) != old
    daemon.stop()


def end_while_it_starts(daemon, program, number):
    """The daemon is being restarted, and a signal comes before the next one has the lock of the store."""
    end_for_restart(daemon)
    with open(f"{daemon.state}/.pmxcfs.lockfile", "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        daemon.spawn(program)
        cfs.wait_for(lambda: takes_signals(daemon.pid), "it takes signals", 60)
        daemon.process.send_signal(number)
        assert daemon.process.wait(30) == 255, daemon.log()


def takes_signals(pid):
    """It blocks those then; and all of them for a moment, when it starts another program."""
    status = cfs.read(f"/proc/{pid}/status").decode()
    blocked = int(next(line.split()[1] for line in status.splitlines() if line.startswith("SigBlk:")), 16)
    return blocked & 1 << signal.SIGUSR1 - 1 and not blocked & 1 << signal.SIGUSR2 - 1


def test_a_start_that_somebody_ends_has_not_failed(make_daemon, new_program):
    daemon = make_daemon()
    daemon.keep_descriptors()
    old = start_used(daemon)
    with users(daemon):
        end_while_it_starts(daemon, new_program, signal.SIGUSR1)
        daemon.start(new_program, seconds=60)
        assert program_of(daemon) != old, "the new one is tried again"
    daemon.stop()


def test_a_stop_during_a_start_leaves_no_dead_mount(make_daemon):
    daemon = make_daemon()
    daemon.keep_descriptors()
    start_used(daemon)
    end_while_it_starts(daemon, None, signal.SIGTERM)
    assert cfs.mounts_at(daemon.mount), "it cannot know whether systemd starts another one"
    done = run_stop_post(daemon, SERVICE_RESULT="exit-code", EXIT_CODE="exited", EXIT_STATUS="255")
    assert not cfs.mounts_at(daemon.mount), done.stderr


def run_stop_post(daemon, **environment):
    """ExecStopPost= of the unit, as systemd runs it for a stop."""
    systemctl = f"{daemon.base}/systemctl"
    cfs.write(systemctl, b"#!/bin/sh\necho 12 cfsgated.service stop running\n")
    os.chmod(systemctl, 0o755)
    with open(f"{cfs.HERE}/../../etc/cfsgated.service.in", encoding="utf-8") as unit:
        command = next(line for line in unit if line.startswith("ExecStopPost=")).partition("=-")[2]
    program = f"{cfs.program('cfsgated')} --mount {daemon.mount} --state {daemon.state}"
    for word, meaning in (("$$", "$"), ("@unit_name@", "cfsgated.service"), ("@CMAKE_INSTALL_FULL_BINDIR@/cfsgated", program)):
        command = command.replace(word, meaning)
    path = f"{daemon.base}:{os.environ['PATH']}"
    return cfs.run(*shlex.split(command), env={**daemon.full_environment(), **environment, "PATH": path}, timeout=60)


@failures(*(list(STEPS)[5:] if cfs.LONG else ["store"]))
def test_without_systemd_the_process_before_goes_on(make_daemon, new_program, step, how):
    daemon = make_daemon()
    old = start_used(daemon)
    with users(daemon):
        stumble(daemon, new_program, step, how)
        done = cfs.run(*daemon.command(new_program), "--take-over", env=daemon.full_environment(), timeout=60)
        assert done.returncode != 0, done.stderr
        cfs.wait_for(daemon.answers, "the old process serves", 60)
        assert program_of(daemon) == old
    daemon.stop()


@pytest.mark.parametrize("how", ["fail", "hang"])
def test_the_process_before_waits_although_its_mount_has_ended(make_daemon, new_program, how):
    """The new one mounts elsewhere, and has not come to serve."""
    daemon = make_daemon()
    old, elsewhere = start_used(daemon), f"{daemon.base}/elsewhere"
    stumble(daemon, new_program, "pid-file", how)
    command = [elsewhere if word == daemon.mount else word for word in daemon.command(new_program)]
    done = cfs.run(*command, "--take-over", env=daemon.full_environment(), timeout=60)
    assert done.returncode == (3 if how == "hang" else 255), done.stderr
    assert not cfs.mounts_at(elsewhere)
    cfs.wait_for(daemon.answers, "the old process serves", 60)
    assert program_of(daemon) == old and cfs.read(daemon.path("file")) == b"there"
    daemon.stop()
