# SPDX-License-Identifier: Apache-2.0
"""Waits for the daemons of a cluster.Cluster."""
import cfs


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
