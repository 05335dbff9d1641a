# SPDX-License-Identifier: Apache-2.0
"""When a node loses its HA locks, and with them its guests. test_pve_fencing.py has real HA."""
import os
import sys
import time

import pytest

import cfs
import cluster
from harness.forks import (await_group, cfsgate, cluster_status, content, force_quorum, hand_over,
                           restart_daemon, save)
from harness.stand_ins import start_container

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

GUEST = "nodes/{}/qemu-server/{}.conf".format
STOP_HA = "stop pve-ha-lrm and then pve-ha-crm on all nodes"
FAKE_QEMU = """
import os, signal, sys
os.makedirs(os.path.dirname(sys.argv[2]), exist_ok=True)
with open(sys.argv[2], "w") as file:
    os.setuid(int(sys.argv[3]))
    print(os.getpid(), file=file)
signal.pause()
"""


@pytest.fixture
def ring():
    with cluster.Cluster(3, agents=False) as running:
        running.start_daemons()
        await_group(*running.nodes, ack_limit="none")
        cfs.wait_for(lambda: content(running[1], "cluster-id"), "the cluster ID", 30, every=0.1)
        for directory in ("nodes/n1/qemu-server", "nodes/n1/lxc"):
            os.makedirs(f"{running[1].tree}/{directory}")
        yield running


def start_vm(node, vmid, uid=0, run="/var/run"):
    pid_file = f"{run}/qemu-server/{vmid}.pid"
    vm = node.spawn(sys.executable, "-c", FAKE_QEMU, "-pidfile", pid_file, str(uid))
    cfs.wait_for(lambda: node.exec("test", "-s", pid_file).returncode == 0, "it runs", 30, 0.05)
    return vm


def move(node, vmid, source, target, directory="qemu-server"):
    os.rename(*(f"{node.tree}/nodes/{name}/{directory}/{vmid}.conf" for name in (source, target)))


def lock(node, name=None):
    return f"{node.tree}/priv/lock/ha_{name or 'agent_' + node.name}_lock"


def renews(node, name=None):
    try:
        os.utime(lock(node, name), (0, time.time()))
    except (PermissionError, FileNotFoundError):
        return False
    return True


def await_strays(node, vmids):
    cfs.wait_for(lambda: {guest["vmid"] for guest in cluster_status(node)["stray_guests"]} == vmids,
                 f"the guests {vmids} are reported", 30, 0.2)


def isolate_n3(ring):
    await_group(*ring.nodes)
    ring.partition([1, 2], [3])
    ring.wait_ring([3], quorate=False)
    await_group(ring[1], ring[2])


@pytest.mark.parametrize("absence", ["link", "daemon", "forced without HA"])
def test_a_node_that_ran_no_ha_apart_is_only_reported(ring, absence):
    n1, n2, n3 = ring.nodes
    save(n3, "ha/resources.cfg", "vm: 100\n\nvm: 101\n")
    for vmid, run in ((100, "/var/run"), (101, "/run")):
        save(n3, GUEST("n3", vmid), "cores: 1\n")
        start_vm(n3, vmid, run=run)
    os.makedirs(lock(n3))
    await_group(*ring.nodes)
    if absence == "daemon":
        n3.stop_daemon()
        await_group(n1, n2)
    elif absence == "link":
        ring.partition([1, 2], [3])
        n3.spawn("touch", "/etc/pve/priv/lock/ha_agent_n3_lock")  # in flight
        ring.wait_ring([3], quorate=False)
        await_group(n1, n2)
    else:
        isolate_n3(ring)
        force_quorum(n3)
        save(n3, "forced.cfg", "lost")
    for vmid in (100, 101):
        move(n1, vmid, "n3", "n1")
    if absence == "daemon":
        n3.start_daemon()
    ring.heal()
    await_group(*ring.nodes)
    await_strays(n3, {100, 101})
    assert renews(n3) and "withholding" not in n3.log("daemon", 1 << 20)
    assert "reset" not in cfsgate(n3, "status", code=1)


