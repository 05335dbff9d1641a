#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure what shadow mode costs pmxcfs: save latency, and the shadow's CPU time and memory.

Two standalone pmxcfs nodes get saves in turn, and one of them has a shadow. The nodes swap roles in
each round. Requires root and CFSGATE_PEER; everything runs in its own namespaces.
"""
import argparse
import contextlib
import os
import pathlib
import signal
import statistics
import time

import report
import servers
from servers import ORIGINAL, cfs, say

from harness.shadows import NodeShadow

FILES, FILE_BYTES, DIRECTORIES = 5000, 2048, 20
SAVES_PER_ROUND = 300
IDLE_SECONDS = 20


def cpu_seconds(pid):
    return sum(int(task.read_text().split()[0])
               for task in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def save_ms(node):
    time.sleep(0.005)
    content, begin = os.urandom(FILE_BYTES), time.monotonic()
    cfs.replace(f"{node.tree}/d7/f7", content)
    return 1000 * (time.monotonic() - begin)


def measure_round(options, followed, alone):
    """The median latencies with and without the shadow."""
    shadow = NodeShadow(followed)
    pairs = [(save_ms(followed), save_ms(alone))
             for _ in range(20 if options.quick else SAVES_PER_ROUND)]
    shadow.process.end(signal.SIGTERM)
    return [statistics.median(column) for column in zip(*pairs)]


def measure_idle(options, node):
    """With the HA status writes of three nodes: percent of a core, private and resident MiB."""
    shadow = NodeShadow(node)
    pid = shadow.process.pid
    seconds = 2 if options.quick else IDLE_SECONDS
    # The first changes after a start still pay for reading the whole database.
    for _ in range(3):
        cfs.replace(f"{node.tree}/lrm_status", os.urandom(100))
        time.sleep(1)
    before = cpu_seconds(pid)
    for _ in range(seconds):
        cfs.replace(f"{node.tree}/lrm_status", os.urandom(100))
        time.sleep(1)
    figures = [100 * (cpu_seconds(pid) - before) / seconds, *servers.memory(pid)]
    shadow.process.end(signal.SIGTERM)
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    options = parser.parse_args()
    if not options.peer:
        parser.error("CFSGATE_PEER must name a pmxcfs binary")
    servers.in_own_mounts()
    servers.check_options(options)
    os.environ["CFSGATE_BUILD"] = options.build
    text = report.Report(options, "Shadow mode")
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(servers.box(ORIGINAL, options, start=False)).node
                 for _ in "ab"]
        for node in nodes:
            servers.write_database(f"{node.disk()}/config.db", FILES, FILE_BYTES, DIRECTORIES)
            node.start_daemon()
        say("measuring the idle shadow")
        idle = measure_idle(options, nodes[0])
        rounds = []
        for number in range(2 * options.rounds):
            say(f"round {number + 1}")
            nodes.reverse()
            rounds.append(measure_round(options, *nodes))
    text.raw["shadow"] = {"save_ms": rounds, "idle": idle}
    medians = [report.number(statistics.median(column)) for column in zip(*rounds)]
    text.add(report.table(["save with shadow, ms", "without, ms", "with : without"],
                          [[*medians, report.ratio_text([a / b for a, b in rounds])]]))
    text.add(report.table(["idle CPU, % of a core", "private, MiB", "resident, MiB"],
                          [list(map(report.number, idle))]))
    text.write("shadow")


if __name__ == "__main__":
    main()
