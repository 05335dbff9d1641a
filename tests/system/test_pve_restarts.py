# SPDX-License-Identifier: Apache-2.0
"""The wait for other daemons after a restart fences no node and disturbs no HA guest."""
import json
import os
import pathlib

import pytest

import cfs
import cluster
from harness import pve_cluster
from harness.pve_cluster import await_lrm_rounds, in_parallel
from harness.pve_comparison import compare

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1500),
              pytest.mark.separately, pytest.mark.lane("timers")]

RESTART = "systemctl restart pve-cluster"
GAVE_UP = b"serving without other daemons"
# Each node is the first once and the last once. n1 is the HA manager.
ORDERS = [(1, 2, 3), (3, 1, 2), (2, 3, 1)]
ROUNDS_OF_WATCHDOG = 7


def await_lock_renewals(pve, node):
    """Waits until the LRM and the CRM of the node have each renewed their lock twice."""
    seen = {lock: set() for lock in (f"ha_agent_{node.name}_lock", "ha_manager_lock")}

    def renewed():
        assert not node.fenced(), f"{node.name} was fenced on {pve.daemon}"
        for lock, times in seen.items():
            times.add(os.stat(f"{node.tree}/priv/lock/{lock}").st_mtime)
        return all(len(times) > 2 for times in seen.values())
    pve.wait(renewed, 120, f"{node.name} renews its HA locks")


def await_active_lrms(pve, nodes):
    """An active LRM holds its lock, and has armed the watchdog."""
    def is_active(node):
        path = pathlib.Path(node.tree, f"nodes/{node.name}/lrm_status")
        return path.exists() and json.loads(path.read_text())["state"] == "active"
    pve.wait(lambda: all(map(is_active, nodes)), 120, "the LRMs are active")


def restart_in_order(nodes):
    """Each restart begins when the previous node's daemon has exited, so that they overlap."""
    restarts = []
    for node in nodes:
        pid = pathlib.Path(node.root, "run/pve-cluster.pid").read_text().strip()
        restarts.append(node.spawn(*RESTART.split()))
        cluster.wait_for(lambda: not os.path.exists(f"{node.root}/proc/{pid}"), 60,
                         f"the daemon of {node.name} has exited", every=0.002)
    for node, restart in zip(nodes, restarts):
        assert restart.wait(120) == 0, node.log("spawn")


def guest_processes(pve):
    return {node.name: node.sh("cat /run/qemu-server/*.pid") for node in pve.nodes}


def restart_the_only_daemon(pve):
    """Only n1 has a guest. A peer with an HA lock would be fenced for its own stopped daemon."""
    first, *peers = pve.nodes
    pve.add_guest(100, first)
    pve.start_ha(manager=first)
    await_active_lrms(pve, [first])
    in_parallel(lambda node: node.sh("systemctl stop pve-cluster"), peers)
    for _ in range(2):
        start = os.path.getsize(first.log_path("system"))
        first.sh(RESTART)
        await_lock_renewals(pve, first)
        if pve.daemon == "cfsgate":
            assert GAVE_UP in cfs.read(first.log_path("system"))[start:]
    in_parallel(lambda node: node.sh("systemctl start pve-cluster"), peers)
    pve.wait_writable(pve.nodes)


def restart_all_daemons(pve):
    for node in pve.nodes[1:]:
        pve.add_guest(100 * node.number, node)
    pve.start_ha()
    await_active_lrms(pve, pve.nodes)
    before = guest_processes(pve)
    for order in ORDERS:
        restart_in_order([pve[number] for number in order])
        await_lrm_rounds(pve, 1)
    in_parallel(lambda node: node.sh(RESTART), pve.nodes)
    await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)
    if not any(node.fenced() for node in pve.nodes) and guest_processes(pve) != before:
        pve.problems.add("a guest was restarted or moved")


def test_nobody_is_fenced_when_the_only_daemon_restarts_or_all_do():
    def scenario(pve):
        restart_the_only_daemon(pve)
        restart_all_daemons(pve)
        if pve.daemon == "cfsgate" and any(node.cluster_status()["forks"] for node in pve.online()):
            pve.problems.add("a save was displaced")

    compare(scenario)
