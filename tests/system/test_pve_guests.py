# SPDX-License-Identifier: Apache-2.0
"""Guests migrate, fail over and boot no worse on cfsgate than on pmxcfs."""
import json
import pathlib
import time

import pytest

from harness import pve_cluster
from harness.pve_cluster import HA_SERVICES, in_parallel
from harness.pve_comparison import EndsWorse, compare, reports_doubled_guests

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1500)]

ROUNDS_UNTIL_FENCED = 17  # longer than the lock timeout and the watchdog
SURVIVORS_SAVE = "saved-by-the-survivor"


def await_lrm_rounds(pve, count):
    """Waits until each LRM has written its status `count` more times, or its node is fenced."""
    seen = {node.name: set() for node in pve.online()}

    def done():
        for node in pve.online():
            try:
                status = json.loads(node.read(f"nodes/{node.name}/lrm_status"))
            except OSError:
                continue  # the final checks report a node that stays unreadable
            seen[node.name].add(status["timestamp"])
        return all(len(seen[node.name]) > count for node in pve.online())
    pve.wait(done, 120 + 15 * count, f"each LRM has run {count} rounds")


def boot_with_ha(nodes):
    def boot(node):
        node.kill()
        node.boot()
        node.sh(f"systemctl start {HA_SERVICES}")
    in_parallel(boot, nodes)


def test_live_migration():
    def scenario(pve):
        pve.add_guest(100, pve[1])
        pve[1].sh("qm start 100; qm migrate 100 n2 --online")
        assert pve.hosts_of(100) == ["n2"]
        pve[2].sh("systemctl restart pve-cluster")
        pve.wait_writable(pve.nodes)
        pve[2].sh("qm migrate 100 n1 --online")
        assert pve.hosts_of(100) == ["n1"]

    compare(scenario, count=2)


def test_isolated_node_is_fenced_and_its_guest_fails_over():
    def scenario(pve):
        pve.add_guest(100, pve[3])
        pve.start_ha()
        pve.partition([1, 2], [3])
        pve.wait(pve[3].fenced, 120, "the watchdog has fenced n3")
        pve[3].kill()
        pve.wait(lambda: pve.hosts_of(100), 300, "the guest runs again")
        pve.heal()
        boot_with_ha([pve[3]])
        await_lrm_rounds(pve, 3)

    compare(scenario)


def recover_on_survivor(pve, hosts):
    """Each of `hosts` runs an HA guest. All nodes but the last lose power. The last forces quorum,
    recovers the guests and saves a change."""
    *failed, survivor = pve.nodes
    for node in hosts:
        pve.add_guest(100 * node.number, node)
    pve.start_ha()
    await_lrm_rounds(pve, 2)
    for node in failed:
        node.kill()
    pve.wait_ring([survivor.number], quorate=False)
    survivor.sh("pvecm expected 1")
    pve.wait(lambda: survivor.running_guests() == pve.guests, 400, "the survivor runs all guests")
    await_lrm_rounds(pve, 2)
    survivor.sh(f"qm set 100 --name {SURVIVORS_SAVE}")
    await_lrm_rounds(pve, 4)


def return_without_link(pve, seconds):
    """n1 and n2 boot, and have quorum for `seconds` without reaching n3."""
    pve.partition([1, 2], [3])
    boot_with_ha([pve[1], pve[2]])
    pve.wait_ring([1, 2])
    end = time.monotonic() + seconds
    pve.wait(lambda: time.monotonic() > end, seconds + 10, "the link is due")


def has_survivors_save(node):
    return any(SURVIVORS_SAVE in file.read_text()
               for file in pathlib.Path(node.tree).glob("nodes/*/qemu-server/100.conf"))


def check_survivor_won(pve):
    """The other nodes changed no configuration, so they have nothing to merge."""
    for node in pve.online():
        if not has_survivors_save(node):
            pve.problems.add("the survivor's save is lost")
        if pve.daemon == "cfsgate" and node.cluster_status()["forks"]:
            pve.problems.add("status reports a fork")


@pytest.mark.parametrize("seconds", [0, 10, 45])
def test_two_nodes_return_after_the_survivor_recovered_their_guests(seconds):
    def scenario(pve):
        # The survivor starts idle, so only its own state has the HA lock that it must keep.
        recover_on_survivor(pve, hosts=[pve[1], pve[2]])
        if seconds:
            return_without_link(pve, seconds)
            pve.heal()
        else:
            boot_with_ha([pve[1], pve[2]])
        await_lrm_rounds(pve, ROUNDS_UNTIL_FENCED)
        check_survivor_won(pve)

    compare(scenario)


