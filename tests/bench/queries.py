#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the daemon's CPU time for history and undo, with 3,000 guests and 100,000 saves."""
import argparse
import os
import pathlib
import statistics
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "system"))
import cfs  # noqa: E402
from seen import processor_time  # noqa: E402

GUESTS = 3000
FIRST_VMID = 100
# The worst case: a snapshot is almost due (kSnapshotAfterRecords). A save has three records.
RECENT_SAVES = 16384 // 3 - 100
CONSOLE_EDITS = 31  # PAGE_EDITS + 1 in clients/console/pages/edits.js
PERIODS = {"in 29 days": 29 * 24 * 3600, "in one minute": 60}


def measure(daemon, saves, rounds):
    def vmid(saves_ago):
        return str(FIRST_VMID + (saves - 1 - saves_ago) % GUESTS)

    rows = {
        "history": lambda _: daemon.client("history"),
        "the console's first page": lambda _: daemon.request("history", count=CONSOLE_EDITS),
        "history of one guest": lambda turn: daemon.client("history", "--guest", vmid(turn)),
        "undo of a recent edit": lambda turn: daemon.client("undo", "--guest", vmid(turn)),
        f"undo of an edit {GUESTS:,} saves ago":
            lambda turn: daemon.client("undo", "--guest", vmid(GUESTS - 1 - turn)),
    }
    for name, run in rows.items():
        seconds = []
        for turn in range(rounds):
            before = processor_time(daemon.pid)
            run(turn)
            seconds.append(processor_time(daemon.pid) - before)
        print(f"  {name}: median {statistics.median(seconds):.2f} s, worst {max(seconds):.2f} s",
              flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--report", help="unused")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--quick", action="store_true")
    options = parser.parse_args()
    os.environ["CFSGATE_BUILD"] = os.path.abspath(options.build)
    saves, rounds = (GUESTS, 1) if options.quick else (100_000, options.rounds)
    for period, seconds in PERIODS.items():
        with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
            cfs.run(f"{options.build}/tests/bench/history_year", state,
                    *map(str, (GUESTS, saves, seconds, RECENT_SAVES)), timeout=600, check=True)
            print(f"The daemon's CPU time with {GUESTS:,} guests and {saves:,} saves {period}:")
            with cfs.Daemon(state=state) as daemon:
                measure(daemon, saves, rounds)


if __name__ == "__main__":
    main()
