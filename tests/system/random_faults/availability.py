# SPDX-License-Identifier: Apache-2.0
"""Checks which calls failed or waited during one fault."""
import collections
import itertools
import math

from random_faults.client import MOUNT, OK, WRONG
from random_faults.excuses import Excuse, Finding
from random_faults.expected import Manner

DEADLINE_SECONDS = 31  # the daemon begins to answer at 30
MAJORITY_SECONDS = 10
REFUSALS = ("EACCES", "EBUSY")  # as promised for a node without quorum or corosync


def _was_replaced_meanwhile(write, operations):
    """A write to an open file fails if the state sync brings another node's replacement of it."""
    in_place = {one.token for one in operations if one.kind == "in_place"}
    return write.token in in_place and any(
        (one.kind, one.result) == ("share", OK) and one.token not in in_place
        and one.node != write.node and one.begin < write.end and write.begin < one.end
        for one in operations)


def _was_released_again(call, operations):
    """An earlier holder's RMDIR was applied, and then once more as a retransmission."""
    holds = [one for one in operations if (one.kind, one.interface) == ("hold", "nfs")
             and call.last_error == f"rmdir {MOUNT}/{one.token}"]
    return call.result == "ENOENT" and any(
        (one.kind, one.interface, one.node) == ("lock", "nfs", hold.node) and one.retransmitted
        and one.begin <= hold.begin and hold.end <= one.end
        and one.begin < call.end and call.begin < one.end
        for hold in holds for one in operations)


def _stop_of(node, expected):
    return next((one for one in expected.absences
                 if (one.node, one.manner) == (node, Manner.STOP)), None)


def _opened_beside_a_read(call, operations):
    """An outdated input fails the next open for writing of any thread in its process."""
    reads = sorted((one for one in operations if (one.kind, one.interface, one.process, one.result)
                    == ("read", "fuse", call.process, OK)), key=lambda one: one.begin)
    # The read beside the call returns the content from before the change or from after it.
    return call.last_error.startswith("open ") and any(
        one.begin < call.end and call.begin < one.end
        for earlier, later in itertools.pairwise(reads) if earlier.token != later.token
        for one in (earlier, later))


def _limit_of_stop(call, operations, expected):
    """A stopped node serves again from its first acknowledged save after it has joined."""
    stop = _stop_of(call.node, expected)
    if not stop or call.end < stop.begin:
        return None
    served = min((one.end for one in operations if one.node == call.node
                  and one.is_acknowledged_save and stop.exited < one.begin), default=math.inf)
    if call.begin > served:
        return None
    # The client reads the shared file all the time, also before its node has caught up.
    if call.result == "EBUSY" and call.begin > stop.exited and (
            call.kind == "share" or _opened_beside_a_read(call, operations)):
        return Excuse.OUTDATED_INPUT
    return Excuse.UNMOUNTED if call.begin < stop.end else None


def _limit_of_restart(call, operations, expected):
    """A restart that keeps the mount can fail only the call in flight."""
    absence = expected.interruption_of(call)
    if not absence:
        return None
    if call.result == "EIO":
        if call.interface == "fuse" and not expected.kernel_resends:
            return Excuse.OLD_KERNEL
        must_succeed = (expected.restarts_all and absence.manner == Manner.HANDOVER
                        and call.interface == "fuse")
        return None if must_succeed else Excuse.UNKNOWN_OUTCOME
    if call.retransmitted and call.result in ("ENOENT", "ESTALE"):
        return Excuse.NFS_RETRANSMISSION
    if call.result == "ESTALE" and _was_replaced_meanwhile(call, operations):
        return Excuse.REPLACED_FILE
    return None


def _during_restarts(failures, operations, expected):
    in_flight = collections.Counter()
    for one in failures:
        excuse = (Excuse.LOCK_RELEASED_TWICE if _was_released_again(one, operations)
                  else _limit_of_stop(one, operations, expected))
        if not excuse and (excuse := _limit_of_restart(one, operations, expected)):
            in_flight[one.node, one.interface, one.kind] += 1
        yield Finding("a restart failed a call", one, excuse)
    yield from (Finding("a restart failed several calls", worker)
                for worker, count in in_flight.items() if count > 1)


def _during_outages(failures, expected):
    """A write may fail, and a node without quorum may serve a state that lacks the files."""
    for one in failures:
        if one.node in expected.undisturbed:
            yield Finding("the healthy majority was disturbed", one)
        elif one.result == "EIO":
            yield Finding("a call has an unknown outcome", one, Excuse.UNKNOWN_OUTCOME)
        elif one.result == "ESTALE":
            yield Finding("an open file became stale", one, Excuse.REPLACED_FILE)
        elif expected.restarts_all and one.result not in REFUSALS:
            yield Finding("a restart failed a call", one)


def _waits(operations, expected):
    for one in operations:
        if one.node in expected.undisturbed and one.longest >= MAJORITY_SECONDS:
            yield Finding("the healthy majority was disturbed", one)
        elif one.longest > DEADLINE_SECONDS:
            yield Finding("no answer within the deadline", one,
                          Excuse.NFS_WAIT if one.interface == "nfs" else None)


def _open_files(operations, expected):
    """The client opens its file again after it has noticed the loss, so a stop explains one."""
    reopened = set()
    for one in operations:
        if (one.kind, one.result) == ("keep_open", WRONG):
            stop = _stop_of(one.node, expected)
            is_unmounted = stop and stop.begin < one.end and one.node not in reopened
            reopened.add(one.node)
            yield Finding("an open file lost its content or its lock", one,
                          Excuse.UNMOUNTED if is_unmounted else None)


def findings(operations, expected):
    failures = [one for one in operations if one.has_failed]
    if expected.only_pauses:
        yield from _during_restarts(failures, operations, expected)
    else:
        yield from _during_outages(failures, expected)
    yield from _waits(operations, expected)
    yield from _open_files(operations, expected)
