# SPDX-License-Identifier: Apache-2.0
"""The workers that keep the files of a slot open, and use them long after their removal."""
import dataclasses
import os
from typing import Any

from random_faults.client import Nfs
from random_faults.open_files import records
from random_faults.open_files.worker import NODE, READ_BYTES, Setting, Worker, close, new_token

KEPT_FILES = 16  # enough to keep those of a split-brain until it has healed
FLAGS = {"read": os.O_RDONLY, "write": os.O_RDWR, "append": os.O_RDWR | os.O_APPEND}


@dataclasses.dataclass
class Held:
    slot: str
    handle: Any  # a descriptor, or an NFS file handle
    creation: str = ""  # empty until the next read, if an append may have followed the path


class Holder(Worker):
    """Over FUSE. It is the only writer of its slots, because unlocked writes can collide."""
    pause = 0.25

    def __init__(self, setting: Setting, mode: str) -> None:
        super().__init__(setting, mode)
        self.mode = mode
        self.held: list[Held] = []

    def step(self) -> None:
        for side in records.SIDES:
            self._hold(records.slot(NODE, side, self.mode))
        if self.held:
            self._use(self.prng.choice(self.held))

    def finish(self) -> None:
        for file in self.held:
            self._use(file)

    def _hold(self, slot: str) -> None:
        with self.attempt("open", path=slot) as event:
            file = Held(slot, self._open(slot))
            try:
                event["text"] = self._read(file.handle)
                event["creation"] = file.creation = records.identity(event["text"])[1]
            finally:
                is_new = file.creation not in ("", *(one.creation for one in self.held))
                if not is_new:
                    self._close(file.handle)
            if is_new:
                self.held.append(file)
        if len(self.held) > KEPT_FILES:
            self._close(self.held.pop(0).handle)

    def _use(self, file: Held) -> None:
        with self.attempt("read", path=file.slot, creation=file.creation) as event:
            event["text"] = self._read(file.handle)
            file.creation = file.creation or records.identity(event["text"])[1]
        if self.mode == "read":
            return
        appends, token = self.mode == "append", new_token()
        line = records.written(file.slot, records.ANY_CREATION if appends else file.creation, token)
        with self.attempt("append" if appends else "write", path=file.slot, creation=file.creation,
                          token=token) as event:
            before = records.identity(self.read_by_name(file.slot))
            if appends:
                file.creation = ""
            self._write(file.handle, line)
            after = self.read_slot(file.slot)
            event.update(text="".join(after),
                         is_slot_unchanged=all(before) and before == records.identity(after[0]))

    def _open(self, slot: str) -> Any:
        return self.files.open(self.in_tree(slot), FLAGS[self.mode])

    def _read(self, handle: Any) -> str:
        return os.pread(handle, READ_BYTES, 0).decode(errors="replace")

    def _write(self, handle: Any, line: str) -> None:
        """With O_APPEND, Linux ignores the offset."""
        assert os.pwrite(handle, line.encode(), records.LINE_BYTES) == len(line)
        os.fsync(handle)

    def _close(self, handle: Any) -> None:
        close(handle)


class NfsHolder(Holder):
    """Keeps file handles. It reads its writes back over FUSE."""
    interface = "nfs"

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting, "nfs")
        self.server = Nfs()

    def _open(self, slot: str) -> Any:
        return self.server.look_up(self.in_tree(slot))

    def _read(self, handle: Any) -> str:
        return self.server.read_handle(handle)

    def _write(self, handle: Any, line: str) -> None:
        self.server.write_handle(handle, records.LINE_BYTES, line)

    def _close(self, handle: Any) -> None:
        pass
