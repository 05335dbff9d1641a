# SPDX-License-Identifier: Apache-2.0
"""A small btrfs on a loop device."""
import contextlib
import os

import cfs
import disks
from cfs import MIB
from harness import prerequisites

MEBIBYTES = 128


def why_not():
    with open("/proc/filesystems") as file:
        if "btrfs" not in file.read() and cfs.run("sh", "-c", "modprobe btrfs").returncode != 0:
            return "btrfs in the kernel"
    return prerequisites.program("mkfs.btrfs", "btrfs-progs")()


@contextlib.contextmanager
def file_system():
    """Yields the mount point."""
    with disks.tmpfs(MEBIBYTES + 8) as space:
        file = f"{space}/disk"
        with open(file, "wb") as disk:
            disk.truncate(MEBIBYTES * MIB)
        cfs.run("mkfs.btrfs", "-q", file, check=True)
        with disks.loop_device(file) as device, disks.mounted(device) as path:
            yield path


def subvolume(path):
    cfs.run("btrfs", "subvolume", "create", path, check=True)


def snapshot(source, path):
    cfs.run("btrfs", "subvolume", "snapshot", "-r", source, path, check=True)


def commit(path):
    """Also writes dirty pages, so that the next change to one needs a new block."""
    cfs.run("btrfs", "filesystem", "sync", path, check=True)


def fill(path):
    """Takes every data block, including those that a commit releases."""
    with open(f"{path}/filler", "ab", buffering=0) as file:
        size = None
        while size != file.tell():
            size = file.tell()
            commit(path)
            for piece in (MIB, 4096):
                with contextlib.suppress(OSError):
                    while True:
                        file.write(bytes(piece))


def empty(path):
    os.unlink(f"{path}/filler")
    commit(path)
