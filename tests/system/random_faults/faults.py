# SPDX-License-Identifier: Apache-2.0
"""The faults. Each begins and ends with all nodes on and connected."""
import contextlib
import signal
import sys
import time

import cfs
from harness.power_cuts import cut_power
from random_faults.checks import Expected, has_served_in_minority
from random_faults.client import own_file
from random_faults.hosts import SECONDS, Node, each

KINDS = ("kill", "handover", "freeze", "kill_corosync", "partition", "reboot", "shut_down_all",
         "power_cut", "blackout", "blackout_after_handover", "blackout_in_partition",
         "stale_nodes_first", "lose_disk", "force_minority", "force_survivor")
KINDS_THAT_SPARE_COROSYNC = ("kill", "handover", "freeze", "upgrade")


def kinds_for(nodes):
    """corosync does not lower the expected votes below those of a node and its QDevice."""
    return [kind for kind in KINDS if nodes > 2 or not kind.startswith("force")]


class Fault:
    """Each kind is a method, which returns what the clients may expect of it."""

    def __init__(self, ring, prng):
        self.ring = ring
        self.order = prng.sample(ring.nodes, len(ring.nodes))
        self.boot_order = prng.sample(ring.nodes, len(ring.nodes))
        self.fraction = prng.random()  # of a duration that is itself part of the fault
        self.victim, *self.others = self.order
        size = prng.randint(1, max(1, (len(ring.nodes) - 1) // 2))
        self.minority, self.majority = self.order[:size], self.order[size:]

    def _work(self, nodes):
        self.ring.settle(nodes)
        self.ring.await_progress(nodes, time.monotonic())

    def _work_without(self, absent):
        """Also saves the absent clients' files again, which changes only their inodes."""
        present = [node for node in self.order if node not in absent]
        self._work(present)
        for name in (own_file(node.name, interface, kind) for node in absent
                     for interface in node.interfaces for kind in ("append", "overwrite")):
            path = f"{present[0].tree}/{self.ring.load_directory}/{name}"
            with contextlib.suppress(FileNotFoundError):  # the checks report the lost saves
                cfs.replace(path, cfs.read(path))

    def _boot_in_stages(self, order):
        """A bare majority works before the others return."""
        size = len(order) // 2 + 1
        each(Node.power_on, order[:size])
        if order[size:]:
            self._work_without(order[size:])
            each(Node.power_on, order[size:])

    def _split(self):
        self.ring.partition([], [node.number for node in self.minority])

    def _await_no_quorum(self, nodes):
        self.ring.wait_ring([node.number for node in nodes], quorate=False, seconds=SECONDS)

    def _force(self, nodes):
        self._await_no_quorum(nodes)
        nodes[0].exec("corosync-quorumtool", "-e", len(nodes), check=True)
        self._work(nodes)

    def _undisturbed(self):
        """One of two nodes is no majority."""
        return [node.name for node in self.others] if len(self.others) > 1 else []

    def _restart(self, node, **how):
        node.restart_service(**how)
        return Expected(only_pauses=True)

    def kill(self):
        return self._restart(self.victim, number=signal.SIGKILL)

    def handover(self):
        return self._restart(self.victim)

    def upgrade(self, program):
        return self._restart(next(node for node in self.order if node.program != program),
                             program=program)

    def freeze(self):
        self.victim.pause_daemon()
        time.sleep(3 + 12 * self.fraction)
        self.victim.resume_daemon()
        return Expected(undisturbed=self._undisturbed())

    def kill_corosync(self):
        self.victim.kill_corosync()
        if self.victim.qdevice:
            self.victim.qdevice.end()
        time.sleep(4 * self.fraction)
        self.victim.start_corosync()
        return Expected(partitioned=True)

    def partition(self):
        self._split()
        self._await_no_quorum(self.minority)
        self._work_without(self.minority)
        assert not any(map(Node.can_write, self.minority)), "a node without quorum is writable"
        self.ring.heal()
        return Expected(partitioned=True)

    def reboot(self):
        self.victim.shut_down()
        self._work_without([self.victim])
        self.victim.power_on()
        return Expected(undisturbed=self._undisturbed())

    def shut_down_all(self):
        for node in self.order:
            node.shut_down()
            time.sleep(self.fraction)
        self._boot_in_stages(self.boot_order)
        return Expected()

    def power_cut(self):
        cut_power(*self.minority)
        self._work_without(self.minority)
        each(Node.power_on, self.minority)
        return Expected()

    def blackout(self):
        cut_power(*self.order)
        self._boot_in_stages(self.boot_order)
        return Expected()

    def _restart_all(self):
        each(Node.restart_service, self.order)
        time.sleep(self.fraction)

    def blackout_after_handover(self):
        """corosync keeps its quorum, so the first daemon back can serve without a majority."""
        began = time.monotonic()
        offsets = {node: len(node.log("daemon", sys.maxsize)) for node in self.order}
        self._restart_all()
        cut_power(*self.order)
        minorities = {node.name: (began, time.monotonic()) for node, offset in offsets.items()
                      if has_served_in_minority(node.log("daemon", sys.maxsize)[offset:],
                                                len(self.order))}
        self._boot_in_stages(self.boot_order)
        return Expected(minorities=minorities)

    def blackout_in_partition(self):
        self._split()
        time.sleep(5 * self.fraction)
        cut_power(*self.order)
        self.ring.heal()
        self._boot_in_stages(self.order)
        return Expected(partitioned=True)

    def stale_nodes_first(self):
        cut_power(*self.minority)
        self._work_without(self.minority)
        cut_power(*self.majority)
        self._boot_in_stages(self.order)
        return Expected()

    def lose_disk(self):
        """An empty store cannot vouch for earlier saves, so the intact ones meet first."""
        cut_power(*self.order)
        each(Node.replace_disk, self.minority)
        self._boot_in_stages(self.majority + self.minority)
        return Expected()

    def force_minority(self):
        self._split()
        self._force(self.minority)
        self._work(self.majority)
        self.ring.heal()
        return Expected(partitioned=True, may_fork=True)

    def force_survivor(self):
        for node in self.others:
            node.shut_down()
        self._force([self.victim])
        self.victim.shut_down()
        each(Node.power_on, self.others)
        self._work(self.others)
        self.victim.power_on()
        return Expected(may_fork=True)
