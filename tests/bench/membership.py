#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure what the restart of one daemon costs a cluster with 10,000 guests.

The cluster log is full, and every node has a task list. The bytes are those of all network
interfaces, including corosync's own traffic during the restart. Requires root; everything runs in
its own namespaces.
"""
import argparse
import concurrent.futures
import os
import statistics
import threading
import time

import report
import rings
import servers
from servers import cfs, say, wait_for

GUESTS = 10_000
LOG_ENTRIES = 1000
MISSED_CHANGES = 100


def has_online(node, count):
    return cfs.read(f"{node.tree}/.members").count(b'"online": 1') == count


def restart(ring, changes):
    """Returns the bytes of leaving and joining, without those of the changes in between."""
    node, count = ring.nodes[-1], len(ring.nodes)
    begin = rings.await_quiet(ring)
    node.stop_daemon()
    wait_for(lambda: has_online(ring[1], count - 1), 300, "the node has left")
    leaving = rings.await_quiet(ring) - begin
    for number in range(changes):
        cfs.replace(f"{ring[1].tree}/nodes/n1/qemu-server/{100 + number * count}.conf",
                    os.urandom(150).hex().encode())
    begin = rings.await_quiet(ring)
    node.start_daemon()
    wait_for(lambda: has_online(node, count), 300, "the node has joined")
    wait_for(lambda: rings.is_writable(node), 300, "the node can write")
    return leaving + rings.await_quiet(ring) - begin


def longest_wait_ms(ring):
    """Of a writer on node 1, during a restart."""
    node, stop = ring.nodes[-1], threading.Event()

    def write():
        longest = 0
        while not stop.wait(0.01):
            begin = time.monotonic()
            wait_for(lambda: rings.is_writable(ring[1]), 300, "node 1 can write", every=0.002)
            longest = max(longest, time.monotonic() - begin)
        return 1000 * longest
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            node.stop_daemon()
            node.start_daemon()
            rings.await_members(ring)
        finally:
            stop.set()
        return writer.result()


def measure(options, command, count):
    with rings.running_ring(options, command, count, 1000 if options.quick else GUESTS,
                            agents=False) as ring:
        for node in ring.nodes:
            with rings.member(node) as ask:
                ask(f"tasks {LOG_ENTRIES // count}")
        changes = MISSED_CHANGES // 10 if options.quick else MISSED_CHANGES
        rounds = [(restart(ring, 0) / 1e6, restart(ring, changes) / 1e6, longest_wait_ms(ring))
                  for _ in range(options.rounds)]
    return [statistics.median(column) for column in zip(*rounds)]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 7, 16])
    servers.add_old_option(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    commands = rings.builds(options) | {
        "relaxed": rings.cfsgated(options, "--ack", "delivery", "--durability", "relaxed")}
    text = report.Report(options, "Membership changes")
    rows = []
    for count in options.nodes[:1] if options.quick else options.nodes:
        for name, command in commands.items():
            rows.append([str(count), name, *map(report.number, measure(options, command, count))])
            say(" ".join(rows[-1]))
    text.raw["membership"] = rows
    text.add(report.table(["nodes", "server", "restart, MB", "return after changes, MB",
                           "longest write, ms"], rows))
    text.write("membership")


if __name__ == "__main__":
    main()
