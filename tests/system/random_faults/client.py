# SPDX-License-Identifier: Apache-2.0
"""The load on one node: python3 -m random_faults.client DIRECTORY INTERFACE...

It prints one Operation per line, keeps trying after any error, and ends after SIGTERM.
"""
import contextlib
import errno
import fcntl
import itertools
import json
import os
import random
import signal
import sys
import threading
import time
import traceback
import typing
import zlib

import nfs_rpc

MOUNT = "/etc/pve"
UNKNOWN_INODE = 0xffffffff  # in the listings of pmxcfs
NFS_PORT = 2049
NFS3ERR_JUKEBOX = 10008
OK, WRONG, NOT_TRUNCATED = "ok", "wrong", "not truncated"
COUNTER = "counter"


class Operation(typing.NamedTuple):
    node: str
    interface: str
    process: str
    kind: str
    token: str  # unique, except that it names what a "read" has seen or a "hold" has held
    result: str  # OK, WRONG, NOT_TRUNCATED, or the name of an errno
    begin: float
    end: float
    longest: float  # the duration of the slowest call
    retransmitted: bool = False
    last_error: str = ""  # the call that failed last

    @property
    def has_failed(self):
        return self.result not in (OK, WRONG, NOT_TRUNCATED)

    @property
    def is_acknowledged_save(self):
        return self.result == OK and self.kind in ("rename", "append", "overwrite")


def body(token):
    """The length varies, so that a mixture of two contents is never valid."""
    return f"{token}\n" * (1 + zlib.crc32(token.encode()) % 40)


def token_in(text):
    """None unless the text is one complete save."""
    token = text.partition("\n")[0]
    return token if token and text == body(token) else None


def own_file(node, interface, kind):
    """Only this client changes the file's content."""
    return f"{node}-{interface}/{kind}"


class Interface:
    """Records how its calls went since the last reset."""
    longest = 0
    retransmitted = False
    last_error = ""

    def reset(self):
        self.longest, self.retransmitted, self.last_error = 0, False, ""

    def _call(self, function, *arguments):
        begin = time.monotonic()
        try:
            return function(*arguments)
        except OSError:
            self.last_error = f"{function.__name__} {arguments[0]}"
            raise
        finally:
            self.longest = max(self.longest, time.monotonic() - begin)


class Fuse(Interface):
    def open(self, path, flags):
        return self._call(os.open, f"{MOUNT}/{path}", flags, 0o640)

    def _with_file(self, path, flags, function, argument):
        file = self.open(path, flags)
        try:
            result = self._call(function, file, argument)
        except OSError:
            with contextlib.suppress(OSError):  # only the first error tells what was applied
                self._call(os.close, file)
            raise
        self._call(os.close, file)
        return result

    def read(self, path):
        return self._with_file(path, os.O_RDONLY, os.read, 1 << 20).decode(errors="replace")

    def write(self, path, text, append=False):
        flags = os.O_WRONLY | os.O_CREAT | (os.O_APPEND if append else os.O_TRUNC)
        assert self._with_file(path, flags, os.write, text.encode()) == len(text)

    def rename(self, old, new):
        self._call(os.rename, f"{MOUNT}/{old}", f"{MOUNT}/{new}")

    def mkdir(self, path):
        self._call(os.mkdir, f"{MOUNT}/{path}")

    def rmdir(self, path):
        self._call(os.rmdir, f"{MOUNT}/{path}")

    def renew(self, lock):
        self._call(os.utime, f"{MOUNT}/{lock}", (0, int(time.time())))

    def is_own(self, lock):
        """Only the holder can renew a lock. Before 0.5.0, anyone could renew a removed one."""
        def listed():
            parent, name = os.path.split(f"{MOUNT}/{lock}")
            return [entry.inode() for entry in os.scandir(parent) if entry.name == name]

        def renewed(file, times):
            os.utime(file, times)
            return os.fstat(file).st_ino
        try:
            inode = self._with_file(lock, os.O_RDONLY, renewed, (0, int(time.time())))
        except OSError as error:
            if error.errno not in (errno.EACCES, errno.ENOENT, errno.ESTALE):
                raise
            return False  # another node holds the lock, or has released it meanwhile
        return not {inode, UNKNOWN_INODE}.isdisjoint(self._call(listed))


