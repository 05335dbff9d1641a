# SPDX-License-Identifier: Apache-2.0
"""The workers that list the guests a few names at a time, while all nodes save them by rename."""
import ctypes
import os
import struct
import time
from collections.abc import Generator
from contextlib import closing

from random_faults.client import Nfs
from random_faults.open_files import records
from random_faults.open_files.worker import Setting, Worker, close

MOST_GUESTS = 4 * len(records.GUESTS)  # a listing that returns more is taken to be endless
DIRENT = struct.Struct("=QqHB")  # struct linux_dirent64, up to the name
_libc = ctypes.CDLL(None, use_errno=True)


class Lister(Worker):
    """Over FUSE. Some listings save each guest that they return, as a script would."""
    pause = 0.4
    share_that_saves = 0.3

    def step(self) -> None:
        saves, guests = self.prng.random() < self.share_that_saves, []
        with self.attempt("list") as event, closing(self._names()) as names:
            for name in filter(records.GUESTS.__contains__, names):
                guests.append(name)
                if len(guests) > MOST_GUESTS:
                    event["result"] = records.ENDLESS
                    break
                if saves:
                    self.save(f"guests/{name}")
                else:
                    time.sleep(0.01)  # so that other nodes' saves come in between
            event["text"] = " ".join(guests)

    def _names(self) -> Generator[str, None, None]:
        """readdir() would fetch the whole directory in one call."""
        directory = self.files.open(self.in_tree("guests"), os.O_DIRECTORY)
        buffer = ctypes.create_string_buffer(128)
        try:
            while size := _libc.getdents64(directory, buffer, ctypes.c_size_t(len(buffer))):
                if size < 0:
                    raise OSError(ctypes.get_errno(), "getdents64")
                entries = buffer.raw[:size]
                while entries:
                    yield entries[DIRENT.size:].partition(b"\0")[0].decode()
                    entries = entries[DIRENT.unpack_from(entries)[2]:]
        finally:
            close(directory)


class NfsLister(Lister):
    interface = "nfs"
    share_that_saves = 0

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        self.server = Nfs()

    def _names(self) -> Generator[str, None, None]:
        yield from self.server.names(self.in_tree("guests"), reply_bytes=256)