def test_a_node_that_ran_ha_in_a_split_brain_is_fenced_for_a_displaced_guest_of_root(ring):
    n1, _, n3 = ring.nodes
    leftover, vm, late, forged_vm, forged_container, container = range(100, 106)
    vms = (leftover, vm, late, forged_vm)
    save(n3, "ha/resources.cfg", "".join(f"vm: {vmid}\n\n" for vmid in vms)
         + f"ct: {forged_container}\n\nct: {container}\n\tstate ignored\n")
    for vmid in vms:
        save(n3, GUEST("n3", vmid), "cores: 1\n")
    for vmid in (forged_container, container):
        save(n3, f"nodes/n3/lxc/{vmid}.conf", "cores: 1\n")
    processes = [start_vm(n3, leftover), start_vm(n3, vm), start_vm(n3, forged_vm, 65534),
                 start_container(n3, forged_container, 65534), start_container(n3, container)]
    move(n3, leftover, "n3", "n1")
    os.makedirs(lock(n3))

    isolate_n3(ring)
    force_quorum(n3)
    assert renews(n3)
    for vmid in vms[1:]:
        move(n1, vmid, "n3", "n1")
    for vmid in (forged_container, container):
        move(n1, vmid, "n3", "n1", "lxc")
    save(n1, GUEST("n1", vm), "lock: migrate\n")
    ring.heal()
    await_group(*ring.nodes)
    processes.append(start_vm(n3, late))
    await_strays(n3, {leftover, late, container})
    assert renews(n3) and "withholding" not in n3.log("daemon", 1 << 20)

    save(n1, GUEST("n1", vm), "cores: 1\n")
    cfs.wait_for(lambda: not renews(n3), "the unlocked guest counts", 30, 0.2)
    for restart in (hand_over, restart_daemon):
        restart(n3)
        await_group(*ring.nodes)
        assert not renews(n3)
    with pytest.raises(PermissionError):
        os.mkdir(lock(n3, "manager"))
    os.rmdir(lock(n3))
    os.mkdir(lock(n3))  # or HA would never arm the watchdog
    assert not renews(n3)

    await_strays(n1, {leftover, vm, late, container})
    printed = cfsgate(n1, "status", code=1)
    assert printed.count("cannot renew HA locks") == 1 and "reset" not in printed
    os.mkdir(f"{n3.root}/run/watchdog-mux.active")
    cfs.wait_for(lambda: cfsgate(n1, "status", code=1).count("the watchdog resets n3") == 1,
                 "n1 announces the reset", 30, 0.2)

    move(n1, vm, "n1", "n3")
    cfs.wait_for(lambda: renews(n3), "its configuration has returned", 30, 0.2)
    save(n1, "ha/resources.cfg", f"ct: {container}\n")
    cfs.wait_for(lambda: not renews(n3), "the started container counts", 30, 0.2)
    for process in processes:
        process.end()
    await_strays(n3, set())
    assert renews(n3)


def recover(node, *options):
    return cfsgate(node, "recover", "--authoritative", *options, f"{node.cluster.directory}/backup")


def test_a_rollback_keeps_the_present_ha_locks(ring):
    n1, n2, n3 = ring.nodes
    save(n1, "ha/resources.cfg", "vm: 100\n")
    for path in (lock(n1), lock(n1, "manager"), lock(n3)):
        os.makedirs(path)
    await_group(*ring.nodes)
    cfsgate(n3, "backup", f"{ring.directory}/backup")
    for path in (lock(n1, "manager"), lock(n3)):
        os.rmdir(path)
    cfsgate(n2, "sync")
    for path in (lock(n2, "manager"), lock(n2)):
        os.mkdir(path)
    save(n1, "mistake.cfg", "wrong")
    await_group(*ring.nodes)
    n3.stop_daemon()
    printed = recover(n3, "--replace")
    assert "HA locks of the previous store were kept" in printed and STOP_HA not in printed
    n3.start_daemon()
    await_group(*ring.nodes)
    assert content(n1, "mistake.cfg") is None
    assert renews(n1) and renews(n2) and renews(n2, "manager") and not os.path.exists(lock(n3))
    cfsgate(n3, "check")
    cfsgate(n1, "merge")
    assert content(n3, "mistake.cfg") == "wrong"


def test_a_rollback_says_to_stop_ha_unless_it_knows_the_locks(ring):
    n1, _, n3 = ring.nodes

    def roll_back():
        await_group(*ring.nodes)
        n3.stop_daemon()
        printed = recover(n3, "--replace")
        n3.start_daemon()
        await_group(*ring.nodes)
        return printed

    save(n3, "ha/resources.cfg", "")
    cfsgate(n3, "backup", f"{ring.directory}/backup")
    assert "HA" not in roll_back().replace(ring.directory, "")
    save(n1, "ha/resources.cfg", "vm: 100\n")
    assert "no node was the HA manager" in roll_back()
    n3.stop_daemon()
    n3.exec("sh", "-c", "rm -r /var/lib/pve-cluster/*", check=True)
    assert STOP_HA in recover(n3)
