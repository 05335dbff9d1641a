# SPDX-License-Identifier: Apache-2.0
"""Compares what the clients were told during one fault with the files after it.

Each check yields a line for each broken promise. Files are a dictionary of texts by path.
"""
import collections
import dataclasses
import graphlib
import itertools
from collections.abc import Sequence

from random_faults.client import NOT_TRUNCATED, OK, WRONG, body, own_file, token_in

DEADLINE_SECONDS = 31  # the daemon begins to answer at 30
MAJORITY_SECONDS = 10
OPEN_SECONDS = 0.2  # a slower open(O_TRUNC) is not merged with its write
NOT_APPLIED = ("EACCES", "EBUSY")


@dataclasses.dataclass
class Expected:
    """The documented effects of a fault."""
    may_fork: bool = False  # a side without a majority of the nodes had quorum
    on_all_disks_until: float = 0  # no fork may have a save that ended before this time
    partitioned: bool = False  # a node can be granted a lock as it is cut off
    only_pauses: bool = False  # daemons restart, and nothing else happens
    undisturbed: Sequence[str] = ()  # the nodes that stay a healthy majority
    restarts: Sequence[tuple[str, float]] = ()  # the node, and a time at which it had no daemon
    # By node, a period within which its group had corosync's quorum but no majority of the daemons.
    minorities: dict[str, tuple[float, float]] = dataclasses.field(default_factory=dict)

    def is_in_minority(self, operation):
        period = self.minorities.get(operation.node)
        return period is not None and period[0] < operation.end and operation.begin < period[1]


def has_served_in_minority(daemon_log, nodes):
    members = nodes
    for line in daemon_log.splitlines():
        if "pve_dcdb_v1: members:" in line:
            members = line.count("/")
        elif "pve_dcdb_v1: synced" in line and 2 * members <= nodes:
            return True
    return False


def _copies(save, files):
    path = own_file(save.node, save.interface, save.kind)
    if save.kind == "append":
        return files.get(path, "").count(save.token)
    return int(files.get(f"{path}-{save.token}") == body(save.token))


def saves(operations, files, forks, expected):
    for one in operations:
        if one.kind not in ("rename", "append"):
            continue
        copies = _copies(one, files)
        if copies > 1:
            yield f"applied twice: {one}"
        elif copies and one.result in NOT_APPLIED and one.interface == "fuse":
            yield f"refused, but applied: {one}"
        elif not copies and one.result == OK:
            may_fork = expected.may_fork and one.end >= expected.on_all_disks_until
            if not any(_copies(one, fork) for fork in forks):
                yield f"acknowledged, but lost: {one}"
            elif not may_fork and not expected.is_in_minority(one):
                yield f"acknowledged by a majority, but only in a fork: {one}"


def overwrites(operations, files, forks, expected):
    last = {}
    for one in operations:
        if one.kind == "overwrite":
            path = own_file(one.node, one.interface, one.kind)
            last[path] = one
            # Over NFS, the truncation is a change of its own, and can end in a fork alone.
            missing = "" if one.result == NOT_TRUNCATED else body(one.token)
            is_forked = any(fork.get(path) == missing for fork in forks)
            may_fork = expected.may_fork or expected.is_in_minority(one)
            if one.result in (WRONG, NOT_TRUNCATED) and not (may_fork and is_forked):
                yield f"acknowledged, but not read back: {one}"
    for path, one in last.items():
        if one.result == OK and files.get(path) != body(one.token):
            yield f"acknowledged, but lost: {one}"


def _is_limit_of_overwrites(read, operations, expected):
    """The limits in docs/reference/guarantees.md, "Consistency"."""
    ended = {one.token: one for one in operations if one.kind == "share"}
    begun = [(one.node, ended.get(one.token)) for one in operations
             if one.kind == "in_place" and one.begin < read.end]
    if not read.token:
        return any(not one or one.result != OK or one.longest > OPEN_SECONDS
                   or any(name == node and one.begin < at < one.end
                          for name, at in expected.restarts) for node, one in begun)
    text = read.token.rstrip("\0")
    is_cut_or_padded = text and body(text.partition("\n")[0]).startswith(text)
    return read.interface == "fuse" and is_cut_or_padded and any(
        not one or read.begin < one.end for _, one in begun)


