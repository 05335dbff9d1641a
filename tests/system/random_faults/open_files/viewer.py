# SPDX-License-Identifier: Apache-2.0
"""The worker that reads through two bind mounts and a directory descriptor."""
import ctypes
import errno
import os
import tempfile

from random_faults.open_files import records
from random_faults.open_files.worker import NODE, READ_BYTES, Setting, Worker, close

MS_BIND, MNT_DETACH = 0x1000, 2
_libc = ctypes.CDLL(None, use_errno=True)


def _read(path: str, directory: int | None = None) -> str:
    file = os.open(path, os.O_RDONLY, dir_fd=directory)
    try:
        return os.read(file, READ_BYTES).decode(errors="replace")
    finally:
        close(file)


class Viewer(Worker):
    """Attaches its view once, and again only if the file system was unmounted."""
    pause = 0.3

    def __init__(self, setting: Setting, view: str) -> None:
        super().__init__(setting, view)
        self.view, self.is_attached, self.descriptor = view, False, -1
        self.target = f"{tempfile.mkdtemp(dir='/run')}/target"
        if view == "bound file":
            os.mknod(self.target)
        else:
            os.mkdir(self.target)

    def step(self) -> None:
        if not self.is_attached:
            with self.attempt("attach", path=self.view):
                self._attach()
        if self.is_attached:
            self._show("view")

    def finish(self) -> None:
        self._show("settled view")
        self._detach()

    def _attach(self) -> None:
        source = records.bound_file if self.view == "bound file" else records.bound_directory
        path = self.in_mount(source(NODE)).encode()
        if self.view == "directory descriptor":
            self.descriptor = self.files.open(self.in_tree(source(NODE)), os.O_DIRECTORY)
        elif _libc.mount(path, self.target.encode(), None, ctypes.c_ulong(MS_BIND), None):
            raise OSError(ctypes.get_errno(), "mount")
        self.is_attached = True

    def _detach(self) -> None:
        if self.view == "directory descriptor":
            close(self.descriptor)
        else:
            _libc.umount2(self.target.encode(), MNT_DETACH)
        self.is_attached, self.descriptor = False, -1

    def _show(self, kind: str) -> None:
        with self.attempt(kind, path=self.view) as event:
            event["text"] = self._content()
        if event["result"] == errno.errorcode[errno.ENOTCONN]:
            self._detach()

    def _content(self) -> str:
        if self.view == "bound file":
            return _read(self.target)
        if self.view == "bound directory":
            return records.directory_view(os.listdir(self.target), _read(f"{self.target}/file"))
        return records.directory_view(os.listdir(self.descriptor), _read("file", self.descriptor))
