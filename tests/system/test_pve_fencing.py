# SPDX-License-Identifier: Apache-2.0
"""With real HA, cfsgate's safeguards reset no node that pmxcfs would leave running."""
import os

import pytest

from harness import pve_cluster
from harness.pve_cluster import await_lrm_rounds
from harness.pve_comparison import compare, run

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1800),
              pytest.mark.separately, pytest.mark.lane("timers")]

ROUNDS_OF_WATCHDOG = 8


def has_lock(node, name):
    return os.path.isdir(f"{node.tree}/priv/lock/ha_{name}_lock")


def move_while_n1_is_away(pve, vmid):
    pve.may_run_twice = {vmid}
    pve.partition([1], [2, 3])
    pve.wait_ring([2, 3])
    pve.wait_writable([pve[2]])
    pve[2].sh(f"mv /etc/pve/nodes/n1/qemu-server/{vmid}.conf /etc/pve/nodes/n2/qemu-server/")
    pve.heal()
    pve.wait_writable(pve.nodes)


def remove_moved_guest(pve, vmid):
    """The final checks would report it on both daemons."""
    pve[2].sh(f"ha-manager remove vm:{vmid}")
    for node in pve.online():
        node.exec("sh", "-c", f"kill $(cat /run/qemu-server/{vmid}.pid)")
    pve.guests.remove(vmid)


def test_a_guest_moved_while_ha_is_disarmed_leaves_the_others_their_watchdog():
    def scenario(pve):
        n1, n2, _ = pve.nodes
        for vmid in (100, 101):
            pve.add_guest(vmid, n1)
        pve.start_ha(manager=n2)
        n2.sh("ha-manager crm-command disarm-ha ignore")
        pve.wait(lambda: not has_lock(n1, "agent_n1"), 180, "HA is disarmed")
        move_while_n1_is_away(pve, 100)
        n2.sh("ha-manager crm-command arm-ha")
        pve.wait(lambda: has_lock(n1, "agent_n1"), 180, "n1 has its agent lock")
        await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)
        assert n1.on() and os.path.isdir(f"{n1.root}/run/watchdog-mux.active")
        remove_moved_guest(pve, 100)

    compare(scenario)


def test_a_guest_moved_during_a_short_link_loss_fences_nobody():
    def scenario(pve):
        for vmid in (100, 101):
            pve.add_guest(vmid, pve[1])
        pve.start_ha(manager=pve[2])
        await_lrm_rounds(pve, 2)
        move_while_n1_is_away(pve, 100)
        await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)
        remove_moved_guest(pve, 100)

    compare(scenario)


def test_a_rollback_to_a_backup_without_a_nodes_lock_fences_nobody():
    """pmxcfs has no such command, so the reference is a cluster without problems."""
    def scenario(pve):
        n1, n2, n3 = pve.nodes
        pve.add_guest(100, n1)
        pve.start_ha(manager=n1)
        pve.add_guest(200, n2)
        n3.sh("cfsgate sync; cfsgate backup /root/pve.backup")
        n2.sh("ha-manager add vm:200")
        pve.wait(lambda: pve.hosts_of(200), 240, "n2 runs its first HA guest")
        n3.sh("systemctl stop pve-ha-lrm; systemctl stop pve-ha-crm; systemctl stop pve-cluster")
        assert "were kept" in n3.sh("cfsgate recover --replace --authoritative /root/pve.backup")
        n3.sh(f"systemctl start pve-cluster; systemctl start {pve_cluster.HA_SERVICES}")
        pve.wait(lambda: "vm: 200" not in n1.read("ha/resources.cfg"), 60, "the rollback")
        await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)

    assert not run(scenario, "cfsgate", 3)
