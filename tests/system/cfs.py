# SPDX-License-Identifier: Apache-2.0
"""A real daemon on a real mount, and what tests need around it.

Waiting is always for a condition, with a deadline. Nothing here touches a mount that may hang
without somebody who can end it: see abort_all().
"""
import base64
import contextlib
import ctypes
import errno
import functools
import grp
import glob
import json
import mmap
import os
import pwd
import select
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
import traceback

from harness import prerequisites, tiers
from harness.node import Node

HERE = os.path.dirname(os.path.abspath(__file__))
DATA = os.path.join(os.path.dirname(HERE), "data")
ORIGINAL = os.path.join(DATA, "pmxcfs-9.1.6")
VECTORS = os.path.join(DATA, "vectors")

# Everything, in every variant: scripts/test --long. Without it the slow tests do a part of that.
LONG = "long" in tiers.selected()

MIB = 1 << 20
TREE_BYTES_MAX = 128 * MIB
ENTRIES_MAX = 262144
WWW_DATA = grp.getgrnam("www-data").gr_gid
NOBODY = pwd.getpwnam("nobody")
VIRTUAL_FILES = [".version", ".members", ".vmlist", ".rrd", ".clusterlog", ".debug"]
VIRTUAL_LINKS = ["local", "qemu-server", "openvz", "lxc"]
CLUSTER_ID = "cluster-id"  # in every tree that a daemon has served


# --- Programs under test ---

def build_directory():
    return os.environ.get("CFSGATE_BUILD", "")


def find_program(name):
    """The path of a built program, or None. The thread sanitizer's build has no `cfsgate`, which has one
    thread: then it is that of the release build."""
    builds = [build_directory()]
    if name == "cfsgate":
        builds.append(os.path.join(build_directory(), "..", "release"))
    for build in builds:
        for folder in ("gateway", "gateway/daemon", "clients", "tests/system", "tests/support",
                       "tests/bench", "."):
            path = os.path.join(build, folder, name)
            if os.path.isfile(path):
                return os.path.abspath(path)
    return None


def program(name):
    path = find_program(name)
    assert path, f"{name} is not in CFSGATE_BUILD={build_directory()!r}"
    return path


@functools.cache
def sanitized():
    """Whether the daemon was built with a sanitizer: everything is slower then."""
    with open(program("cfsgated"), "rb") as file:
        text = file.read()
    return b"__asan_init" in text or b"__tsan_init" in text


