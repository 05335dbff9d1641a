# SPDX-License-Identifier: Apache-2.0
"""Compares what the clients were told during one fault with the files after it.

Each check yields a Finding for each broken promise, also if an excuse applies. Files are a
dictionary of texts by path.
"""
import collections
import graphlib
import itertools

from random_faults import availability
from random_faults.client import COUNTER, NOT_TRUNCATED, OK, WRONG, body, own_file, token_in
from random_faults.excuses import Excuse, Finding

OPEN_SECONDS = 0.2  # a slower open(O_TRUNC) is not merged with its write
NOT_APPLIED = ("EACCES", "EBUSY")


def _copies(save, files):
    if save.kind == "increment":
        return files.get(COUNTER, "").count(save.token)
    path = own_file(save.node, save.interface, save.kind)
    if save.kind == "append":
        return files.get(path, "").count(save.token)
    return int(files.get(f"{path}-{save.token}") == body(save.token))


def is_lost_increment(operation, files):
    return (operation.kind, operation.result) == ("increment", OK) and not _copies(operation, files)


def saves(operations, files, forks, expected):
    for one in operations:
        if one.kind not in ("rename", "append", "increment"):
            continue
        copies = _copies(one, files)
        if copies > 1:
            yield Finding("applied twice", one)
        elif copies and one.result in NOT_APPLIED:
            yield Finding("refused, but applied", one,
                          Excuse.NFS_RETRANSMISSION if one.retransmitted else None)
        elif copies or one.result != OK:
            continue
        elif any(_copies(one, fork) for fork in forks):
            yield Finding("acknowledged, but only in a fork", one, expected.divergence_of(one))
        elif one.kind == "increment":
            yield Finding("an increment under a lock was overwritten", one,
                          _lock_of_other_side(one, operations, expected) if forks else None)
        else:
            yield Finding("acknowledged, but lost", one)


def _lock_of_other_side(lost, operations, expected):
    """A client can lock and read the counter on the losing side, and save it after the sync."""
    later = [one for one in operations
             if one.kind == "increment" and one.node != lost.node and lost.end < one.end]
    return next((divergence.excuse for divergence in expected.divergences
                 if divergence.begin < lost.end and any(map(divergence.covers, later))), None)


def overwrites(operations, files, forks, expected):
    last = {}
    for one in operations:
        if one.kind != "overwrite":
            continue
        path = own_file(one.node, one.interface, one.kind)
        last[path] = one
        if one.result in (WRONG, NOT_TRUNCATED):
            # Over NFS, the truncation is a change of its own, and can end in a fork alone.
            missing = "" if one.result == NOT_TRUNCATED else body(one.token)
            is_forked = any(fork.get(path) == missing for fork in forks)
            yield Finding("acknowledged, but not read back", one,
                          expected.divergence_of(one) if is_forked else None)
    for path, one in last.items():
        if one.result == OK and files.get(path) != body(one.token):
            yield Finding("acknowledged, but lost", one)


def divergence(forks, expected):
    """The saves in a fork are judged one by one, so without a divergence none was acknowledged."""
    if expected.divergences:
        excuse = expected.divergences[0].excuse
    elif expected.restarts_all or expected.only_pauses:
        excuse = None
    else:
        excuse = Excuse.UNACKNOWLEDGED
    yield from (Finding("a fork", f"{len(fork)} files", excuse) for fork in forks)


def _limit_of_overwrites(read, operations, expected):
    """The limits in docs/reference/guarantees.md, "Consistency"."""
    ended = {one.token: one for one in operations if one.kind == "share"}
    writes = [ended.get(one.token) for one in operations
              if one.kind == "in_place" and one.begin < read.end]
    if read.token:
        text = read.token.rstrip("\0")
        is_cut_or_padded = text and body(text.partition("\n")[0]).startswith(text)
        is_torn = read.interface == "fuse" and is_cut_or_padded and any(
            not one or read.begin < one.end for one in writes)
        return Excuse.TORN_READ if is_torn else None
    # The reader's node has applied every overwrite that ended before a save of its own began.
    applied = max((one.begin for one in ended.values()
                   if (one.node, one.result) == (read.node, OK) and one.end < read.begin
                   and not expected.divergence_of(one)), default=0)
    if any(one and one.result == OK and applied < one.end
           and (one.longest > OPEN_SECONDS or expected.interruption_of(one)) for one in writes):
        return Excuse.SLOW_OVERWRITE
    if any(not one or one.result != OK and applied < one.end for one in writes):
        return Excuse.UNFINISHED_OVERWRITE
    return None


def completeness(operations, files, expected):
    yield from (Finding("incomplete save read", one,
                        _limit_of_overwrites(one, operations, expected))
                for one in operations if (one.kind, one.result) == ("read", WRONG))
    yield from (Finding("incomplete save stored", f"{path}: {text!r}")
                for path, text in files.items()
                if "/rename-" in path and ".tmp." not in path and not token_in(text))


def _cycle(reads):
    """Saves that no single order explains, or None."""
    seen = collections.defaultdict(list)
    for one in reads:
        seen[one.process, one.interface].append(one.token)
    graph = graphlib.TopologicalSorter()
    for tokens in seen.values():
        for earlier, later in itertools.pairwise(token for token, _ in itertools.groupby(tokens)):
            graph.add(later, earlier)
    try:
        graph.prepare()
    except graphlib.CycleError as cycle:
        return cycle.args[1]
    return None


def order(operations, forks, expected):
    reads = [one for one in operations if (one.kind, one.result) == ("read", OK)]
    if not (cycle := _cycle(reads)):
        return
    shares = {one.token: one for one in operations if (one.kind, one.result) == ("share", OK)}
    reads = [one for one in reads if one.token in shares]
    excuse = Excuse.UNACKNOWLEDGED
    if remaining := _cycle(reads):
        others = [one for one in reads if not expected.divergence_of(one, shares[one.token])]
        is_explained = forks and not _cycle(others)
        cycle, excuse = remaining, expected.divergences[0].excuse if is_explained else None
    yield Finding("saves seen in different orders", cycle, excuse)


def locks(operations, expected):
    holds = sorted((one for one in operations if one.kind == "hold"),
                   key=lambda one: (one.token, one.begin))
    for first, second in itertools.pairwise(holds):
        if first.token == second.token and second.begin < first.end:
            yield Finding("two holders of a lock", f"{first}, {second}",
                          expected.divergence_of(first, second))


def findings(operations, files, forks, expected):
    yield from saves(operations, files, forks, expected)
    yield from overwrites(operations, files, forks, expected)
    yield from divergence(forks, expected)
    yield from completeness(operations, files, expected)
    yield from availability.findings(operations, expected)
    yield from order(operations, forks, expected)
    yield from locks(operations, expected)
