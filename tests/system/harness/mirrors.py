# SPDX-License-Identifier: Apache-2.0
"""Runs `cfsgate mirror` against a test's daemon, and watches directories with inotify."""
import contextlib
import ctypes
import os
import pathlib
import select
import socket
import struct
import subprocess

import cfs

IN_MOVED_TO, IN_DELETE, IN_ISDIR = 0x80, 0x200, 0x40000000
# Everything except reading and opening.
IN_CHANGES = 0xfce


class Inotify:
    def __init__(self, directory):
        libc = ctypes.CDLL(None, use_errno=True)
        self._fd = libc.inotify_init1(os.O_CLOEXEC)
        assert libc.inotify_add_watch(self._fd, os.fsencode(directory), IN_CHANGES) >= 0

    def read(self, seconds=0):
        """The events so far as (mask, name). Waits that long for the first."""
        events = []
        while select.select([self._fd], [], [], 0 if events else seconds)[0]:
            data = os.read(self._fd, 65536)
            while data:
                _, mask, _, size = struct.unpack_from("iIII", data)
                events.append((mask, os.fsdecode(data[16:16 + size].rstrip(b"\0"))))
                data = data[16 + size:]
        return events

    def close(self):
        os.close(self._fd)


def files_in(directory):
    """The content of each file, by its relative path."""
    found = {}
    for at, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError, IsADirectoryError, NotADirectoryError):
                found[os.path.relpath(f"{at}/{name}", directory)] = cfs.read(f"{at}/{name}")
    return found


class Mirror:
    def __init__(self, daemon, name="web"):
        self.daemon = daemon
        self.name = name
        self.file = pathlib.Path(daemon.base, f"{name}.conf")
        self.target = pathlib.Path(daemon.base, "mirrors", name)
        self.log = pathlib.Path(daemon.base, f"{name}.log")
        self.process = None

    def declare(self, *lines):
        self.file.write_bytes(os.fsencode("\n".join([f"target = {self.target}", *lines, ""])))
        return self

    def run(self, *options):
        return self.daemon.client("mirror", "--file", self.file, *options, self.name, check=False)

    def start(self, meanwhile=lambda: None):
        """Returns when the mirror tells systemd that it is ready."""
        address = f"{self.daemon.base}/{self.name}.notify"
        pathlib.Path(address).unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd, \
                open(self.log, "ab") as log:
            systemd.bind(address)
            self.process = subprocess.Popen(
                [cfs.program("cfsgate"), "mirror", "--control", self.daemon.control,
                 "--mount", self.daemon.mount, "--file", self.file, self.name],
                stderr=log, env={**os.environ, "NOTIFY_SOCKET": address})
            meanwhile()
            cfs.wait_for(lambda: select.select([systemd], [], [], 0)[0]
                         or self.process.poll() is not None, "the mirror is ready", 60)
            assert self.process.poll() is None, self.log.read_text()
            assert systemd.recv(100) == b"READY=1"
        return self

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def files(self):
        return files_in(self.target)

    def await_files(self, expected):
        with contextlib.suppress(cfs.NotInTime):  # The assertion shows the difference.
            cfs.wait_for(lambda: self.files() == expected, "the copy is current", 20, every=0.02)
        assert self.files() == expected, self.log.read_text()