def run(*command, timeout=30, check=False, data=None, **options):
    """Runs a command to its end; text output. Bytes in `data` go to its standard input."""
    if command[0] in ("mount", "unshare", "losetup"):
        prerequisites.before_mounting()
    done = subprocess.run([str(part) for part in command], input=data, timeout=timeout,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
    done.stdout = done.stdout.decode(errors="replace")
    done.stderr = done.stderr.decode(errors="replace")
    if check:
        assert done.returncode == 0, f"{command}: exit {done.returncode}: {done.stderr}{done.stdout}"
    return done


def cfsgate(*arguments, **options):
    """The command line client."""
    return run(program("cfsgate"), *arguments, **options)


# --- Waiting ---

class NotInTime(AssertionError):
    """A wait has ended. On a busy machine that says little; see scripts/lib/run_tests.py."""


def wait_for(condition, what, seconds=10.0, every=0.005):
    """The first true value of condition(); fails the test when the deadline passes."""
    start = time.monotonic()
    while True:
        asked = time.monotonic()
        result = condition()
        if result:
            return result
        now = time.monotonic()
        if now > start + seconds:
            raise NotInTime(f"not within {seconds} s: {what}")
        # A condition that starts a program would otherwise occupy a CPU for the whole wait.
        time.sleep(max(every, min(3 * (now - asked), (now - start) / 4, 0.25)))


@contextlib.contextmanager
def raises(*codes):
    """The block must fail with one of these errno values."""
    names = "/".join(errno.errorcode[code] for code in codes)
    try:
        yield
    except OSError as error:
        found = errno.errorcode.get(error.errno, error.errno)
        assert error.errno in codes, f"expected {names}, not {found} ({error})"
    else:
        raise AssertionError(f"expected {names}, but it worked")


@contextlib.contextmanager
def faster_than(seconds, what):
    start = time.monotonic()
    yield
    spent = time.monotonic() - start
    if spent >= seconds:
        raise NotInTime(f"{what}: took {spent:.2f} s, limit {seconds} s")


# --- Mounts ---

def mounts_at(path, pid="self"):
    """Mount table entries at exactly this path, innermost last: (connection number, type)."""
    found = []
    with open(f"/proc/{pid}/mountinfo") as table:
        for line in table:
            fields = line.split()
            if fields[4].encode().decode("unicode_escape") == path:
                kind = fields[fields.index("-") + 1]
                found.append((int(fields[2].split(":")[1]), kind))
    return found


def remove_mounts(path):
    while mounts_at(path):
        run("umount", "-f", "-l", path)


live = []  # daemons that were started and not stopped


def abort_all():
    """Ends every daemon and cuts its mount, so that nothing that uses it can stay stuck."""
    for daemon in list(live):
        daemon.abort()


# --- The daemon ---

class Daemon(Node):
    """cfsgated in the foreground on directories of its own."""

    mounts = True

    def __init__(self, node_name="pve1", arguments=(), environment=None, state=None, local=True,
                 nfs=False):
        self.base = tempfile.mkdtemp(prefix="cfs.", dir="/tmp")
        os.chmod(self.base, 0o755)  # others must reach the mount
        self.mount = os.path.join(self.base, "m")
        self.state = state or os.path.join(self.base, "s")
        self.run = os.path.join(self.base, "r")
        self.pid_file = os.path.join(self.base, "pid")
        self.control = os.path.join(self.base, "control")
        self.log_file = os.path.join(self.base, "log")
        self.node_name = node_name
        self.local = local
        self.nfs = nfs  # on a free port of the loopback addresses
        self.arguments = list(arguments)
        self.environment = dict(environment or {})
        self.process = None
        self.kept = None  # a descriptor for the next start
        self.keeper = None  # stands for systemd (keep_descriptors())
        for folder in (self.mount, self.run):
            os.mkdir(folder)
        os.makedirs(self.state, exist_ok=True)

    def path(self, *parts):
        return os.path.join(self.mount, *parts)

    def command(self, name=None):
        command = [name or program("cfsgated"), "--foreground"]
        if self.local:
            command += ["--local"]
        command += ["--mount", self.mount, "--state", self.state, "--run", self.run,
                    "--pid-file", self.pid_file, "--control", self.control,
                    "--node-name", self.node_name]
        command += ["--nfs-port", "0"] if self.nfs else ["--nfs", "off"]
        return command + self.arguments

    def private_defaults(self, command):
        """Options that keep a daemon from the host's files, for each that `command` leaves open."""
        given = {str(word).partition("=")[0] for word in command}
        options = []
        if "--config" not in given:
            options += ["--config", "/dev/null"]
            if "--corosync-conf" not in given:
                options += ["--corosync-conf", f"{self.base}/corosync.conf"]
        # Only IPC brings samples. Older releases know only this name of --rrd-dir.
        if "--ipc" in given and not given & {"--metrics", "--rrd-dir"}:
            options += ["--metrics", f"{self.base}/metrics"]
        return options

    def full_environment(self):
        environment = dict(os.environ)
        for name, extra in (("ASAN_OPTIONS", "detect_stack_use_after_return=0"),
                            ("UBSAN_OPTIONS", "print_stacktrace=1"), ("TSAN_OPTIONS", "")):
            parts = [environment.get(name, ""), extra, f"log_path={self.base}/sanitizer"]
            environment[name] = ":".join(part for part in parts if part)
        for name, value in self.environment.items():
            if name.endswith("SAN_OPTIONS"):
                value = environment[name] + ":" + value
            environment[name] = value
        return environment

    def keep_tree(self, state=None):
        """Holds tree.mdb open for the next start, as systemd does for a unit. Else a start that follows
        no stop builds the tree anew."""
        self.drop_kept()
        self.kept = os.open(f"{state or self.state}/tree.mdb", os.O_RDONLY)

    def keep_descriptors(self):
        """From the next start on, files are kept for the start after that, as for a unit of systemd."""
        self.keeper = Keeper(os.path.join(self.base, "notify"))

    def drop_kept(self):
        if self.keeper is not None:
            self.keeper.close()
            self.keeper = None
        if self.kept is not None:
            os.close(self.kept)
            self.kept = None

    def spawn(self, name=None):
        """Starts the process and does not wait."""
        if self.mounts:
            prerequisites.before_mounting()
        command, environment, passed = self.command(name), self.full_environment(), ()
        command = [*command, *self.private_defaults(command)]
        if self.keeper is not None:
            command, passed = self.keeper.pass_to(command, environment)
        elif self.kept is not None:
            # As systemd passes it: number 3, and to this very process.
            passed = (self.kept,)
            command = ["bash", "-c", f'LISTEN_PID=$$ exec "$@" 3<&{self.kept} {self.kept}<&-', "-"] + command
            environment.update(LISTEN_FDS="1", LISTEN_FDNAMES="tree.mdb")
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log,
                                            stdin=subprocess.DEVNULL, cwd="/", env=environment,
                                            pass_fds=passed)
        if self.keeper is None:
            self.drop_kept()
        live.append(self)
        return self

    def start(self, name=None, seconds=20):
        self.spawn(name)
        try:
            wait_for(self.answers, "the mount answers", seconds)
        except AssertionError as error:
            text = f"{error}\n{self.sanitizer_reports()}{self.log()}"
            self.abort()
            raise AssertionError(text) from None
        return self

    def answers(self):
        """Whether the mount is there and serves. Asks from another process: it may hang."""
        code = self.process.poll()
        assert code is None, f"the daemon ended with {code} at start"
        if not mounts_at(self.mount):
            return False
        try:
            return run("stat", "-L", self.path(".version"), timeout=10).returncode == 0
        except subprocess.TimeoutExpired:
            return False

    def alive(self):
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self):
        return self.process.pid

    def log(self, lines=60):
        try:
            with open(self.log_file, errors="replace") as log:
                return "".join(log.readlines()[-lines:])
        except OSError:
            return ""

    def sanitizer_reports(self):
        reports = ""
        for name in glob.glob(f"{self.base}/sanitizer*"):
            with open(name, errors="replace") as file:
                reports += file.read()
        return reports

    def stop(self, seconds=15, expect=0):
        """SIGTERM; the daemon must end in bounded time, with this status, and leave nothing."""
        if self.process is None:
            return
        code = self.process.poll()
        assert code is None, f"the daemon had ended with {code}:\n{self.sanitizer_reports()}{self.log()}"
        self.process.send_signal(signal.SIGTERM)
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            stacks = self.stacks()
            self.abort()
            raise AssertionError(f"SIGTERM did not end the daemon in {seconds} s\n{stacks}") from None
        self._ended()
        reports = self.sanitizer_reports()
        assert not reports, reports
        assert code == expect, f"exit {code} instead of {expect}:\n{self.log()}"
        left = mounts_at(self.mount)
        if left:
            remove_mounts(self.mount)
        assert not left, f"still mounted after the end: {left}"
        assert not os.path.exists(self.pid_file), "the pid file is still there after the end"

    def kill(self, clean=True):
        """SIGKILL, as a crash. With `clean` the dead mount is taken away as well."""
        if self.alive():
            self.process.kill()
        if self.process is not None:
            self.process.wait(10)
        self._ended()
        if clean:
            remove_mounts(self.mount)

    def replace(self, how=signal.SIGUSR1, seconds=30):
        """Ends the process, by default as systemd does it for a restart, and starts another one, which goes on with the
        mount."""
        self.process.send_signal(how)
        code = self.process.wait(seconds)
        assert code == (0 if how == signal.SIGUSR1 else -how), f"exit {code}:\n{self.log()}"
        self._ended()
        return self.spawn()

    def abort(self):
        """Ends the daemon, whatever its state, and whoever waits for it."""
        with contextlib.suppress(Exception):
            if self.alive():
                self.process.kill()
        with contextlib.suppress(Exception):
            remove_mounts(self.mount)
        with contextlib.suppress(Exception):
            self.process.wait(10)
        self._ended()

    def _ended(self):
        if self in live:
            live.remove(self)

    def restart(self):
        self.stop()
        return self.start()

    def stacks(self):
        """Where each thread of the daemon waits."""
        text = ""
        for task in glob.glob(f"/proc/{self.pid}/task/*"):
            with contextlib.suppress(OSError):
                with open(f"{task}/comm") as comm, open(f"{task}/wchan") as wchan:
                    text += f"{comm.read().strip()}: {wchan.read()}\n"
        return text

    def client(self, command, *arguments, data=None, timeout=30, check=True):
        """A `cfsgate` command to this daemon's control socket."""
        return cfsgate(command, "--control", self.control, "--state", self.state, "--mount",
                       self.mount, *arguments, data=data, timeout=timeout, check=check)

    def cfsgate(self, *words, check=True):
        return self.client(*words, check=check)

    def shell(self, script, data=""):
        wrapper = os.path.join(self.base, "cfsgate")
        if not os.path.exists(wrapper):
            options = shlex.join(["--control", self.control, "--state", str(self.state), "--mount", self.mount])
            write(wrapper, f'#!/bin/sh\nexec {shlex.quote(program("cfsgate"))} "$@" {options}\n'.encode(), mode=0o755)
        return run("bash", "-ec", f"PATH={self.base}:$PATH; {script}", data=data.encode())

    def put(self, path, data):
        """Writes a file of the tree through the control socket, past the mount."""
        return self.client("put", path, data=data)

    def request(self, command, **fields):
        """The same as the client's command, without starting a program: for many in a row."""
        if "data" in fields:
            fields["data"] = base64.b64encode(fields["data"]).decode()
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(30)
            connection.connect(self.control)
            connection.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
            with connection.makefile("rb") as stream:
                answer = json.loads(stream.readline())
        assert answer["ok"], f"{command} {fields}: {answer}"
        return answer

    def get(self, path):
        return base64.b64decode(self.request("get", path=path)["data"])

    def wait_for_checkpoint(self):
        """Until tree.mdb has all that was changed so far."""
        def journal():
            return self.status()["store"]["journal"]
        last = journal()["appended"]
        wait_for(lambda: journal()["in_tree"] >= last, "tree.mdb has the last changes", 60)

    def checksum(self):
        """Of the tree that the running daemon serves."""
        return json.loads(self.client("status", "--json", "--checksum").stdout)["tree"]["checksum"]

    def check(self):
        """`cfsgate check` on the state directory that no daemon uses: the report, which must be
        clean."""
        done = cfsgate("check", "--state", self.state, "--json", timeout=120)
        assert done.returncode == 0, f"cfsgate check: exit {done.returncode}: {done.stdout}{done.stderr}"
        report = json.loads(done.stdout)
        assert (report["scope"], report["findings"]) == ("directory", []), report
        return report

    def remove(self):
        """Everything of it. Ends it if it lives."""
        if self.alive() or mounts_at(self.mount):
            self.abort()
        self.drop_kept()
        shutil.rmtree(self.base, ignore_errors=True)

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.remove()
            raise

    def __exit__(self, kind, value, trace):
        try:
            if kind is None:
                self.stop()
        finally:
            self.remove()


