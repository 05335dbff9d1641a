# SPDX-License-Identifier: Apache-2.0
"""Compares the events of one fault with the rules for open files, listings and bind mounts.

Files are a dictionary of texts by path, as they were when the cluster had settled.
"""
import collections
from collections.abc import Iterator, Mapping, Sequence

from random_faults.client import MOUNT, OK
from random_faults.excuses import Excuse, Finding
from random_faults.expected import Expected, Manner
from random_faults.open_files import records
from random_faults.open_files.records import Event

Files = Mapping[str, str]


def _successes(events: Sequence[Event]) -> set[str]:
    return {one.token for one in events if one.kind == "write" and one.result == OK}


def _stray_writes(path: str, text: str, successes: set[str], evidence: object) -> Iterator[Finding]:
    for slot, creation, token in records.writes_in(text):
        if slot != records.slot_of(path):
            yield Finding("a write landed under another path", evidence)
        elif creation not in (records.ANY_CREATION, records.identity(text)[1]):
            yield Finding("a write at an offset landed in its file's replacement", evidence,
                          None if token in successes else Excuse.CROSSED_WRITE)


def contents(events: Sequence[Event]) -> Iterator[Finding]:
    """After an append, a descriptor's creation is unknown, but its slot is not."""
    successes = _successes(events)
    for one in events:
        if one.kind not in ("open", "read") or one.result != OK:
            continue
        slot, creation = records.identity(one.text)
        if slot != one.path or one.creation not in ("", creation):
            yield Finding("a descriptor returned another file's content", one)
        else:
            yield from _stray_writes(one.path, one.text, successes, one)


def stored_writes(events: Sequence[Event], files: Files) -> Iterator[Finding]:
    successes = _successes(events)
    for path, text in files.items():
        yield from _stray_writes(path, text, successes, f"{path}: {text!r}")


def lost_writes(events: Sequence[Event], expected: Expected, settled: float) -> Iterator[Finding]:
    """A split-brain can undo a removal, so only a file's last one counts."""
    removals = {one.creation: one for one in sorted(events, key=lambda one: one.end)
                if one.kind == "remove"}
    for one in events:
        if one.kind not in ("write", "append") or one.result != OK or one.token in one.text:
            continue
        removal = removals.get(one.creation)
        if not removal or one.begin < removal.end:
            continue
        if (removal.node, removal.interface) == (one.node, one.interface):
            continue  # a file that was removed through the same mount stays privately writable
        if one.kind == "append" and not one.is_slot_unchanged:
            continue  # it may have followed the path to a file that was then removed
        yield Finding("a write into a removed file succeeded", f"{one}, after {removal}",
                      expected.divergence_of(one, removal) if one.begin < settled else None)


def listings(events: Sequence[Event]) -> Iterator[Finding]:
    for one in events:
        if (one.kind, one.result) == ("list", records.ENDLESS):
            yield Finding("a listing did not end", one)
        elif (one.kind, one.result) == ("list", OK):
            counts = collections.Counter(one.text.split())
            if any(counts[name] > 1 for name in records.GUESTS):
                yield Finding("a listing repeated a name", one)
            if not all(counts[name] for name in records.GUESTS):
                yield Finding("a listing omitted a name", one)


def opens(events: Sequence[Event]) -> Iterator[Finding]:
    yield from (Finding("an open by name failed with ESTALE", one) for one in events
                if one.result == "ESTALE" and one.last_error.startswith(f"open {MOUNT}/"))


def handovers(events: Sequence[Event], expected: Expected) -> Iterator[Finding]:
    """If daemons only hand over, each descriptor stays readable, also that of a removed file."""
    if not expected.only_pauses or expected.divergences or any(
            one.manner != Manner.HANDOVER for one in expected.absences):
        return
    for one in events:
        if (one.interface, one.kind) == ("fuse", "read") and one.result != OK:
            is_in_flight = one.result == "EIO" and expected.interruption_of(one)
            yield Finding("a handover made an open file unreadable", one,
                          Excuse.OLD_KERNEL if is_in_flight and not expected.kernel_resends
                          else None)


def _current_view(event: Event, files: Files) -> str:
    text = files[records.bound_file(event.node)]
    if event.path == "bound file":
        return text
    prefix = f"{records.bound_directory(event.node)}/"
    names = (path.removeprefix(prefix) for path in files if path.startswith(prefix))
    return records.directory_view(names, text)


def views(events: Sequence[Event], files: Files, expected: Expected) -> Iterator[Finding]:
    """The client attaches an unmounted view again, which only a stop of the service explains."""
    for one in events:
        if one.kind == "settled view" and one.text != _current_view(one, files):
            yield Finding(f"a {one.path} does not show the current content", one)
        elif (one.kind, one.result) == ("view", "ENOTCONN"):
            was_stopped = any((stop.node, stop.manner) == (one.node, Manner.STOP)
                              and stop.begin < one.end for stop in expected.absences)
            yield Finding(f"a {one.path} was disconnected", one,
                          Excuse.UNMOUNTED if was_stopped else None)


def findings(events: Sequence[Event], files: Files, expected: Expected,
             settled: float) -> Iterator[Finding]:
    """`settled` is a time at which all nodes were in one group again."""
    yield from contents(events)
    yield from stored_writes(events, files)
    yield from lost_writes(events, expected, settled)
    yield from listings(events)
    yield from opens(events)
    yield from handovers(events, expected)
    yield from views(events, files, expected)
