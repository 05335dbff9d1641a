# SPDX-License-Identifier: Apache-2.0
"""The faults. Each begins and ends with all nodes on and connected."""
import contextlib
import signal
import time

import cfs
from harness.power_cuts import cut_power
from random_faults import restarts
from random_faults.client import own_file
from random_faults.excuses import Excuse
from random_faults.expected import (Divergence, Expected, Manner, after_late_daemon,
                                    after_power_cut)
from random_faults.hosts import SECONDS, Node, each

# Their promise needs release 0.5.0 on every node.
RESTARTS_OF_ALL = ("hand_over_all", "restart_all", "restart_all_corosyncs",
                   "blackout_after_handover")
KINDS = ("kill", "handover", "freeze", "kill_corosync", "partition", "reboot", "shut_down_all",
         "power_cut", "blackout", "blackout_in_partition", "stale_nodes_first", "lose_disk",
         "lone_daemon_dies", "force_minority", "force_survivor", *RESTARTS_OF_ALL)
# One of two nodes runs without the other, so its saves wait for no second disk.
KINDS_THAT_NEED_THE_QDEVICE = ("kill_corosync", "partition", "reboot", "shut_down_all", "power_cut",
                               "blackout_in_partition", "stale_nodes_first", "lone_daemon_dies")


def kinds_for(nodes):
    """corosync does not lower the expected votes below those of a node and its QDevice."""
    return [kind for kind in KINDS if nodes > 2 or not kind.startswith("force")]


class Fault:
    """Each kind is a method, which returns what the clients may expect of it."""

    def __init__(self, ring, prng):
        self.ring, self.prng = ring, prng
        self.order = prng.sample(ring.nodes, len(ring.nodes))
        self.boot_order = prng.sample(ring.nodes, len(ring.nodes))
        self.fraction = prng.random()  # of a duration that is itself part of the fault
        self.victim, *self.others = self.order
        size = prng.randint(1, max(1, (len(ring.nodes) - 1) // 2))
        self.minority, self.majority = self.order[:size], self.order[size:]

    def inject(self, kind, *arguments):
        began = time.monotonic()
        expected = getattr(self, kind)(*arguments)
        expected.absences = self.ring.absences
        if self.ring.options["qdevice"] and kind in KINDS_THAT_NEED_THE_QDEVICE:
            expected.divergences = [*expected.divergences, Divergence(Excuse.QDEVICE_VOTE, began)]
        return expected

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
        return self._restart(self.victim, manner=Manner.KILL)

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

    def _restart_daemons(self, manners):
        chosen = {node: self.prng.choice(manners) for node in self.order}
        restarts.restart_all(self.ring, self.order, self.prng, 1,
                             lambda node: node.interrupt_service(chosen[node]), Node.resume_service)
        return Expected(only_pauses=True, restarts_all=True,
                        divergences=after_late_daemon(self.ring.absences))

    def hand_over_all(self):
        """As a parallel `apt upgrade` does."""
        return self._restart_daemons([Manner.HANDOVER])

    def restart_all(self):
        return self._restart_daemons([Manner.HANDOVER, Manner.STOP, Manner.KILL])

    def restart_all_corosyncs(self):
        chosen = {node: self.prng.choice([signal.SIGTERM, signal.SIGKILL]) for node in self.order}
        restarts.restart_all(self.ring, self.order, self.prng, len(self.majority),
                             lambda node: node.interrupt_corosync(chosen[node]),
                             Node.resume_corosync)
        return Expected(restarts_all=True, divergences=after_late_daemon(self.ring.absences))

    def kill_corosync(self):
        self.victim.interrupt_corosync(signal.SIGKILL)
        time.sleep(4 * self.fraction)
        self.victim.resume_corosync()
        return Expected()

    def partition(self):
        self._split()
        self._await_no_quorum(self.minority)
        self._work_without(self.minority)
        assert not any(map(Node.can_write, self.minority)), "a node without quorum is writable"
        self.ring.heal()
        return Expected()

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

    def blackout_after_handover(self):
        """corosync keeps its quorum, so the last daemon to stop can save without a majority."""
        each(Node.restart_service, self.order)
        time.sleep(self.fraction)
        cut = time.monotonic()
        cut_power(*self.order)
        absences = self.ring.absences
        divergences = [*after_power_cut(absences, self.ring.operations(), cut),
                       *after_late_daemon(absences)]
        self._boot_in_stages(self.boot_order)
        return Expected(divergences=divergences)

    def blackout_in_partition(self):
        self._split()
        time.sleep(5 * self.fraction)
        cut_power(*self.order)
        self.ring.heal()
        self._boot_in_stages(self.order)
        return Expected()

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

    def lone_daemon_dies(self):
        """The others cannot wait for a dead node, so they serve without its last saves."""
        each(lambda node: node.interrupt_service(Manner.HANDOVER), self.others)
        alone = min(one.begin for one in self.ring.absences)
        self._work([self.victim])
        cut_power(self.victim)
        saves = Divergence(Excuse.LONE_DAEMON_DIED, alone, time.monotonic(), self.victim.name)
        each(Node.resume_service, self.others)
        self._work(self.others)
        self.victim.power_on()
        return Expected(divergences=[saves])

    def force_minority(self):
        """The minority loses, with files open whose numbers the majority has given to others."""
        began, open_files = time.monotonic(), self.ring.open_files
        self._split()
        if open_files:
            self._await_no_quorum(self.minority)
            self.ring.settle(self.majority)
            open_files.create_decoys(self.majority[0])
        self._force(self.minority)
        self._work(self.majority)
        if open_files:
            open_files.await_removed_files(self.minority, began)
        self.ring.heal()
        return Expected(divergences=[Divergence(Excuse.FORCED_QUORUM, began)])

    def force_survivor(self):
        began = time.monotonic()
        for node in self.others:
            node.shut_down()
        self._force([self.victim])
        self.victim.shut_down()
        each(Node.power_on, self.others)
        self._work(self.others)
        self.victim.power_on()
        return Expected(divergences=[Divergence(Excuse.FORCED_QUORUM, began)])
