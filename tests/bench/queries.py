#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the daemon's CPU time and memory for history and undo, beside another cfsgated."""
import argparse
import contextlib
import os
import pathlib
import shutil
import statistics
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "system"))
import cfs  # noqa: E402
import servers  # noqa: E402
from history import memory_mib  # noqa: E402
from seen import processor_time  # noqa: E402

GUESTS = 3000
FIRST_VMID = 100
# The worst case: a snapshot is almost due (kSnapshotAfterRecords). A save has three records.
RECENT_SAVES = 16384 // 3 - 100
CONSOLE_EDITS = 31  # PAGE_EDITS + 1 in clients/console/pages/edits.js
PERIODS = {"in 29 days": 29 * 24 * 3600, "in one minute": 60}
BUSY_SAVES = 280
BUSY_KIB = (64, 512, 1000)


def cost(daemon, words):
    """CPU seconds, the growth of the peak memory in MiB, and whether the command succeeded."""
    pathlib.Path(f"/proc/{daemon.pid}/clear_refs").write_text("5", encoding="ascii")
    seconds, resident = processor_time(daemon.pid), memory_mib(daemon.pid, "VmRSS")
    done = daemon.client(*words, check=False)
    return (processor_time(daemon.pid) - seconds, memory_mib(daemon.pid, "VmHWM") - resident,
            done.returncode == 0)


def compare(state, programs, rows, rounds):
    """The daemons serve copies of one store, and take turns. Only the old one may refuse."""
    with contextlib.ExitStack() as stack:
        daemons = []
        for program in programs:
            copy = stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
            shutil.copytree(state, copy, dirs_exist_ok=True)
            daemons.append(stack.push(cfs.Daemon(state=copy).start(program, seconds=120)))
        for name, words in rows.items():
            turns = [[cost(daemon, words(turn)) for daemon in daemons] for turn in range(rounds)]
            cells, medians = [], []
            for label, costs in zip(("new", "old"), zip(*turns)):
                seconds, memory, succeeded = zip(*costs)
                assert all(succeeded) or label == "old", name
                medians.append(statistics.median(seconds))
                cells.append(f"{label} {medians[-1]:.2f} s (worst {max(seconds):.2f}), "
                             f"{max(memory):.0f} MiB" + ("" if all(succeeded) else ", refused"))
            if len(medians) == 2 and medians[1] > 0:
                cells.append(f"ratio {medians[0] / medians[1]:.2f}")
            print(f"  {name}: {'; '.join(cells)}", flush=True)


def save_busy_file(state, saves, kib):
    with cfs.Daemon(state=state) as daemon:
        daemon.put("datacenter.cfg", b"keyboard: de\n")
        for save in range(saves):
            cfs.replace(daemon.path("busy.cfg"), b"%07d\n" % save * (kib * 128))
        daemon.put("datacenter.cfg", b"keyboard: fr\n")


def guest_rows(saves):
    def vmid(saves_ago):
        return str(FIRST_VMID + (saves - 1 - saves_ago) % GUESTS)

    return {
        "history": lambda _: ("history",),
        "the console's first page": lambda _: ("history", "-n", str(CONSOLE_EDITS)),
        "history of a guest's path": lambda _: ("history", "nodes/n1/qemu-server/100.conf"),
        "history of a path that was saved once": lambda _: ("history", "storage.cfg"),
        "history of one guest": lambda turn: ("history", "--guest", vmid(turn)),
        "undo of a recent edit": lambda turn: ("undo", "--guest", vmid(turn)),
        f"undo of an edit {GUESTS:,} saves ago":
            lambda turn: ("undo", "--guest", vmid(GUESTS - 1 - turn)),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--report", help="unused")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--quick", action="store_true")
    servers.add_old_option(parser)
    options = parser.parse_args()
    os.environ["CFSGATE_BUILD"] = os.path.abspath(options.build)
    saves, rounds = (GUESTS, 1) if options.quick else (100_000, options.rounds)
    programs = [cfs.program("cfsgated"), *([options.old] if options.old else [])]
    print("The daemon's median CPU time, and the growth of its peak memory")
    for period, seconds in PERIODS.items():
        with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
            cfs.run(f"{options.build}/tests/bench/history_year", state,
                    *map(str, (GUESTS, saves, seconds, RECENT_SAVES)), timeout=600, check=True)
            print(f"{GUESTS:,} guests and {saves:,} saves {period}:")
            compare(state, programs, guest_rows(saves), rounds)
    busy_saves = 3 if options.quick else BUSY_SAVES
    for kib in BUSY_KIB[:1] if options.quick else BUSY_KIB:
        with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
            save_busy_file(state, busy_saves, kib)
            print(f"{busy_saves} saves of a file of {kib:,} KiB:")
            compare(state, programs, {
                "undo of another file": lambda _: ("undo", "--dry-run", "datacenter.cfg"),
                "undo of that file": lambda _: ("undo", "--dry-run", "busy.cfg"),
                "history": lambda _: ("history",),
            }, rounds)


if __name__ == "__main__":
    main()
