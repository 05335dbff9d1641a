# SPDX-License-Identifier: Apache-2.0
"""Judges an undo by the whole tree. The driver knows where the operation began."""
import json
import os
import pathlib
import re
import time

import cfs

EXACT = "exact"
PARTIAL = "partial with a notice"  # and undoing the named edits yields the previous tree
STOPPED = "partial with a notice, and the rest is refused"
REFUSED = "refused"
WRONG = "silently wrong"

# Virtual files, runtime state, editors' backups, and the list of VMIDs that never shrinks.
NOT_UNDONE = re.compile(r"\.\w+|priv/lock/.+|sdn/\.lock|.*~|virtual-guest/used-guest-ids")


def read_tree(tree):
    """The content of each file by its path. A directory is empty, and its path ends in a slash."""
    entries = (pathlib.Path(parent, name) for parent, directories, files in os.walk(tree)
               for name in directories + files)
    paths = (f"{entry.relative_to(tree)}{'/' if entry.is_dir() else ''}"
             for entry in entries if not entry.is_symlink())
    return {path: b"" if path.endswith("/") else pathlib.Path(tree, path).read_bytes()
            for path in paths if not NOT_UNDONE.fullmatch(path)}


def await_isolation(node):
    """Waits until a new edit cannot be a neighbor of an earlier one."""
    last = json.loads(node.cfsgate("history", "--json", "-n", "1").stdout)["edits"][0]["time"]
    # The daemon's coarse clock can lag by a tick.
    cfs.wait_for(lambda: time.time() > last + 3.05, "the last edit is 3 s old", 30, every=0.05)


def offered_edits(said):
    """The versions in the command that the last notice offers. A question has a notice too."""
    offers = re.findall(r"too: cfsgate undo --edit ([\d,]+)", said)
    return [int(version) for version in offers[-1].split(",")] if offers else []


def judge(undo, selection, state, before, after, is_isolated=False):
    """Runs `undo(selection)` after an operation that took `state()` from `before` to `after`.
    Returns the outcome and the output. Unless the operation `is_isolated`, the notice also names
    edits of earlier ones, so the named edits are undone one at a time."""
    said = ""

    def succeeds(*words):
        nonlocal said
        done = undo(*words)
        said += done.stdout + (done.stderr or "")
        return done.returncode == 0

    if not succeeds(selection):
        return REFUSED if state() == after else WRONG, said
    left = state()
    if left == before:
        return EXACT, said
    offered = list(map(str, offered_edits(said)))
    differing = {path for path, _ in left.items() ^ before.items()}
    for versions in [",".join(offered)] if is_isolated and offered else offered:
        if not succeeds("--edit", versions):
            return STOPPED, said
        if state() == before:
            return PARTIAL, said
    return WRONG, f"{said}the first undo leaves {sorted(differing)}"
