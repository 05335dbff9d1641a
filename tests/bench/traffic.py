#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the cluster traffic of 100 saves by rename on one node, without pauses.

The bytes are those of all network interfaces, including corosync's token. A member that only
reports its flush sends one multicast per save, and each seal adds one. Requires root; everything
runs in its own namespaces.
"""
import argparse
import concurrent.futures
import os
import statistics
import time

import report
import rings
import servers
from servers import cfs, say

GUESTS = 100
SAVES = 100


def counters(ring):
    """Bytes, token rotations, and the multicasts of the writer and of the average other member."""
    sent = [rings.totem_counter(node, "mcast_tx") for node in ring.nodes]
    return [rings.sent_bytes(ring), rings.totem_counter(ring[1], "orf_token_rx"), sent[0],
            statistics.mean(sent[1:])]


def measure_round(ring, writers):
    def save(number):
        directory = f"{ring[1].tree}/bench-{number % writers}"
        cfs.replace(f"{directory}/{number}.conf", os.urandom(500).hex().encode())
    rings.await_quiet(ring)
    before, begin = counters(ring), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(writers) as pool:
        list(pool.map(save, range(SAVES)))
    seconds = time.monotonic() - begin
    sent, *counts = (after - first for after, first in zip(counters(ring), before))
    return [sent / 1e6, seconds, *(count / SAVES for count in counts)]


def measure(options, command, count):
    """Yields each number of writers with its median figures."""
    with rings.running_ring(options, command, count, GUESTS, agents=False) as ring:
        for number in range(max(options.writers)):
            os.mkdir(f"{ring[1].tree}/bench-{number}")
        for writers in options.writers:
            rounds = [measure_round(ring, writers) for _ in range(options.rounds)]
            yield writers, [statistics.median(column) for column in zip(*rounds)]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    servers.add_old_option(parser)
    parser.add_argument("--nodes", type=int, nargs="+", default=[20])
    parser.add_argument("--writers", type=int, nargs="+", default=[1])
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, f"The traffic of {SAVES} saves")
    rows = []
    for count in [3] if options.quick else options.nodes:
        for name, command in rings.builds(options).items():
            for writers, figures in measure(options, command, count):
                rows.append([str(count), str(writers), name, *map(report.number, figures)])
                say(" ".join(rows[-1]))
    text.raw["traffic"] = rows
    text.add(report.table(["nodes", "writers", "server", "MB", "seconds", "rotations per save",
                           "multicasts per save: writer", "each other node"], rows))
    text.write("traffic")


if __name__ == "__main__":
    main()