keepers = []


class Keeper:
    """Keeps open files for the next process, as systemd does (FDSTORE=1), by a thread of its own.

    Children of the tests must not have them: who waits for a mount and holds it open waits for ever.
    """

    def __init__(self, path, path_inside=None):
        """`path_inside`: the same for a process in another mount namespace."""
        self.path = path
        self.path_inside = path_inside or path
        self.files = {}  # by name
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)
        self.lock = threading.Lock()
        self.thread = threading.Thread(target=self._receive, daemon=True)
        self.thread.start()
        keepers.append(self)

    def _receive(self):
        while True:
            message, files, _, _ = socket.recv_fds(self.socket, 65536, 8)
            lines = message.decode().splitlines()
            if "CLOSE" in lines:
                return
            name = next((line[7:] for line in lines if line.startswith("FDNAME=")), "stored")
            with self.lock:
                if "FDSTOREREMOVE=1" in lines and name in self.files:
                    os.close(self.files.pop(name))
                elif "FDSTORE=1" in lines:
                    assert name not in self.files, f"{name} is kept twice"
                    self.files[name] = files.pop()
            for file in files:
                os.close(file)

    def pass_to(self, command, environment):
        """The command that starts a process with these files as systemd passes them, and their numbers here."""
        self._settle()
        environment["NOTIFY_SOCKET"] = self.path_inside
        with self.lock:
            names, files = list(self.files), list(self.files.values())
        if not files:
            return command, ()
        environment.update(LISTEN_FDS=str(len(files)), LISTEN_FDNAMES=":".join(names))
        # First to numbers that are nobody's, then to those from 3 on.
        moves = " ".join(f"{100 + i}<&{file} {file}<&-" for i, file in enumerate(files))
        moves += "".join(f" {3 + i}<&{100 + i} {100 + i}<&-" for i in range(len(files)))
        return ["bash", "-c", f'LISTEN_PID=$$ exec "$@" {moves}', "-"] + command, tuple(files)

    def _settle(self):
        """Until all that was sent so far is received."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            reader, writer = os.pipe()
            sender.connect(self.path)
            socket.send_fds(sender, [b"FDSTORE=1\nFDNAME=settled"], [writer])
            os.close(writer)
            os.close(reader)
        wait_for(lambda: "settled" in self.files, "the keeper has taken everything")
        with self.lock:
            os.close(self.files.pop("settled"))

    def forget(self):
        for file in self.files.values():
            os.close(file)
        self.files = {}

    def close(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(b"CLOSE", self.path)
        self.thread.join()
        keepers.remove(self)
        self.forget()
        self.socket.close()
        os.unlink(self.path)


# --- Files ---

def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, data, flags=os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode=0o644):
    """As a shell's redirection does it: O_TRUNC, one write, close."""
    fd = os.open(path, flags, mode)
    try:
        done = os.write(fd, data) if data else 0
        assert done == len(data), f"{done} of {len(data)} bytes written"
    finally:
        os.close(fd)


