# SPDX-License-Identifier: Apache-2.0
"""Reads and writes the recordings in tests/data/recordings, whose README describes the format.

A state maps each path below /etc/pve to its bytes, or to DIRECTORY.
"""
import dataclasses
import functools
import json
import os
import pathlib
import re

import cfs

FORMAT = 1
LOCATION = pathlib.Path(cfs.DATA, "recordings")
RUNNING_CONTAINER = LOCATION / "running-container"
GUEST_LOCKS = LOCATION / "guest-locks"
START = "start.json"
DIRECTORY = "directory"
LINE_COLUMNS = 160


@dataclasses.dataclass(frozen=True)
class Recording:
    name: str
    node: str
    command: str
    processes: dict
    calls: list
    cluster_log: list
    before: dict  # the whole state
    after: dict


def names():
    """In the order of recording."""
    return list(series())


def load(name):
    return series()[name]


def differences(old, new):
    """The new value of each path that differs; None if it was removed."""
    return {path: new.get(path) for path in sorted(old.keys() | new.keys())
            if old.get(path) != new.get(path)}


def read_state(root):
    """The state of a mount, without the virtual files and links."""
    state = {}
    for directory, directories, files in os.walk(root, onerror=_raise):
        for name in directories + files:
            path = pathlib.Path(directory, name)
            relative = str(path.relative_to(root))
            if relative not in cfs.VIRTUAL_FILES + cfs.VIRTUAL_LINKS:
                state[relative] = DIRECTORY if path.is_dir() else path.read_bytes()
    return state


def write(location, versions, start, recordings):
    """Replaces the recordings in `location`."""
    for path in location.glob("*.json"):
        path.unlink()
    _write(location / START, {"versions": versions, "files": start})
    state = start
    for number, recording in enumerate(recordings, 1):
        changed = differences(recording.before, recording.after)
        _write(location / f"{number:02}-{recording.name}.json", {
            "node": recording.node, "command": recording.command,
            "setup": differences(state, recording.before),
            "processes": recording.processes, "calls": recording.calls,
            "cluster_log": recording.cluster_log,
            "changes": {path: {"before": recording.before.get(path), "after": after}
                        for path, after in changed.items()}})
        state = recording.after


def _raise(error):
    raise error


@functools.cache
def series(location=LOCATION):
    """The recordings of one directory by name, in their order."""
    state = _changed({}, _read(location / START)["files"])
    recordings = {}
    for path in sorted(location.glob("[0-9][0-9]-*.json")):
        stored = _read(path)
        before = _changed(state, stored["setup"])
        for name, change in stored["changes"].items():
            assert before.get(name) == _decode(change["before"]), \
                f"{path.name} does not continue the previous recording: {name} differs"
        state = _changed(before, {name: change["after"]
                                  for name, change in stored["changes"].items()})
        calls = [{key: _decode(value) for key, value in call.items()} for call in stored["calls"]]
        recordings[path.stem[3:]] = Recording(
            path.stem[3:], stored["node"], stored["command"], stored["processes"], calls,
            stored["cluster_log"], before, state)
    return recordings


def _changed(state, stored):
    merged = state | {path: _decode(value) for path, value in stored.items()}
    return {path: value for path, value in merged.items() if value is not None}


def _read(path):
    stored = json.loads(path.read_text(encoding="ascii"))
    assert stored["format"] == FORMAT, f"{path} has the unknown format {stored['format']}"
    return stored


def _write(path, fields):
    path.write_text(_text({"format": FORMAT, **fields}, "") + "\n", encoding="ascii")


def _decode(value):
    if not isinstance(value, list):
        return value
    return b"".join(bytes(piece) if isinstance(piece, int) else piece.encode("latin-1")
                    for piece in value)


def _encode(data):
    return [len(piece) if piece[0] == 0 else piece.decode("latin-1")
            for piece in re.findall(rb"\0+|[^\0\n]*\n|[^\0\n]+", data)]


def _text(value, indent):
    """JSON with a line for each call, and for each line of a long content."""
    if isinstance(value, bytes):
        value = _encode(value)
    line = json.dumps(value, default=_encode)
    if len(line) <= LINE_COLUMNS or not isinstance(value, (list, dict)):
        return line
    inner = indent + " "
    if isinstance(value, list):
        return "[\n" + ",\n".join(inner + _text(item, inner) for item in value) + f"\n{indent}]"
    members = [f"{json.dumps(key)}: {_text(item, indent if 'call' in value else inner)}"
               for key, item in value.items()]
    if "call" in value:
        return "{" + ", ".join(members) + "}"
    return "{\n" + ",\n".join(inner + member for member in members) + f"\n{indent}}}"
