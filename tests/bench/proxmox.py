#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure a workload shaped like Proxmox VE, on one node and on three.

In each period, every node sends the 110 status updates of a pvestatd round, saves its HA status
twice and reads over IPC; one node saves a guest's configuration. A period stands for 10 s, but the
pauses between operations are shorter. All servers run at once and take turns. Requires root and
rrdcached; everything runs in its own namespaces.
"""
import argparse
import collections
import contextlib
import os
import shutil
import statistics
import sys
import time

import report
import rings
import servers
from servers import say, wait_for

GUESTS = 1000
PERIODS_PER_ROUND = 8
PAUSE_SECONDS = 0.02
METRICS_DELAY_SECONDS = 1.1  # cfsgate sends them once a second; that CPU time must count too
RRD_SOCKET = "/var/run/rrdcached.sock"
OPERATIONS = {"status": "pvestatd round", "heartbeat": "HA status", "read": "IPC reads",
              "guests": "guest list", "save": "save"}


def start_rrdcached(node):
    node.exec("mkdir", "-p", "/var/lib/rrdcached/db", check=True)
    node.spawn("rrdcached", "-g", "-B", "-b", "/var/lib/rrdcached/db", "-l", f"unix:{RRD_SOCKET}",
               log="rrdcached")
    wait_for(lambda: os.path.exists(f"{node.root}/run/rrdcached.sock"), 20, "rrdcached listens")


class Subject:
    def __init__(self, stack, options, command, count):
        self.ring = stack.enter_context(
            rings.running_ring(options, command, count, GUESTS, start_rrdcached, agents=False))
        self.members = [stack.enter_context(rings.member(node)) for node in self.ring.nodes]
        self.daemons = [node.daemon for node in self.ring.nodes]
        self.processes = self.daemons + [node.corosync for node in self.ring.nodes]
        self.periods = self.last_cpu = 0
        self.forget()

    def forget(self):
        self.times = collections.defaultdict(list)
        self.cpu = collections.Counter()
        self.written_before = rings.written_bytes(self.daemons)
        self.periods_before = self.periods

    def settled_cpu(self):
        """Waits for the work that goes on after the answer."""
        def settled():
            before = rings.cpu_seconds(self.processes)
            time.sleep(PAUSE_SECONDS)
            after = rings.cpu_seconds(self.processes)
            return after - before < PAUSE_SECONDS / 20 and after
        return wait_for(settled, 120, "the daemons are idle", every=0)

    def run(self, steps):
        cpu = self.settled_cpu()
        for ask, name in steps:
            self.times[name] += ask(name)
            before, cpu = cpu, self.settled_cpu()
            self.cpu[name] += 1000 * (cpu - before)
        self.last_cpu = cpu

    def begin_period(self):
        self.run([(ask, "status") for ask in self.members])

    def count_late_cpu(self):
        self.cpu["status"] += 1000 * (self.settled_cpu() - self.last_cpu)

    def end_period(self):
        self.periods += 1
        names = ("heartbeat", "read", "guests", "heartbeat")
        saver = self.members[self.periods % len(self.members)]
        self.run([(ask, name) for name in names for ask in self.members] + [(saver, "save")])

    def figures(self):
        found = {}
        for name, label in OPERATIONS.items():
            times = self.times[name]
            found[f"{label}, p50, ms"] = statistics.median(times)
            found[f"{label}, p99, ms"] = statistics.quantiles(times, n=100, method="inclusive")[98]
            found[f"{label}, CPU, ms"] = self.cpu[name] / len(times)
        written = rings.written_bytes(self.daemons) - self.written_before
        found["written per period, KiB"] = written / 1024 / (self.periods - self.periods_before)
        return found


def flush_ms(directory):
    """The floor of a durable save: one flush of a block that is already allocated."""
    path = os.path.join(directory, "flush-probe")
    times = []
    with open(path, "wb", buffering=0) as file:
        os.unlink(path)
        for _ in range(50):
            time.sleep(PAUSE_SECONDS)
            os.pwrite(file.fileno(), os.urandom(4096), 0)
            begin = time.perf_counter()
            os.fdatasync(file.fileno())
            times.append(1000 * (time.perf_counter() - begin))
    return statistics.median(times)


def run_period(subjects):
    for subject in subjects:
        subject.begin_period()
    time.sleep(METRICS_DELAY_SECONDS)
    for subject in subjects:
        subject.count_late_cpu()
    for subject in subjects:
        subject.end_period()


def measure(options, count):
    with contextlib.ExitStack() as stack:
        subjects = {name: Subject(stack, options, command, count)
                    for name, command in rings.commands_for(options, count).items()}
        run_period(subjects.values())  # creates the RRD files
        for subject in subjects.values():
            subject.forget()
        for number in range(2 if options.quick else PERIODS_PER_ROUND * options.rounds):
            run_period(list(subjects.values())[::1 if number % 2 else -1])
        return {name: subject.figures() for name, subject in subjects.items()}


def table_of(figures):
    def cell(name, key):
        value, peer = figures[name][key], figures.get(rings.PMXCFS, {}).get(key)
        ratio = f" ({value / peer:.2f})" if peer and name != rings.PMXCFS else ""
        return report.number(value) + ratio
    return report.table(["", *figures], [[key, *(cell(name, key) for name in figures)]
                                         for key in figures["default"]])


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    parser.add_argument("--nodes", type=int, nargs="+", default=[1, 3])
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    if not shutil.which("rrdcached"):
        sys.exit("cannot run the benchmark: install the package rrdcached")
    text = report.Report(options, "A workload like Proxmox VE")
    text.add("In parentheses: the ratio to pmxcfs; lower is better. CPU time is that of all "
             f"daemons and corosync. One flush takes {flush_ms(options.directory):.2f} ms.\n")
    for count in options.nodes:
        say(f"measuring {count} nodes")
        text.raw[f"{count} nodes"] = figures = measure(options, count)
        text.add(f"## Nodes: {count}\n\n{table_of(figures)}")
    text.write("proxmox")


if __name__ == "__main__":
    main()
