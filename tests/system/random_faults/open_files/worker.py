# SPDX-License-Identifier: Apache-2.0
"""What all workers of a client share: a seed, unique tokens, and the reporting of events."""
import contextlib
import dataclasses
import errno
import itertools
import json
import os
import random
import threading
import time
from collections.abc import Iterator
from typing import Any

from random_faults.client import MOUNT, OK, Fuse
from random_faults.open_files import records

NODE = os.uname().nodename
READ_BYTES = 1 << 16
_PROCESS = os.urandom(3).hex()
_numbers = itertools.count()


@dataclasses.dataclass
class Setting:
    directory: str
    seed: str
    neighbor: str  # the node whose remote slots and bound directory this node changes


def new_token() -> str:
    return f"{NODE}-{_PROCESS}-{next(_numbers):06}"


def report(event: records.Event) -> None:
    os.write(1, json.dumps(event).encode() + b"\n")


def close(descriptor: int) -> None:
    with contextlib.suppress(OSError):  # its mount can be dead, or its file stale
        os.close(descriptor)


class Worker:
    """Repeats step() in one thread. finish() runs once, when the cluster has settled."""
    pause = 0.2  # the mean, in seconds
    interface = "fuse"

    def __init__(self, setting: Setting, name: str = "") -> None:
        self.setting, self.files = setting, Fuse()
        self.prng = random.Random(f"{setting.seed} {NODE} {type(self).__name__} {name}")

    def step(self) -> None:
        raise NotImplementedError

    def finish(self) -> None:
        pass

    def repeat(self, stop: threading.Event) -> None:
        while not stop.is_set():
            self.step()
            stop.wait(self.prng.uniform(0, 2 * self.pause))

    @contextlib.contextmanager
    def attempt(self, kind: str, **known: Any) -> Iterator[dict[str, Any]]:
        """Reports the block as one event, whose fields the block can set. An OSError ends the
        block, and becomes the result."""
        fields = {"result": OK, **known}
        self.files.reset()
        begin = time.monotonic()
        try:
            yield fields
        except OSError as error:
            fields.update(result=errno.errorcode.get(error.errno, str(error.errno)),
                          last_error=self.files.last_error)
        report(records.Event(NODE, self.interface, kind, begin=begin, end=time.monotonic(),
                             **fields))

    def in_tree(self, path: str) -> str:
        return f"{self.setting.directory}/{path}"

    def in_mount(self, path: str) -> str:
        return f"{MOUNT}/{self.in_tree(path)}"

    def read_by_name(self, path: str) -> str:
        """Empty if the file is missing."""
        try:
            return self.files.read(self.in_tree(path))
        except FileNotFoundError:
            self.files.reset()
            return ""

    def read_slot(self, slot: str) -> list[str]:
        """In the order in which a file moves, so that a concurrent move cannot hide it."""
        return [self.read_by_name(slot), self.read_by_name(slot + records.MOVED)]

    def save(self, path: str) -> str:
        """Saves a new file by rename, and returns its creation."""
        creation = new_token()
        temporary = self.in_tree(f"{path}.tmp.{NODE[1:]}{threading.get_native_id()}")
        self.files.write(temporary, records.header(path, creation))
        self.files.rename(temporary, self.in_tree(path))
        return creation