def test_two_nodes_start_their_guests_again_before_they_reach_the_survivor():
    """After 120 s the returning nodes get HA locks, and no daemon can keep them from starting
    their guests. Only fencing ends the second instances, so this compares the number of fenced
    nodes, and boots them before the final checks.
    """
    fenced = {}

    def scenario(pve):
        # The survivor has its own guest, so its HA lock is in both states and outlasts the sync.
        recover_on_survivor(pve, hosts=pve.nodes)
        pve.may_run_twice = {100, 200}
        return_without_link(pve, 150)
        pve.wait(lambda: pve.doubled_guests() == {100, 200}, 120, "both sides run the guests")
        pve.heal()
        if pve.daemon == "cfsgate":
            pve.wait(lambda: all(reports_doubled_guests(pve, node) for node in pve.nodes), 45,
                     "each node reports the guests that run twice")
        await_lrm_rounds(pve, ROUNDS_UNTIL_FENCED)

        fenced[pve.daemon] = [node.number for node in pve.nodes if node.fenced()]
        if fenced[pve.daemon]:
            boot_with_ha([pve[number] for number in fenced[pve.daemon]])
        pve.wait_writable(pve.nodes)
        if pve.daemon == "cfsgate":
            pve.wait(lambda: all(has_survivors_save(node) or node.cluster_status()["forks"]
                                 for node in pve.nodes), 45, "the save is kept, or is in a fork")
        pve.wait(lambda: all(pve.hosts_of(vmid) for vmid in pve.guests), 400, "all guests run")

    compare(scenario)
    if len(fenced["cfsgate"]) > len(fenced["pmxcfs"]):
        raise EndsWorse(f"fenced nodes: {fenced}")


def test_survivor_of_two_nodes_reboots_before_its_peer_returns():
    def scenario(pve):
        recover_on_survivor(pve, hosts=pve.nodes)
        boot_with_ha([pve[2]])
        pve.wait_ring([2], quorate=False)
        boot_with_ha([pve[1]])
        pve.wait(lambda: all(pve.hosts_of(vmid) for vmid in pve.guests), 400, "all guests run")
        await_lrm_rounds(pve, 7)  # longer than the watchdog
        check_survivor_won(pve)

    compare(scenario, count=2)


def test_cluster_shuts_down_and_the_outdated_node_boots_first():
    def scenario(pve):
        pve.add_guest(100, pve[1])
        pve[1].sh("qm set 100 --onboot 1; pvesh create /nodes/localhost/startall")
        pve[1].sh("pvesh create /nodes/localhost/stopall")
        assert not pve.hosts_of(100)
        pve[1].sh("systemctl stop corosync; systemctl stop pve-cluster")
        pve[1].kill()
        pve.wait_writable([pve[2]])
        pve[2].sh("mv /etc/pve/nodes/n1/qemu-server/100.conf /etc/pve/qemu-server")
        pve[2].sh("systemctl stop pve-cluster; systemctl stop corosync")
        pve[3].sh("systemctl stop corosync; systemctl stop pve-cluster")
        pve[2].kill()
        pve[3].kill()

        starts = []
        for node in pve.nodes:
            node.boot()
            starts.append(node.spawn("pvesh", "create", "/nodes/localhost/startall"))
        pve.wait(lambda: not any(start.alive() for start in starts), 180, "startall has finished")
        if pve.hosts_of(100) != ["n2"]:
            pve.problems.add("guest 100 did not start on its new node")

    compare(scenario)


def test_shadow_mode_follows_a_migration_without_disturbing_pmxcfs():
    def scenario(pve):
        first = pve[1]
        pve.add_guest(100, first)
        writer = first.spawn("bash", "-ec", "while :; do date >/etc/pve/load; sleep 0.01; done")
        guest = first.spawn("bash", "-ec", "qm start 100; qm migrate 100 n2 --online")
        while guest.alive():
            if pve.daemon == "shadow":
                first.sh("cfsgate sync; cfsgate shadow status")
            else:
                guest.wait(300)
        assert guest.wait() == 0, first.log("spawn")
        if not writer.alive():
            pve.problems.add("a write failed")
        writer.end()
        path = "nodes/n2/qemu-server/100.conf"
        if pve.daemon == "shadow":
            for node in pve.nodes:
                pve.wait(lambda: node.sh(f"cfsgate sync >/dev/null; cfsgate cat {path}")
                         == node.read(path), 30, f"the shadow of {node.name} has the migration")

    compare(scenario, count=2, candidate="shadow")
