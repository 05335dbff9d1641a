# SPDX-License-Identifier: Apache-2.0
"""Writes pmxcfs's schema with real SQLite in WAL mode, from a process that can be killed.

Like pmxcfs, the process forks after opening the database, and so holds none of SQLite's locks.
"""
import contextlib
import dataclasses
import os
import pickle
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile

import cfs
from harness import recordings

DIRECTORY, FILE = 4, 8
NODE_ID = 2

CHILD = """
import os, pickle, sqlite3, sys
database = sqlite3.connect(sys.argv[1], isolation_level=None)
database.execute("PRAGMA journal_mode = WAL")
database.execute("PRAGMA synchronous = OFF")
database.execute("SELECT count(*) FROM tree").fetchall()
if child := os.fork():
    print(child, flush=True)
    os._exit(0)
while sys.stdin.buffer.peek(1):
    for statement in pickle.load(sys.stdin.buffer):
        database.execute(*statement).fetchall()
    sys.stdout.buffer.write(b".")
    sys.stdout.flush()
database.close()
"""


@dataclasses.dataclass(frozen=True)
class Row:
    inode: int
    parent: int
    version: int
    writer: int
    mtime: int
    type: int
    name: str
    data: bytes = None


def read_rows(path):
    """Reads a copy, because a connection would delete the WAL of an idle writer."""
    with tempfile.TemporaryDirectory() as directory:
        copy = shutil.copy(path, directory)
        with contextlib.suppress(FileNotFoundError):
            shutil.copy(f"{path}-wal", directory)
        with contextlib.closing(sqlite3.connect(copy)) as database:
            return {row[0]: Row(*row) for row in database.execute("SELECT * FROM tree")}


class SqliteWriter:
    """Changes rows as pmxcfs does, and remembers each state that it has tried to commit."""

    def __init__(self, directory):
        self.path = os.path.join(directory, "config.db")
        cfs.make_database(self.path, [])
        self.rows = read_rows(self.path)
        self.states = {self.state()}
        self.process = self.pid = None
        self.start()

    def start(self):
        self.process = subprocess.Popen([sys.executable, "-ES", "-c", CHILD, self.path],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.pid = int(self.process.stdout.readline())
        self.process.wait()

    def stop(self):
        """SQLite checkpoints, and deletes the WAL."""
        self.process.communicate()  # Reads until the forked process has closed its output.
        self.pid = None

    def kill(self):
        if self.pid:
            os.kill(self.pid, signal.SIGKILL)
            self.stop()

    def send(self, *statements):
        pickle.dump(statements, self.process.stdin)
        self.process.stdin.flush()

    def execute(self, *statements):
        self.send(*statements)
        assert self.process.stdout.read(1) == b".", "SQLite failed"

    def reload(self):
        """After a kill or a replacement: continues from what SQLite finds."""
        self.start()
        self.rows = read_rows(self.path)
        self.states.add(self.state())

    @property
    def version(self):
        return self.rows[0].version

    def path_of(self, row):
        return row.name if row.parent == 0 else f"{self.path_of(self.rows[row.parent])}/{row.name}"

    def find(self, path):
        return next((row for row in self.rows.values() if row.inode and self.path_of(row) == path),
                    None)

    def state(self):
        """Pairs of path and content; None stands for a directory."""
        return frozenset((self.path_of(row), None if row.type == DIRECTORY else row.data or b"")
                         for row in self.rows.values() if row.inode)

    def stamp(self):
        return {"version": self.version + 1, "writer": NODE_ID, "mtime": self.rows[0].mtime + 1}

    def commit(self, written=(), removed=(), wait=True):
        written = [*written, dataclasses.replace(self.rows[0], **self.stamp())]
        for row in removed:
            del self.rows[row.inode]
        self.rows.update((row.inode, row) for row in written)
        self.states.add(self.state())
        (self.execute if wait else self.send)(
            ("BEGIN",), *(("DELETE FROM tree WHERE inode = ?", (row.inode,)) for row in removed),
            *(("REPLACE INTO tree VALUES (?,?,?,?,?,?,?,?)", dataclasses.astuple(row))
              for row in written),
            ("COMMIT",))

    def place(self, path):
        parent, name = os.path.split(path)
        return {"parent": self.find(parent).inode if parent else 0, "name": name}

    def create(self, path, kind=FILE):
        self.commit([Row(inode=self.version + 1, type=kind, **self.place(path), **self.stamp())])

    def write(self, path, data, wait=True):
        if not self.find(path):
            self.create(path)
        self.commit([dataclasses.replace(self.find(path), data=data, **self.stamp())], wait=wait)

    def rename(self, path, target):
        self.commit([dataclasses.replace(self.find(path), **self.place(target), **self.stamp())],
                    [row for row in [self.find(target)] if row])

    def delete(self, path):
        self.commit(removed=[self.find(path)])

    def save(self, path, data):
        """The changes of a save by Proxmox VE; test_recordings.py compares them."""
        self.write(f"{path}.tmp.1", data)
        self.rename(f"{path}.tmp.1", path)

    def prepare(self, state):
        """Adds the entries of a recorded state."""
        for path, value in sorted(state.items()):
            if value != recordings.DIRECTORY:
                self.write(path, value)
            elif not self.find(path):
                self.create(path, DIRECTORY)

    def play(self, calls):
        """Commits a change for each recorded call that changes a name or content."""
        files = {}  # the path and offset of each descriptor
        for call in (call for call in calls if "error" not in call):
            descriptor = call["process"], call.get("fd")
            match call["call"]:
                case "open":
                    files[descriptor] = [call["path"], self.open(call["path"], call["flags"])]
                case "dup":
                    files[descriptor] = files[call["process"], call["source"]]
                case "lseek":
                    files[descriptor][1] = call["result"]
                case "write":
                    path, offset = files[descriptor]
                    old = (self.find(path).data or b"").ljust(offset, b"\0")
                    files[descriptor][1] = end = offset + len(call["data"])
                    self.write(path, old[:offset] + call["data"] + old[end:])
                case "truncate":
                    path = files[descriptor][0]
                    self.write(path, (self.find(path).data or b"")[:call["size"]])
                case "rename":
                    self.rename(call["path"], call["target"])
                case "mkdir":
                    self.create(call["path"], DIRECTORY)
                case "unlink" | "rmdir":
                    self.delete(call["path"])

    def open(self, path, flags):
        """Returns the offset."""
        if not self.find(path):
            self.create(path)
        elif "O_TRUNC" in flags:
            self.write(path, b"")
        return len(self.find(path).data or b"") if "O_APPEND" in flags else 0

    def change_at_random(self, prng):
        path = prng.choice("abcdef")
        data = prng.randbytes(prng.choice([10, 3000, 70_000]))
        if prng.random() < 0.2 and self.find(path):
            self.delete(path)
        else:
            prng.choice([self.write, self.save])(path, data)