class Nfs(Interface):
    """Retransmits like a hard mount. It has no cache, and needs no NFS client in the kernel."""
    _connection = None
    _root = None
    # The reply cache outlives this process.
    _xids = itertools.count(random.randrange(1 << 20, 1 << 31))

    def _send(self, call):
        while True:
            try:
                self._connection = self._connection or nfs_rpc.as_root(NFS_PORT, timeout=None)
                return call(self._connection)
            except ConnectionError:
                if self._connection:
                    self._connection.close()
                self._connection, self.retransmitted = None, True
                time.sleep(0.05)

    def _ask(self, name, *arguments):
        return self._call(self._request, name, *arguments)

    def _request(self, name, *arguments):
        def call(connection):
            connection.socket.sendall(
                nfs_rpc.request(xid, name, *arguments, credential=connection.credential))
            return connection.take((name, xid))
        while True:
            xid = next(self._xids)
            reply = self._send(call)
            if reply["status"] == nfs_rpc.OK:
                return reply
            if reply["status"] == nfs_rpc.STALE:
                self._root = None
                raise OSError(errno.ESTALE, name)
            if reply["status"] != NFS3ERR_JUKEBOX:
                raise OSError(reply["status"], name)
            self.retransmitted = True
            time.sleep(0.1)

    def _entry(self, path):
        """The handle of the parent directory, and the name in it."""
        handle = self._root or self._send(nfs_rpc.Connection.mnt)
        if isinstance(handle, int):
            raise OSError(handle, "mnt")
        self._root = handle
        *parents, name = path.split("/")
        for parent in parents:
            handle = self._ask("lookup", handle, parent)["handle"]
        return handle, name

    def look_up(self, path):
        return self._ask("lookup", *self._entry(path))["handle"]

    def read_handle(self, handle):
        return self._ask("read", handle)["data"].decode(errors="replace")

    def write_handle(self, handle, offset, text):
        assert self._ask("write", handle, offset, text)["count"] == len(text)

    def names(self, path, reply_bytes):
        """Yields the names of each reply before it requests the next."""
        directory, cookie, reply = self.look_up(path), 0, {"verifier": bytes(8), "eof": False}
        while not reply["eof"]:
            reply = self._ask("readdir", directory, cookie, reply["verifier"], reply_bytes)
            for entry in reply["entries"]:
                cookie = entry["cookie"]
                yield entry["name"]

    def read(self, path):
        return self.read_handle(self.look_up(path))

    def write(self, path, text, append=False):
        entry = self._entry(path)
        try:
            file = self._ask("lookup", *entry)
        except FileNotFoundError:
            # The file can exist by now. Linux sends this size since 6.10.
            wanted = nfs_rpc.attributes_to_set(size=None if append else 0)
            file = self._ask("create", *entry, nfs_rpc.UNCHECKED, wanted)
        else:
            if not append:
                self._ask("setattr", file["handle"], nfs_rpc.attributes_to_set(size=0))
        offset = file["attributes"]["size"] if append else 0
        self.write_handle(file["handle"], offset, text)

    def rename(self, old, new):
        self._ask("rename", *self._entry(old), *self._entry(new))

    def mkdir(self, path):
        self._ask("mkdir", *self._entry(path))

    def rmdir(self, path):
        self._ask("rmdir", *self._entry(path))


