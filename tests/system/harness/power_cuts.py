# SPDX-License-Identifier: Apache-2.0
"""A cluster whose stores are on ext4 images, so that a power cut loses what was not flushed."""
import contextlib
import fcntl
import os
import pathlib
import signal
import struct
import uuid

import cfs
import cluster

STATE = cluster.DISK["state"]
EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = struct.pack("I", 2)


class Node(cluster.Node):
    @property
    def image(self):
        return pathlib.Path(self.directory, "image")

    @property
    def state(self):
        """The state directory while the node is on. disk() has only the image's first contents."""
        return pathlib.Path(self.root + STATE)

    def _format(self, *options):
        self.image.unlink(missing_ok=True)
        cfs.run("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", "-N", self.cluster.inodes, *options,
                self.image, f"{self.cluster.mebibytes}M", check=True, timeout=120)

    def replace_disk(self):
        assert not self.on()
        self._format()

    def boot(self):
        super().boot()
        if not self.image.exists():
            self._format("-d", self.disk())
        self.exec("sh", "-ec", f"""mount -o loop,noinit_itable "$0" {STATE}
            echo {uuid.uuid4()} >/run/boot_id
            mount --bind /run/boot_id /proc/sys/kernel/random/boot_id""", self.image, check=True)

    def _is_attached(self):
        for path in pathlib.Path("/sys/block").glob("loop*"):
            with contextlib.suppress(OSError):  # that device is not in use
                if (path / "loop/backing_file").read_text().strip() == str(self.image):
                    return True
        return False

    def kill(self):
        """The kernel unmounts the image, and so flushes it, unless cut_power() came first."""
        super().kill()
        cfs.wait_for(lambda: not self._is_attached(), f"{self.name} releases its disk", 60)


class Cluster(cluster.Cluster):
    node_class = Node

    def __init__(self, count, mebibytes=1024, inodes=4096, **options):
        self.mebibytes = mebibytes
        self.inodes = inodes
        super().__init__(count, **options)


def cut_power(*nodes):
    # The descriptors delay the unmount. The processes die first, so that none sees its disk fail.
    disks = [os.open(node.state, os.O_RDONLY) for node in nodes]
    for node in nodes:
        for process in filter(None, (node.daemon, node.corosync, node.init)):
            process.send(signal.SIGKILL)
    for disk in disks:
        fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH)
        os.close(disk)
    for node in nodes:
        node.kill()
