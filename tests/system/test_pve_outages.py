# SPDX-License-Identifier: Apache-2.0
"""After an outage with forced quorum, HA guests end no worse on cfsgate than on pmxcfs."""
import os
import pathlib
import time

import pytest

from harness import pve_cluster
from harness.pve_cluster import await_lrm_rounds, boot_with_ha
from harness.pve_comparison import EndsWorse, compare, reports_doubled_guests

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1800),
              pytest.mark.separately, pytest.mark.lane("timers")]

ROUNDS_UNTIL_FENCED = 17  # longer than the lock timeout and the watchdog
ROUNDS_OF_WATCHDOG = 7
SURVIVORS_SAVE = "saved-by-the-survivor"
CONFIRMED_SAVE = "saved-by-the-majority"


def raise_version(node):
    """By more than the heartbeats of a scenario do."""
    for _ in range(1000):
        os.mkdir(f"{node.tree}/priv/lock/version")
        os.rmdir(f"{node.tree}/priv/lock/version")


def save_by_majority(pve):
    pve[1].sh(f"qm set 100 --description {CONFIRMED_SAVE}")


def recover_on_survivor(pve, hosts, missed=(), manager=None):
    """Each of `hosts` runs an HA guest. All nodes but the last lose power. The last forces quorum,
    recovers the guests and saves a change. It is off first, if there are `missed` steps."""
    *failed, survivor = pve.nodes
    for node in hosts:
        pve.add_guest(100 * node.number, node)
    pve.start_ha(manager)
    await_lrm_rounds(pve, 2)
    if missed:
        survivor.kill()
        pve.wait_ring([node.number for node in failed])
        pve.wait_writable(failed)
    for step in missed:
        step()
    for node in failed:
        node.kill()
    if missed:
        boot_with_ha([survivor])
    pve.wait_ring([survivor.number], quorate=False)
    survivor.sh("pvecm expected 1")
    pve.wait(lambda: survivor.running_guests() == pve.guests, 500, "the survivor runs all guests")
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


def has_save(node, text=SURVIVORS_SAVE):
    return any(text in file.read_text()
               for file in pathlib.Path(node.tree).glob("nodes/*/qemu-server/100.conf"))


def await_guests(pve):
    pve.wait(lambda: all(pve.hosts_of(vmid) for vmid in pve.guests), 500, "all guests run")


def boot_fenced_nodes(pve):
    """Returns their numbers."""
    fenced = [node for node in pve.nodes if node.fenced()]
    if fenced:
        boot_with_ha(fenced)
    pve.wait_writable(pve.nodes)
    return [node.number for node in fenced]


def check_forks(pve, numbers):
    if pve.daemon == "cfsgate":
        pve.wait(lambda: sorted(fork["node"] for fork in pve[1].cluster_status()["forks"])
                 == numbers, 45, f"the nodes {numbers} report a fork")


def check_survivor_won(pve):
    """The other nodes changed no configuration, so they have nothing to merge."""
    for node in pve.online():
        if not has_save(node):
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
        # A minute later, their manager would recover the survivor's guest with a confirmed save.
        return_without_link(pve, 0)
        pve.wait(lambda: pve.doubled_guests() == {100, 200}, 300, "both sides run the guests")
        pve.heal()
        if pve.daemon == "cfsgate":
            pve.wait(lambda: all(reports_doubled_guests(pve, node) for node in pve.nodes), 45,
                     "each node reports the guests that run twice")
        await_lrm_rounds(pve, ROUNDS_UNTIL_FENCED)

        fenced[pve.daemon] = boot_fenced_nodes(pve)
        check_survivor_won(pve)
        await_guests(pve)

    compare(scenario)
    if len(fenced["cfsgate"]) > len(fenced["pmxcfs"]):
        raise EndsWorse(f"fenced nodes: {fenced}")