def replace(path, data):
    """Saves with the calls of Proxmox VE; test_recordings.py compares them."""
    temporary = f"{path}.tmp.{os.getpid()}"
    flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
    try:
        write(temporary, data, flags, 0o666)
    except FileExistsError:  # an earlier save failed
        os.unlink(temporary)
        write(temporary, data, flags, 0o666)
    os.rename(temporary, path)


def aligned(data_or_size):
    """Bytes in page-aligned memory: one such write or read of 1 MiB is one request."""
    if isinstance(data_or_size, int):
        return mmap.mmap(-1, data_or_size)
    memory = mmap.mmap(-1, len(data_or_size))
    memory[:] = data_or_size
    return memory


def names(path):
    return sorted(os.listdir(path))


libc = ctypes.CDLL(None, use_errno=True)
UTIME_NOW = (1 << 30) - 1
UTIME_OMIT = (1 << 30) - 2
RENAME_NOREPLACE = 1
RENAME_EXCHANGE = 2
RENAME_WHITEOUT = 4
AT_FDCWD = -100


def _check(result):
    if result < 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code))
    return result


class _Timespec(ctypes.Structure):
    _fields_ = [("tv_sec", ctypes.c_int64), ("tv_nsec", ctypes.c_long)]


def utimens(path, atime, mtime):
    """utimensat() with (seconds, nanoseconds) pairs, which may hold UTIME_OMIT or UTIME_NOW."""
    times = (_Timespec * 2)(_Timespec(*atime), _Timespec(*mtime))
    _check(libc.utimensat(AT_FDCWD, os.fsencode(path), times, 0))


