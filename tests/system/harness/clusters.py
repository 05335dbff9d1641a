# SPDX-License-Identifier: Apache-2.0
"""Waits for the daemons of a cluster.Cluster, and connects to them."""
import concurrent.futures

import cfs
import nfs_rpc


def await_writable(node):
    cfs.wait_for(lambda: node.cfsgate("sync", check=False).returncode == 0,
                 f"{node.name} can write", 60, every=0.1)


def start_cluster(ring):
    """Returns when every node has the others in its group, and can write."""
    for node in ring.nodes:
        node.start_daemon(wait=False)
    for node in ring.nodes:
        node.wait_mounted()
        cfs.wait_for(lambda: cfs.read(f"{node.tree}/.members").count(b'"online": 1')
                     == len(ring.nodes), f"{node.name} sees all members", 60, every=0.1)
        await_writable(node)


def connect_over_nfs(node):
    """A connection to the node's NFS export, as root."""
    def connect():
        with open(f"/proc/{node.init.pid}/ns/net", "rb") as network:
            assert cfs.libc.setns(network.fileno(), 0) == 0
        return nfs_rpc.as_root(2049)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(connect).result()
