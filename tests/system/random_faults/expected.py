# SPDX-License-Identifier: Apache-2.0
"""What a fault did to the cluster, as measured. The checks choose their excuses by it."""
import dataclasses
import enum
import math
import os
import re
from collections.abc import Sequence

from random_faults.excuses import Excuse

WAIT_FOR_DAEMONS_SECONDS = 10
KERNEL_RESENDS = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 9)


class Manner(enum.Enum):
    HANDOVER = "handover"
    KILL = "kill"
    STOP = "stop"
    COROSYNC = "corosync restart"


@dataclasses.dataclass
class Absence:
    """A period in which a node's daemon was not in its group."""
    node: str
    manner: Manner
    begin: float  # just before the signal
    exited: float = math.inf
    end: float = math.inf  # when the test saw that it had joined again

    def interrupts(self, operation):
        return (operation.node == self.node
                and operation.begin < self.exited and self.begin < operation.end)


@dataclasses.dataclass
class Divergence:
    """A period in which a node could write without a majority of the nodes."""
    excuse: Excuse
    begin: float
    end: float = math.inf
    node: str | None = None  # by default, any

    def covers(self, operation):
        return (self.node in (None, operation.node)
                and self.begin < operation.end and operation.begin < self.end)


@dataclasses.dataclass
class Expected:
    only_pauses: bool = False  # daemons restart, and nothing else happens
    restarts_all: bool = False  # all daemons or all corosyncs restart, and no node fails
    undisturbed: Sequence[str] = ()  # the nodes that stay a healthy majority
    absences: Sequence[Absence] = ()
    divergences: Sequence[Divergence] = ()
    kernel_resends: bool = KERNEL_RESENDS

    def divergence_of(self, *operations):
        """The excuse of a divergence that covers one of the operations, or None."""
        return next((divergence.excuse for divergence in self.divergences
                     if any(map(divergence.covers, operations))), None)

    def interruption_of(self, operation):
        """The absence that began while the operation was in flight, or None."""
        return next((one for one in self.absences if one.interrupts(operation)), None)


def _majority_lost(absences):
    """When the remaining daemons ceased to be a majority. Each node has one absence."""
    return sorted(one.begin for one in absences)[(len(absences) - 1) // 2]


def after_late_daemon(absences):
    """The others wait 10 s for a daemon, and then serve without it."""
    if all(one.end - one.begin <= WAIT_FOR_DAEMONS_SECONDS for one in absences):
        return []
    return [Divergence(Excuse.LATE_DAEMON, _majority_lost(absences),
                       max(one.end for one in absences))]


def after_power_cut(absences, operations, cut):
    """The daemons that stopped last have served alone, and a power cut followed their restart.

    A save that began after all were back and was acknowledged has put theirs on a majority of the
    disks. A daemon that has returned must wait, so its saves get no excuse.
    """
    lost, back = _majority_lost(absences), max(one.end for one in absences)
    if any(one.is_acknowledged_save and back < one.begin and one.end < cut for one in operations):
        return []
    return [Divergence(Excuse.LONE_DAEMON_DIED, lost, one.exited, one.node)
            for one in absences if lost < one.exited]
