#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the disk writes of idle HA heartbeats, on one node and on three.

Every 5 s each node renews its lock and saves its lrm_status. In one setting, a manager also saves
manager_status every 10 s. Each cluster has its own ext4 loop device, and all run at once in real
time, so the kernel's writeback is included. Requires root; everything runs in its own namespaces.
"""
import argparse
import contextlib
import copy
import json
import os
import time

import report
import rings
import servers
from servers import cfs, say

TICK_SECONDS = 5
TICKS_PER_ROUND = 8
# The start's own writes reach the disk in this time.
SETTLING_TICKS = 2


def beat(ring, tick, has_manager):
    status = {"timestamp": int(time.time()), "state": "active", "mode": "active", "results": {}}
    for node in ring.nodes:
        lock = f"{node.tree}/priv/lock/ha_agent_{node.name}_lock"
        os.makedirs(lock, exist_ok=True)
        os.utime(lock, (0, time.time()))
        cfs.replace(f"{node.tree}/nodes/{node.name}/lrm_status", json.dumps(status).encode())
    if has_manager and tick % 2 == 0:
        status["service_status"] = {f"vm:{vmid}": {"node": "n1", "state": "started"}
                                    for vmid in range(100, 120)}
        os.makedirs(f"{ring[1].tree}/ha", exist_ok=True)
        cfs.replace(f"{ring[1].tree}/ha/manager_status", json.dumps(status).encode())


def start_subjects(stack, options):
    """Returns {(nodes, has a manager, program): (cluster, disk)}."""
    subjects = {}
    for count, has_manager in ((1, False), (3, False), (3, True)):
        for name, command in rings.commands_for(options, count).items():
            if name in ("default", rings.PMXCFS):
                disk = stack.enter_context(servers.loop_disk(options))
                on_disk = copy.copy(options)
                on_disk.directory = disk.path
                ring = stack.enter_context(
                    rings.running_ring(on_disk, command, count, 100, agents=False))
                subjects[count, has_manager, name] = ring, disk
    return subjects


def run_ticks(subjects, ticks):
    begin = time.monotonic()
    for tick in range(ticks):
        for (_, has_manager, _), (ring, _) in subjects.items():
            beat(ring, tick, has_manager)
        time.sleep(max(0, begin + (tick + 1) * TICK_SECONDS - time.monotonic()))


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, "Disk writes of HA heartbeats")
    ticks = 2 if options.quick else TICKS_PER_ROUND * options.rounds
    with contextlib.ExitStack() as stack:
        subjects = start_subjects(stack, options)
        run_ticks(subjects, SETTLING_TICKS)
        say(f"measuring for {ticks * TICK_SECONDS} s")
        before = {key: disk.written() for key, (_, disk) in subjects.items()}
        run_ticks(subjects, ticks)
        hours = ticks * TICK_SECONDS / 3600
        rates = {key: (disk.written() - before[key]) / 1e6 / hours / key[0]
                 for key, (_, disk) in subjects.items()}
    rows = []
    for (count, has_manager, name), rate in rates.items():
        peer = rates.get((count, has_manager, rings.PMXCFS))
        rows.append([count, "yes" if has_manager else "no", name, report.number(rate),
                     f"{rate / peer:.2f}" if peer else ""])
    text.raw["rows"] = rows
    text.add(report.table(["nodes", "manager", "", "MB per hour and node", ": pmxcfs"], rows))
    text.write("wear")


if __name__ == "__main__":
    main()