def set_mtime(path, seconds):
    utimens(path, (seconds, 0), (seconds, 0))


def renameat2(old, new, flags):
    _check(libc.renameat2(AT_FDCWD, os.fsencode(old), AT_FDCWD, os.fsencode(new), flags))


def sync_file_range(fd, offset, count, flags):
    _check(libc.sync_file_range(fd, ctypes.c_int64(offset), ctypes.c_int64(count), flags))


class _StatxTime(ctypes.Structure):
    _fields_ = [("sec", ctypes.c_int64), ("nsec", ctypes.c_uint32), ("pad", ctypes.c_int32)]


class _Statx(ctypes.Structure):
    _fields_ = [("mask", ctypes.c_uint32), ("blksize", ctypes.c_uint32),
                ("attributes", ctypes.c_uint64), ("nlink", ctypes.c_uint32),
                ("uid", ctypes.c_uint32), ("gid", ctypes.c_uint32), ("mode", ctypes.c_uint16),
                ("pad", ctypes.c_uint16), ("ino", ctypes.c_uint64), ("size", ctypes.c_uint64),
                ("blocks", ctypes.c_uint64), ("attributes_mask", ctypes.c_uint64),
                ("atime", _StatxTime), ("btime", _StatxTime), ("ctime", _StatxTime),
                ("mtime", _StatxTime), ("rest", ctypes.c_uint64 * 18)]


