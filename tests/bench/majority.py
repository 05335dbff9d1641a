#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the latency of a save on three nodes with --ack=majority and --ack=delivery.

Both clusters run at once and get saves in turn. Requires root; everything runs in its own
namespaces.
"""
import argparse
import contextlib
import os
import statistics
import tempfile
import time

import report
import servers
from servers import cfs, cluster_lab, say

from harness.clusters import start_cluster

MODES = ("delivery", "majority")
CONTENT_BYTES = 2048
SAVES_PER_ROUND = 100
PAUSE_SECONDS = 0.02


def save_ms(ring, number):
    time.sleep(PAUSE_SECONDS)
    node = ring.nodes[number % len(ring.nodes)]
    content, begin = os.urandom(CONTENT_BYTES), time.monotonic()
    cfs.replace(f"{node.tree}/storage.cfg", content)
    return 1000 * (time.monotonic() - begin)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    os.environ["CFSGATE_BUILD"] = options.build
    text = report.Report(options, "Majority acknowledgement")
    with contextlib.ExitStack() as stack:
        rings = [stack.enter_context(cluster_lab.Cluster(
            3, [f"{options.build}/gateway/cfsgated", "--foreground", "--ack", mode],
            tempfile.mkdtemp(prefix="ring-", dir=options.directory), quick=False))
            for mode in MODES]
        for ring in rings:
            start_cluster(ring)
        say("measuring saves")
        count = 20 if options.quick else SAVES_PER_ROUND * options.rounds
        times = list(zip(*([save_ms(ring, number) for ring in rings] for number in range(count))))
    text.raw["save_ms"] = dict(zip(MODES, times))
    figures = [[statistics.median(one), statistics.quantiles(one, n=100)[98]] for one in times]
    rows = [[mode, *map(report.number, row)] for mode, row in zip(MODES, figures)]
    rows.append(["majority : delivery", *(f"{b / a:.2f}" for a, b in zip(*figures))])
    text.add(report.table(["ack", "median, ms", "p99, ms"], rows))
    text.write("majority")


if __name__ == "__main__":
    main()
