# SPDX-License-Identifier: Apache-2.0
"""A cluster of three in a guest kernel, in which n3 has `mount-type = nfs` and no /dev/fuse."""
import concurrent.futures
import contextlib
import ctypes
import os

import cfs
import cluster
import p9_client
from harness import forks

GUEST = {"memory": 2048, "modules": ["overlay", "veth", "bridge", *p9_client.MODULES]}
# All nodes share the guest's only processor.
TOKEN_MS = 5000

CLONE_FS = 0x200
OPEN_TREE_CLONE = 1
MOVE_MOUNT_F_EMPTY_PATH = 4


def _checked(result, what):
    assert result >= 0, f"{what}: {os.strerror(ctypes.get_errno())}"
    return result


def _bind_from(node, source, target):
    """Binds a mount of the node here. Only root could reach it through /proc/PID/root."""
    def clone():
        with open(f"/proc/{node.init.pid}/ns/mnt") as namespace:
            _checked(cfs.libc.unshare(CLONE_FS), "unshare")
            _checked(cfs.libc.setns(namespace.fileno(), 0), "setns")
        flags = OPEN_TREE_CLONE | os.O_CLOEXEC
        return _checked(cfs.libc.open_tree(cfs.AT_FDCWD, source.encode(), flags), "open_tree")

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        tree = thread.submit(clone).result()
    try:
        _checked(cfs.libc.move_mount(tree, b"", cfs.AT_FDCWD, target.encode(),
                                     MOVE_MOUNT_F_EMPTY_PATH), "move_mount")
    finally:
        os.close(tree)


class Member(cfs.Daemon):
    """A node's running daemon, for tests that are written for a standalone one."""

    def __init__(self, node):
        super().__init__(node_name=node.name, state=node.disk())
        self.node = node
        self.control = f"{node.root}/run/cfsgate/control"
        _bind_from(node, cluster.cluster_lab.MOUNT, self.mount)

    @property
    def pid(self):
        return self.node.daemon.pid

    def alive(self):
        return self.node.daemon.alive()

    def client(self, command, *arguments, check=True, **_):
        return self.node.cfsgate(command, *arguments, check=check)


@contextlib.contextmanager
def members(*arguments, prefix=lambda node: (), ack_limit="none"):
    """Yields a Member for each node. At the end, the replicas must be equal.

    Each daemon gets the arguments. `prefix` returns the words that precede its command."""
    with cluster.Cluster(3, agents=False, quick=False, token=TOKEN_MS) as ring:
        ring[3].exec("mount", "--bind", "/dev/null", "/dev/fuse", check=True)
        for node, mount_type in zip(ring.nodes, ("fuse", "fuse", "nfs")):
            node.start_daemon("--mount-type", mount_type, *arguments,
                              command=[*prefix(node), *ring.daemon_command])
        forks.await_group(*ring.nodes, ack_limit=ack_limit)
        mounts = cfs.mounts_at(cluster.cluster_lab.MOUNT, ring[3].init.pid)
        assert [kind for _, kind in mounts] == ["nfs"]
        with contextlib.ExitStack() as stack:
            made = []
            for node in ring.nodes:
                made.append(Member(node))
                stack.callback(made[-1].remove)
            yield made
            forks.await_group(*ring.nodes)
            assert len({member.checksum() for member in made}) == 1
