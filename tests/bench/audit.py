#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure what the audit log adds to a save.

Two daemons run at once, each with its own journald, and get saves in turn. Requires root;
everything runs in its own namespaces.
"""
import argparse
import contextlib
import os
import statistics
import time

import report
import servers
from servers import cfs, say

from harness.journald import Journald

MODES = ("off", "on")
CONTENT_BYTES = 2048
SAVES_PER_ROUND = 500
PAUSE_SECONDS = 0.005


def save_ms(subject, number):
    time.sleep(PAUSE_SECONDS)
    content, begin = os.urandom(CONTENT_BYTES), time.monotonic()
    cfs.replace(f"{subject.directory}/{number % 100}.cfg", content)
    return 1000 * (time.monotonic() - begin)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, "The audit log")
    count = 20 if options.quick else SAVES_PER_ROUND * options.rounds
    times = {mode: [] for mode in MODES}
    with contextlib.ExitStack() as stack:
        subjects = {mode: stack.enter_context(servers.box(servers.DURABLE, options, start=False))
                    for mode in MODES}
        journals = {mode: Journald(subject.node) for mode, subject in subjects.items()}
        for mode, subject in subjects.items():
            subject.node.start_daemon("--audit-log", mode)
        say("measuring saves")
        before = {mode: subject.processor_seconds() for mode, subject in subjects.items()}
        for number in range(count):
            for mode in MODES if number % 2 else reversed(MODES):
                times[mode].append(save_ms(subjects[mode], number))
        cfs.wait_for(lambda: len(journals["on"].entries()) == count, "each save is logged", 60, 1)
        figures = [[statistics.median(times[mode]), statistics.quantiles(times[mode], n=100)[98],
                    1000 * (subjects[mode].processor_seconds() - before[mode]) / count]
                   for mode in MODES]
    text.raw["save_ms"] = times
    rows = [[mode, *map(report.number, row)] for mode, row in zip(MODES, figures)]
    rows.append(["on : off", *(f"{on / off:.3f}" if off else "" for off, on in zip(*figures))])
    text.add(report.table(["audit-log", "median, ms", "p99, ms", "daemon CPU per save, ms"], rows))
    text.write("audit")


if __name__ == "__main__":
    main()
