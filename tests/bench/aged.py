#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure a member's CPU time and memory with a new store, and after 220,000 HA heartbeats.

Each server is the only member of its own cluster. All run at once and take turns. cfsgate keeps
config.db, and its NFS export is on, which locks its memory. pmxcfs gets the same files; it has no
history, so it does not age. Requires root; everything runs in its own namespaces.
"""
import argparse
import collections
import contextlib
import datetime
import os
import statistics
import tempfile
import time

import idle
import report
import rings
import servers
from servers import cfs, cluster_lab, say

from harness import aged_stores

COUNTED_SECONDS = 4  # config.db follows a save within 2 s
HEARTBEATS_AFTER_LINEAGE = 340  # the average (kRecordsAfterLineageMax / 4 records)
EXPORTS_PER_HOUR = 12
LARGE_SAVES = 8
GUEST = "nodes/n1/qemu-server/100.conf"
QUERIES = [("history",), ("history", GUEST), ("history", "--guest", "100"), ("log",),
           ("log", GUEST), ("diff", GUEST), ("undo", "--dry-run", GUEST)]


class Member:
    def __init__(self, stack, options, command, rounds, guests):
        self.is_cfsgate = command[0] != cluster_lab.FORKING
        self.is_aged = rounds != aged_stores.NEW
        self.figures = collections.defaultdict(list)
        if self.is_cfsgate:
            command = [command[0], "--foreground", "--nfs", "on", "--config-db", "keep"]
        directory = tempfile.mkdtemp(prefix="aged-", dir=options.directory)
        self.ring = stack.enter_context(cluster_lab.Cluster(1, command, directory, token=10000))
        self.node = self.ring[1]
        aged_stores.install(self.ring, rounds, guests)
        if not self.is_cfsgate:
            cfs.cfsgate("export", "--state", self.node.disk(), f"{directory}/config.db", check=True)
            os.rename(f"{directory}/config.db", f"{self.node.disk()}/config.db")
        self.start()

    def start(self):
        self.node.start_daemon()
        rings.await_members(self.ring)

    def beat(self):
        for number in range(HEARTBEATS_AFTER_LINEAGE if self.is_aged else 0):
            cfs.replace(f"{self.node.tree}/nodes/n1/lrm_status", b'{"timestamp":%d}' % number)

    def client(self, *words):
        self.node.exec(cfs.program("cfsgate"), *words, check=True, timeout=300)

    def resident(self):
        time.sleep(0.5)  # memory is released after the response
        return servers.memory(self.node.daemon.pid)[1]

    @contextlib.contextmanager
    def counting(self, row, operations=1):
        before = idle.process_ms(self.node.daemon)
        yield
        self.figures[row].append((idle.process_ms(self.node.daemon) - before) / operations)

    def sync_after_kill(self):
        self.node.kill_daemon()
        self.start()
        self.figures["State sync after a kill, CPU ms"].append(
            idle.usage(self.node.daemon)[0]["applier"])
        self.beat()

    def export(self, runs):
        for _ in range(runs):
            with self.counting("One Git export, CPU ms"):
                self.client("git-export", "/run/export")
        self.figures["After an hour's Git exports, MiB"].append(self.resident())

    def query(self):
        before = self.resident()
        for words in QUERIES:
            self.client(*words)
        self.figures["Growth after seven history queries, MiB"].append(self.resident() - before)

    def find_times(self, created):
        for number, days in enumerate((3, 1, 10, 25)):
            at = created - datetime.timedelta(days if self.is_aged else 0)
            with self.counting(f"State at a time, {'later' if number else 'first'}, CPU ms"):
                self.client("show", f"{GUEST}@{at.isoformat()}")


def save(members, row, path, size, count):
    with contextlib.ExitStack() as stack:
        for member in members:
            stack.enter_context(member.counting(row, count))
            for _ in range(count):
                cfs.replace(f"{member.node.tree}/{path}",
                            b"#%s\n" % os.urandom(size // 2 - 1).hex().encode())
        time.sleep(COUNTED_SECONDS)


def measure(options, guests):
    ages = {"new": aged_stores.NEW,
            "aged": aged_stores.TWO_SEGMENTS if options.quick else aged_stores.FULL}
    with contextlib.ExitStack() as stack:
        members = {f"{name}, {age}": Member(stack, options, command, rounds, guests)
                   for name, command in rings.builds(options).items()
                   for age, rounds in ages.items() if (name, age) != (rings.PMXCFS, "aged")}
        created = datetime.datetime.now().astimezone().replace(microsecond=0)
        with_history = [member for member in members.values() if member.is_cfsgate]
        for member in members.values():
            member.beat()
        time.sleep(COUNTED_SECONDS)
        for member in members.values():
            member.figures["Before any query, MiB"].append(member.resident())
        for _ in range(options.rounds):
            save(members.values(), "One save, CPU ms", GUEST, 1000, 1)
        for member in with_history:
            member.sync_after_kill()
            member.export(1 if options.quick else EXPORTS_PER_HOUR)
            member.sync_after_kill()
            member.query()
            member.sync_after_kill()
        time.sleep(COUNTED_SECONDS)
        for member in with_history:
            member.find_times(created)
        for _ in range(options.rounds):
            save(members.values(), "A save of 1 MiB, CPU ms", "large", cfs.MIB, LARGE_SAVES)
        return {name: member.figures for name, member in members.items()}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    servers.add_old_option(parser)
    parser.add_argument("--guests", type=int, nargs="+", default=[300, 3000])
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    os.environ["CFSGATE_BUILD"] = options.build
    text = report.Report(options, "New and aged stores")
    text.add("Medians for the daemon. The state sync counts the thread that applies changes.\n")
    for guests in options.guests[:1 if options.quick else None]:
        say(f"measuring {guests} guests")
        text.raw[f"{guests} guests"] = figures = measure(options, guests)
        rows = [[row, *(f"{statistics.median(one[row]):.1f}" if row in one else ""
                        for one in figures.values())] for row in figures["cfsgate, new"]]
        text.add(f"## Guests: {guests}\n\n{report.table(['', *figures], rows)}")
    text.write("aged")


if __name__ == "__main__":
    main()
