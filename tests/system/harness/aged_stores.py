# SPDX-License-Identifier: Apache-2.0
"""Stores with 40 days of HA heartbeats and edits (tests/bench/aged_store.cc).

Guest 100 + N belongs to node n(1 + N % 3). No HA lock is held, and no guest is an HA resource. A
store is cached in the build directory until the program changes or the day ends.
"""
import datetime
import fcntl
import os
import pathlib
import shutil

import cfs

# Ages, in rounds of four heartbeats.
NEW = 0
TWO_SEGMENTS = 4800  # the second is nearly full; takes seconds
FULL = 54_500  # more than history-mib; the last segment is mostly full with up to 3,000 guests


def copy_to(state, rounds=TWO_SEGMENTS, guests=30):
    """Fills the state directory `state`, which must be empty or missing."""
    program = cfs.program("aged_store")
    cache = pathlib.Path(cfs.build_directory(), "aged-stores")
    current = cache / f"{datetime.date.today()}-{os.stat(program).st_mtime_ns}"
    store = current / f"{guests}-{rounds}"
    with open(f"{cache}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not store.exists():
            unfinished = current / "unfinished"
            outdated = unfinished if current.exists() else cache
            if outdated.exists():
                shutil.rmtree(outdated)
            unfinished.mkdir(mode=0o700, parents=True)
            cfs.run(program, "create", unfinished, guests, rounds, timeout=1800, check=True)
            unfinished.rename(store)
        shutil.copytree(store, state, dirs_exist_ok=True)


def install(ring, rounds=TWO_SEGMENTS, guests=30):
    """Gives all nodes the same store, with the cluster's corosync.conf. Call it before their first
    daemon starts, in place of writing a config.db."""
    first, *others = (node.disk() for node in ring.nodes)
    copy_to(first, rounds, guests)
    cfs.run(cfs.program("aged_store"), "save", first, "corosync.conf", ring.corosync_conf(),
            check=True)
    for state in others:
        shutil.copytree(first, state, dirs_exist_ok=True)