def fresh_stat(path, follow=False):
    """Attributes as the daemon has them now, not from the kernel's cache."""
    at_statx_force_sync, at_symlink_nofollow, statx_basic = 0x2000, 0x100, 0x7FF
    flags = at_statx_force_sync | (0 if follow else at_symlink_nofollow)
    buffer = _Statx()
    _check(libc.statx(AT_FDCWD, os.fsencode(path), flags, statx_basic, ctypes.byref(buffer)))
    return buffer


def version_of(path):
    """The version of the tree's last change of this entry: the nanoseconds of its ctime."""
    return fresh_stat(path).ctime.nsec


# --- Other processes ---

class Children:
    """Functions in processes of their own; each gives back what JSON can carry."""

    def __init__(self):
        self._children = []

    def start(self, function, *arguments, user=None):
        """`user`: (uid, gid, further groups) to become first."""
        reader, writer = os.pipe()
        pid = os.fork()
        if pid == 0:
            os.close(reader)
            os._exit(_child(writer, function, arguments, user))
        os.close(writer)
        self._children.append((pid, reader))
        return pid

    def are_done(self):
        """Whether all have an answer, or ended without one."""
        readers = [reader for _, reader in self._children]
        return len(select.select(readers, [], [], 0)[0]) == len(readers)

    def results(self, seconds=60):
        """What each gave back, in order of start. A failure or an overrun fails the test."""
        end = time.monotonic() + seconds
        answers = []
        try:
            for pid, reader in self._children:
                answers.append(_answer(pid, reader, end))
        finally:
            self.kill()
        for answer in answers:
            assert "failure" not in answer, answer["failure"]
        return [answer["value"] for answer in answers]

    def kill(self):
        for pid, reader in self._children:
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
            with contextlib.suppress(OSError):
                os.waitpid(pid, 0)
            with contextlib.suppress(OSError):
                os.close(reader)
        self._children = []


def _child(writer, function, arguments, user):
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for keeper in keepers:
        keeper.forget()
    try:
        if user is not None:
            uid, gid, groups = user
            os.setgroups(groups)
            os.setresgid(gid, gid, gid)
            os.setresuid(uid, uid, uid)
        answer = {"value": function(*arguments)}
    except BaseException:  # noqa: everything must reach the parent
        answer = {"failure": traceback.format_exc()}
    data = json.dumps(answer).encode()
    while data:
        data = data[os.write(writer, data):]
    return 0


def _answer(pid, reader, end):
    data = b""
    while True:
        ready, _, _ = select.select([reader], [], [], max(0, end - time.monotonic()))
        if not ready:
            return {"failure": f"process {pid} gave no answer in time"}
        piece = os.read(reader, 65536)
        if not piece:
            break
        data += piece
    return json.loads(data) if data else {"failure": f"process {pid} died"}


