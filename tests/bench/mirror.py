#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure mirrors: the time from a save on another node to the inotify event, and CPU time.

One node of three runs a small and a large mirror, which get saves in turn. Requires root;
everything runs in its own namespaces.
"""
import argparse
import contextlib
import os
import pathlib
import random
import statistics
import tempfile
import time

import report
import servers
from servers import cfs, cluster, say, wait_for

from harness.clusters import start_cluster
from harness.mirrors import Inotify, files_in

FILES = (10, 10_000)
CONTENT_BYTES = 2048
SAVES_PER_ROUND = 100
IDLE_SECONDS = 40


def cpu_us(pid):
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1000


class Subject:
    """A directory with this many files, and its mirror on the first node."""

    def __init__(self, options, ring, files):
        self.files = files
        self.source = f"{ring[2].tree}/m{files}"
        os.mkdir(self.source)
        for number in range(files):
            cfs.write(f"{self.source}/{number}", os.urandom(CONTENT_BYTES))
        node, name = ring[1], f"m{files}"
        cfs.write(f"{node.root}/run/{name}.conf", f"base = {name}\npath = .\n".encode())
        self.process = node.spawn(f"{options.build}/clients/cfsgate", "mirror",
                                  "--file", f"/run/{name}.conf", name, log=name)
        self.target = f"{node.root}/run/cfsgate-mirrors/{name}"
        wait_for(lambda: len(files_in(self.target)) == files, 300, "the first copy", every=0.5)
        self.latencies, self.cpu = [], []

    def save(self, watcher):
        name, content = str(random.randrange(self.files)), os.urandom(CONTENT_BYTES)
        # At a random phase of the corosync token and of the daemon's pauses.
        time.sleep(random.uniform(0.02, 0.04))
        cpu, begin = cpu_us(self.process.pid), time.monotonic()
        cfs.replace(f"{self.source}/{name}", content)
        events = watcher.read(30)
        self.latencies.append((time.monotonic() - begin) * 1000)
        assert [event[1] for event in events] == [name], events
        assert cfs.read(f"{self.target}/{name}") == content
        time.sleep(0.005)
        self.cpu.append(cpu_us(self.process.pid) - cpu)

    def figures(self):
        return [statistics.median(self.latencies), statistics.quantiles(self.latencies, n=100)[98],
                statistics.median(self.cpu)]


def measure(options, ring):
    sizes = (FILES[0], FILES[1] // 50) if options.quick else FILES
    subjects = [Subject(options, ring, files) for files in sizes]
    with contextlib.ExitStack() as stack:
        watchers = [stack.enter_context(contextlib.closing(Inotify(subject.target)))
                    for subject in subjects]
        say("measuring saves")
        for _ in range(10 if options.quick else SAVES_PER_ROUND * options.rounds):
            for subject, watcher in zip(subjects, watchers):
                subject.save(watcher)
    say("measuring idle mirrors")
    seconds = 1 if options.quick else IDLE_SECONDS
    before = [cpu_us(subject.process.pid) for subject in subjects]
    time.sleep(seconds)
    return {subject.files: [*subject.figures(), (cpu_us(subject.process.pid) - start) / seconds]
            for subject, start in zip(subjects, before)}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    os.environ["CFSGATE_BUILD"] = options.build
    text = report.Report(options, "Mirrors")
    directory = tempfile.mkdtemp(prefix="ring-", dir=options.directory)
    with cluster.Cluster(3, directory=directory) as ring:
        start_cluster(ring)
        results = measure(options, ring)
    text.raw["mirrors"] = {str(files): figures for files, figures in results.items()}
    small, large = results.values()
    rows = [[str(files), *map(report.number, figures)] for files, figures in results.items()]
    rows.append(["large : small", *(f"{b / a:.2f}" for a, b in zip(small[:3], large)), ""])
    text.add(report.table(["files", "median, ms", "p99, ms", "CPU per save, µs", "idle CPU, µs/s"],
                          rows))
    text.write("mirror")


if __name__ == "__main__":
    main()
