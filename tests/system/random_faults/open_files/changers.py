# SPDX-License-Identifier: Apache-2.0
"""The workers that rename, delete and recreate what other workers keep open."""
import contextlib
import os
import time

from random_faults.client import OK
from random_faults.open_files import records
from random_faults.open_files.worker import NODE, Worker, report

MANNERS = ("replace", "delete", "move")


class FileChanger(Worker):
    """Gives one slot a new file, and reports each file that this has removed."""
    pause = 0.1

    def step(self) -> None:
        holder, side = self.prng.choice([(self.setting.neighbor, "remote"), (NODE, "local")])
        slot = records.slot(holder, side, self.prng.choice(records.MODES))
        manner, begin = self.prng.choice(MANNERS), time.monotonic()
        with self.attempt("create", path=slot) as event:
            before = self._creations(slot)
            with contextlib.suppress(FileNotFoundError):  # an earlier step has failed halfway
                if manner == "delete":
                    os.unlink(self.in_mount(slot))
                elif manner == "move":
                    os.rename(self.in_mount(slot), self.in_mount(slot + records.MOVED))
            event["creation"] = self.save(slot)
            for creation in before - self._creations(slot):
                report(records.Event(NODE, self.interface, "remove", OK, begin, time.monotonic(),
                                     slot, creation))

    def _creations(self, slot: str) -> set[str]:
        return {records.identity(text)[1] for text in self.read_slot(slot) if text}


class DirectoryChanger(Worker):
    """Replaces the neighbor's bound file, and usually its directory too."""
    pause = 0.4

    def step(self) -> None:
        directory = self.in_mount(records.bound_directory(self.setting.neighbor))
        manner = self.prng.choice(MANNERS)
        with self.attempt("rebuild"):
            with contextlib.suppress(FileNotFoundError):  # an earlier step has failed halfway
                if manner == "delete":
                    self._remove(directory)
                elif manner == "move":
                    with contextlib.suppress(FileNotFoundError):
                        self._remove(directory + records.MOVED)
                    os.rename(directory, directory + records.MOVED)
            with contextlib.suppress(FileExistsError):
                os.mkdir(directory)
            self.save(records.bound_file(self.setting.neighbor))

    @staticmethod
    def _remove(directory: str) -> None:
        for name in os.listdir(directory):
            os.unlink(f"{directory}/{name}")
        os.rmdir(directory)