class Waiting(Children):
    """Children that stop at points that the test waits for: one at a time."""

    def __init__(self):
        super().__init__()
        self._paused, self._go = os.pipe(), os.pipe()

    def pause(self):
        """In a child."""
        os.write(self._paused[1], b"!")
        os.read(self._go[0], 1)

    def paused(self, seconds=30):
        """Waits until a child pauses."""
        assert select.select([self._paused[0]], [], [], seconds)[0], "no child has come so far"
        os.read(self._paused[0], 1)

    def go_on(self):
        os.write(self._go[1], b"!")

    def __enter__(self):
        return self

    def __exit__(self, *reason):
        self.kill()
        for fd in self._paused + self._go:
            os.close(fd)


def in_child(function, *arguments, user=None, seconds=30):
    children = Children()
    children.start(function, *arguments, user=user)
    return children.results(seconds)[0]


def errno_of(function, *arguments):
    """0, or the errno name of the failure. For use in children."""
    try:
        function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    return 0


def process_state(pid):
    """The letter of /proc/PID/stat, or None when the process is gone."""
    try:
        with open(f"/proc/{pid}/stat") as file:
            return file.read().rpartition(")")[2].split()[0]
    except OSError:
        return None


def resident_kib(pid):
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmRSS:"))


def thread_states(pid):
    """The letters of all threads of a process; none where it is gone."""
    try:
        tasks = os.listdir(f"/proc/{pid}/task")
    except OSError:
        return set()
    return {process_state(f"{pid}/task/{task}") for task in tasks}


@contextlib.contextmanager
def stopped(daemon):
    """The daemon does nothing inside the block: a signal takes effect some time after it was sent."""
    os.kill(daemon.pid, signal.SIGSTOP)
    try:
        wait_for(lambda: thread_states(daemon.pid) == {"T"}, "every thread of the daemon is stopped")
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(daemon.pid, signal.SIGCONT)


# --- The state file ---

def crc32c(data):
    value = 0xFFFFFFFF
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value ^ 0xFFFFFFFF


def change_state(directory, **fields):
    """Gives fields of a store's state file another value; those that are None go."""
    path = os.path.join(directory, "state")
    lines = dict(line.split(" ", 1) for line in read(path).decode().splitlines())
    lines.pop("sum")
    lines.update(fields)
    text = "".join(f"{name} {value}\n" for name, value in lines.items() if value is not None)
    write(path, f"{text}sum {crc32c(text.encode()):016x}\n".encode())


# --- Databases of the original ---

TREE_TABLE = """CREATE TABLE tree(
    inode INTEGER NOT NULL PRIMARY KEY,
    parent INTEGER NOT NULL CHECK (typeof(parent) = 'integer'),
    version INTEGER NOT NULL CHECK (typeof(version) = 'integer'),
    writer INTEGER NOT NULL CHECK (typeof(writer) = 'integer'),
    mtime INTEGER NOT NULL CHECK (typeof(mtime) = 'integer'),
    type INTEGER NOT NULL CHECK (typeof(type) = 'integer'),
    name TEXT NOT NULL,
    data BLOB)"""


def make_database(file, rows, version=None):
    """A config.db of these rows: (inode, parent, type 4 or 8, name, content)."""
    import sqlite3
    mtime = 1700000000
    connection = sqlite3.connect(file)
    connection.execute(TREE_TABLE)
    last = 1
    for inode, parent, kind, name, content in rows:
        last = max(last, inode)
        connection.execute("INSERT INTO tree VALUES(?,?,?,0,?,?,?,?)",
                           (inode, parent, inode, mtime, kind, name, content))
    connection.execute("INSERT INTO tree VALUES(0,0,?,0,?,8,'__version__',NULL)",
                       (version or last, mtime))
    connection.commit()
    connection.close()


def imported(rows, **options):
    """A daemon, not started, whose state was imported from a database of these rows."""
    daemon = Daemon(**options)
    database = os.path.join(daemon.base, "config.db")
    make_database(database, rows)
    cfsgate("import", database, "--state", daemon.state, check=True, timeout=120)
    os.unlink(database)
    return daemon