class Worker:
    """Repeats one kind of operation, which is the method of that name."""
    node = os.uname().nodename
    process = os.urandom(3).hex()
    _numbers = itertools.count()

    def __init__(self, directory, interface, kind):
        self.directory, self.interface, self.kind = directory, interface, kind
        self.files = Fuse() if interface == "fuse" else Nfs()
        self.own = f"{directory}/{own_file(self.node, interface, kind)}"
        self.held = None

    def _report(self, kind, token, result, begin):
        operation = Operation(self.node, self.interface, self.process, kind, token, result, begin,
                              time.monotonic(), self.files.longest, self.files.retransmitted,
                              self.files.last_error)
        os.write(1, json.dumps(operation).encode() + b"\n")

    def repeat(self, stop):
        while not stop.is_set():
            token = f"{self.node}-{self.process}-{next(self._numbers):06}"
            self.files.reset()
            begin = time.monotonic()
            try:
                result = getattr(self, self.kind)(token) or OK
            except OSError as error:
                result = errno.errorcode.get(error.errno, str(error.errno))
            self._report(self.kind, token, result, begin)
            # Quick attempts meet the short time between corosync's quorum and the state sync.
            hurries = result != OK and self.kind in ("append", "overwrite")
            stop.wait(random.uniform(0, 0.03 if hurries else 2 * PAUSES[self.kind]))

    def _save(self, path, text):
        temporary = f"{path}.tmp.{self.node[1:]}{threading.get_native_id()}"
        self.files.write(temporary, text)
        self.files.rename(temporary, path)

    def rename(self, token):
        self._save(f"{self.own}-{token}", body(token))

    def append(self, token):
        self.files.write(self.own, f"{token}\n", append=True)

    def overwrite(self, token):
        """The next overwrite would hide the loss of this one, so it is read back."""
        self.files.write(self.own, body(token))
        text = self.files.read(self.own)
        if text == body(token):
            return OK
        return NOT_TRUNCATED if text.startswith(body(token)) else WRONG

    def share(self, token):
        """An overwrite over NFS is not atomic, so it stays away from the file that all read."""
        path = f"{self.directory}/shared"
        if self.interface == "fuse" and random.random() < 0.5:
            self._report("in_place", token, OK, time.monotonic())  # a power cut may come next
            self.files.write(path, body(token))
        else:
            self._save(path, body(token))

    def watch(self, _):
        begin = time.monotonic()
        text = self.files.read(f"{self.directory}/shared")
        self._report("read", token_in(text) or text, OK if token_in(text) else WRONG, begin)

    def lock(self, _):
        """The name changes every two seconds, because a dead holder's lock stays for 120."""
        lock = f"priv/lock/faults-{int(time.monotonic() / 2)}"
        with contextlib.suppress(FileExistsError):
            self.files.mkdir(lock)
            begin = time.monotonic()
            time.sleep(0.05)
            self._report("hold", lock, OK, begin)
            self.files.rmdir(lock)

    def _acquire(self, lock):
        """An earlier attempt can have failed with the lock held."""
        try:
            self.files.mkdir(lock)
        except FileExistsError:
            return self.files.is_own(lock)
        return True

    def count(self, token):
        """Edits a file as Proxmox VE does. Each increment is a line with its token."""
        lock, path = f"priv/lock/{self.directory}-{COUNTER}", f"{self.directory}/{COUNTER}"
        begin = time.monotonic()
        if self._acquire(lock):
            text = self.files.read(path)
            time.sleep(random.uniform(0, 0.1))  # so that a state sync can come in between
            self._save(path, f"{text}{token}\n")
            self._report("increment", token, OK, begin)
            self.files.rmdir(lock)

    def _is_still_open(self, path):
        with open(path, "rb") as other, contextlib.suppress(BlockingIOError):
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return False
        return os.pread(self.held, 4096, 0).decode() == body("first")

    def keep_open(self, _):
        path = f"{MOUNT}/{self.directory}/kept"
        if self.held is None:
            self.held = os.open(path, os.O_RDONLY)
            fcntl.flock(self.held, fcntl.LOCK_EX)
        if self._is_still_open(path):
            return OK
        held, self.held = self.held, None
        with contextlib.suppress(OSError):  # its mount can be dead
            os.close(held)
        return WRONG

    def heartbeat(self, _):
        lock = f"priv/lock/ha_agent_{self.node}_lock"
        try:
            self.files.renew(lock)
        except FileNotFoundError:
            self.files.mkdir(lock)
        self._save(f"nodes/{self.node}/lrm_status", json.dumps({"timestamp": int(time.time())}))


# The mean pause after each kind, in seconds.
PAUSES = {"rename": 0.2, "append": 0.3, "overwrite": 0.3, "share": 0.5, "watch": 0.1, "lock": 0.4,
          "count": 0.2, "keep_open": 0.3, "heartbeat": 1}
KINDS = {"fuse": PAUSES.keys(), "nfs": PAUSES.keys() - {"count", "keep_open", "heartbeat"}}


def main(directory, *interfaces):
    def die(failure):
        traceback.print_exception(failure.exc_value)
        os._exit(1)
    threading.excepthook = die
    stop = threading.Event()
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    for interface in interfaces:
        for kind in KINDS[interface]:
            threading.Thread(target=Worker(directory, interface, kind).repeat, args=[stop]).start()
    signal.sigwait([signal.SIGTERM])
    stop.set()


if __name__ == "__main__":
    main(*sys.argv[1:])