def completeness(operations, files, expected):
    yield from (f"incomplete save read: {one}" for one in operations
                if (one.kind, one.result) == ("read", WRONG)
                and not _is_limit_of_overwrites(one, operations, expected))
    yield from (f"incomplete save stored: {path}: {text!r}" for path, text in files.items()
                if "/rename-" in path and ".tmp." not in path and not token_in(text))


def order(operations):
    acknowledged = {one.token for one in operations if (one.kind, one.result) == ("share", OK)}
    seen = collections.defaultdict(list)
    for one in operations:
        if one.kind == "read" and one.token in acknowledged:
            seen[one.process, one.interface].append(one.token)
    graph = graphlib.TopologicalSorter()
    for tokens in seen.values():
        for earlier, later in itertools.pairwise(token for token, _ in itertools.groupby(tokens)):
            graph.add(later, earlier)
    try:
        graph.prepare()
    except graphlib.CycleError as cycle:
        yield f"saves seen in different orders: {cycle.args[1]}"


def locks(operations):
    holds = sorted((one for one in operations if one.kind == "hold"),
                   key=lambda one: (one.token, one.begin))
    for first, second in itertools.pairwise(holds):
        if first.token == second.token and second.begin < first.end:
            yield f"two holders of a lock: {first}, {second}"


def _was_replaced_meanwhile(write, operations):
    """A write to an open file fails if the state sync brings another node's replacement of it."""
    if write.result != "ESTALE":
        return False
    in_place = {one.token for one in operations if one.kind == "in_place"}
    return write.token in in_place and any(
        (one.kind, one.result) == ("share", OK) and one.token not in in_place
        and one.node != write.node and one.begin < write.end and write.begin < one.end
        for one in operations)


def _was_in_flight(operation, operations, expected):
    """NFS retransmits such a call. It can find its own effect if the reply was lost in a kill, or
    that another node has replaced its file meanwhile."""
    if operation.result == "EIO":
        return True
    if not any(node == operation.node and operation.begin < at < operation.end
               for node, at in expected.restarts):
        return False
    if operation.interface == "nfs":
        return operation.result in ("ENOENT", "ESTALE")
    return _was_replaced_meanwhile(operation, operations)


def availability(operations, expected):
    for one in operations:
        has_failed = one.result not in (OK, WRONG)
        if one.longest > DEADLINE_SECONDS:
            yield f"no answer within the deadline: {one}"
        elif one.node in expected.undisturbed and (has_failed or one.longest >= MAJORITY_SECONDS):
            yield f"the healthy majority was disturbed: {one}"
        elif (one.kind, one.result) == ("keep_open", WRONG):
            yield f"an open file lost its content or its lock: {one}"
        # A restart may fail the call in flight, but not the next one.
        elif expected.only_pauses and has_failed and not _was_in_flight(one, operations, expected):
            yield f"a restart failed a call: {one}"
    failures = collections.Counter((one.node, one.interface, one.kind) for one in operations
                                   if expected.only_pauses
                                   and _was_in_flight(one, operations, expected))
    yield from (f"a restart failed {count} calls: {worker}" for worker, count in failures.items()
                if count > 1)


def broken_promises(operations, files, forks, expected):
    yield from saves(operations, files, forks, expected)
    yield from overwrites(operations, files, forks, expected)
    yield from completeness(operations, files, expected)
    yield from availability(operations, expected)
    in_majority = [one for one in operations if not expected.is_in_minority(one)]
    if not expected.may_fork:
        yield from order(in_majority if forks else operations)
    if not expected.partitioned:
        yield from locks(in_majority)