def test_survivor_of_two_nodes_reboots_before_its_peer_returns():
    def scenario(pve):
        recover_on_survivor(pve, hosts=pve.nodes)
        boot_with_ha([pve[2]])
        pve.wait_ring([2], quorate=False)
        boot_with_ha([pve[1]])
        await_guests(pve)
        await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)
        check_survivor_won(pve)

    compare(scenario, count=2)


def test_survivor_has_all_saves_but_the_lower_version():
    """pmxcfs gives the guests back to the other nodes, which start them again."""
    def scenario(pve):
        recover_on_survivor(pve, hosts=[pve[1], pve[2]], missed=[lambda: raise_version(pve[1])])
        boot_with_ha([pve[1], pve[2]])
        await_lrm_rounds(pve, ROUNDS_UNTIL_FENCED)
        check_survivor_won(pve)

    compare(scenario)


def test_stale_survivor_has_the_higher_version_and_later_dies():
    def scenario(pve):
        recover_on_survivor(pve, hosts=[pve[1], pve[2]], missed=[lambda: save_by_majority(pve)])
        boot_with_ha([pve[1], pve[2]])
        pve.wait_writable(pve.nodes)
        await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)
        if pve[3].running_guests() != pve.guests or not has_save(pve[1]):
            pve.problems.add("the survivor has lost its guests or its save")
        check_forks(pve, [1, 2])
        pve[3].kill()
        await_guests(pve)

    compare(scenario)


def test_stale_survivor_with_the_lower_version_is_fenced():
    """The winning state has both HA locks of the survivor, so on pmxcfs nothing fences it."""
    def scenario(pve):
        recover_on_survivor(pve, hosts=pve.nodes, manager=pve[3],
                            missed=[lambda: save_by_majority(pve), lambda: raise_version(pve[1])])
        return_without_link(pve, 0)
        # A round of the manager just after the state sync would precede the withheld locks.
        last_round = pve[3].read("ha/manager_status")
        pve.wait(lambda: pve[3].read("ha/manager_status") != last_round, 60, "the manager has run")
        pve.heal()
        await_lrm_rounds(pve, ROUNDS_UNTIL_FENCED)
        if boot_fenced_nodes(pve) != [3]:
            pve.problems.add("the survivor was not the only fenced node")
        if not has_save(pve[3], CONFIRMED_SAVE):
            pve.problems.add("the confirmed save is lost")
        check_forks(pve, [3])
        await_guests(pve)

    compare(scenario)


def test_running_majority_keeps_its_save_against_a_forced_node():
    def scenario(pve):
        pve.add_guest(100, pve[1])
        pve.start_ha(manager=pve[1])
        pve.partition([1, 2], [3])
        pve.wait_ring([3], quorate=False)
        pve.wait_writable([pve[1]])
        save_by_majority(pve)
        pve[3].sh("pvecm expected 1")
        pve.wait_writable([pve[3]])
        raise_version(pve[3])
        pve.heal()
        await_lrm_rounds(pve, ROUNDS_OF_WATCHDOG)
        if not has_save(pve[3], CONFIRMED_SAVE):
            pve.problems.add("the confirmed save is lost")
        check_forks(pve, [])

    compare(scenario)


def test_survivor_reboots_and_the_others_take_the_locks_first():
    fenced = {}

    def scenario(pve):
        recover_on_survivor(pve, hosts=[pve[1], pve[2]])
        raise_version(pve[3])
        pve[3].kill()
        boot_with_ha([pve[1], pve[2]])
        await_guests(pve)
        boot_with_ha([pve[3]])
        pve.wait(lambda: pve[1].fenced() and pve[2].fenced(), 180, "the others are fenced")
        fenced[pve.daemon] = boot_fenced_nodes(pve)
        check_survivor_won(pve)
        await_guests(pve)

    compare(scenario)
    if len(fenced["cfsgate"]) > len(fenced["pmxcfs"]):
        raise EndsWorse(f"fenced nodes: {fenced}")
