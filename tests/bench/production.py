#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure saves, reads and memory under the conditions of production: three nodes with the
packages' settings, HA heartbeats, 40 days of history and 0.25 ms per link.

The clusters run at once and get operations in turn. pmxcfs has no NFS export, so those rows are
compared with its mount. --old adds another release. Requires root; everything runs in its own
namespaces.
"""
import argparse
import collections
import contextlib
import glob
import itertools
import os
import statistics
import tempfile
import time

import report
import rings
import saves
import servers
from servers import cfs, cluster, say

from harness import aged_stores

# With that of member.py, about as many as the services of Proxmox VE hold.
FURTHER_CONNECTIONS = 12
SECONDS_AFTER_SAVE = 4  # in which config.db and the audit log follow
DELAY_MS = 0.25
TURNS_PER_ROUND = 10
# The lines for member.py. Each server runs a whole group in its turn, so that the time between a
# save and its read does not depend on the number of servers.
OPERATIONS = [
    {"Save 1 KB": "save_bytes fuse 1000", "Read 1 KB": "read_saved fuse"},
    {"Save 50 KB": "save_bytes fuse 50000"},
    {"Save 500 KB": "save_bytes fuse 500000"},
    {"Save 1 KB over NFS": "save_bytes nfs 1000", "Read 1 KB over NFS": "read_saved nfs"},
    {"List the guests": "guests"},
]


def start_ring(stack, options, name, command):
    directory = tempfile.mkdtemp(prefix="ring-", dir=options.directory)
    ring = stack.enter_context(
        cluster.Cluster(3, daemon_command=command, directory=directory, quick=False, token=3000))
    aged_stores.install(ring, aged_stores.NEW if options.quick else aged_stores.FULL,
                        options.guests)
    for node in ring.nodes:
        if name == rings.PMXCFS:
            cfs.cfsgate("export", "--state", node.disk(), f"{directory}/config.db", check=True)
            os.rename(f"{directory}/config.db", f"{node.disk()}/config.db")
        node.start_daemon(wait=False)
    rings.await_members(ring)
    stack.enter_context(saves.delayed_network(ring, DELAY_MS))
    return ring


def start_rrdcached(node):
    os.makedirs(f"{node.root}/var/lib/rrdcached/db", exist_ok=True)
    node.spawn("rrdcached", "-g", "-B", "-b", "/var/lib/rrdcached/db/", "-l",
               "unix:/run/rrdcached.sock")
    servers.wait_for(lambda: os.path.exists(f"{node.root}/run/rrdcached.sock"), 30, "rrdcached")


def lone_save_ms(node, ask):
    """The daemon's CPU time for a save and its aftermath, without heartbeats."""
    with node.cluster.quiet():
        time.sleep(SECONDS_AFTER_SAVE)
        before = rings.cpu_seconds([node.daemon])
        ask("save")
        time.sleep(SECONDS_AFTER_SAVE)
        return 1000 * (rings.cpu_seconds([node.daemon]) - before)


def memory_rows(node, ask):
    """Yields the sizes with one IPC connection, with a host's, and after a guest's first sample."""
    def sizes(condition):
        return zip((f"Private memory, {condition}, MiB", f"Resident memory, {condition}, MiB"),
                   servers.memory(node.daemon.pid))

    yield from sizes("1 IPC connection")
    ask(f"connect {FURTHER_CONNECTIONS}")
    yield from sizes(f"{FURTHER_CONNECTIONS + 1} connections")
    start_rrdcached(node)
    ask("status 1")
    servers.wait_for(lambda: glob.glob(f"{node.root}/var/lib/rrdcached/db/pve*node*/{node.name}"),
                     60, "the RRD files")
    yield from sizes("the same after a new guest")


def measure(options):
    """Returns the samples by row and by server."""
    default = [cfs.program("cfsgated"), "--foreground"]
    commands = {"default": default,
                "relaxed": [*default, "--ack", "delivery", "--durability", "relaxed"]}
    if options.old:
        commands["other cfsgate"] = [os.path.abspath(options.old), *default[1:]]
    if options.peer:
        commands[rings.PMXCFS] = rings.pmxcfs(options)
    figures = collections.defaultdict(lambda: {name: [] for name in commands})
    with contextlib.ExitStack() as stack:
        nodes = {name: start_ring(stack, options, name, command)[1]
                 for name, command in commands.items()}
        members = [(name, stack.enter_context(rings.member(node))) for name, node in nodes.items()]
        os.sync()
        say("measuring")
        # First, because an update of config.db rereads the latest records, which will be large.
        for name, ask in members * (1 if options.quick else options.rounds):
            figures["CPU time of a lone save, ms"][name].append(lone_save_ms(nodes[name], ask))
        for _ in range(2 if options.quick else TURNS_PER_ROUND * options.rounds):
            members.append(members.pop(0))
            for group, (name, ask) in itertools.product(OPERATIONS, members):
                for row, line in group.items():
                    time.sleep(saves.PAUSE_SECONDS)
                    figures[f"{row}, ms"][name] += ask(
                        line.replace("nfs", "fuse") if name == rings.PMXCFS else line)
        time.sleep(SECONDS_AFTER_SAVE)  # so that the order of the last saves does not count
        for name, ask in members:
            for row, size in memory_rows(nodes[name], ask):
                figures[row][name].append(size)
    return figures


def cell(samples, name):
    median = statistics.median(samples[name])
    if name == rings.PMXCFS or rings.PMXCFS not in samples:
        return report.number(median)
    return f"{report.number(median)} ({median / statistics.median(samples[rings.PMXCFS]):.2f})"


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    servers.add_old_option(parser)
    parser.add_argument("--guests", type=int, default=1000)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    os.environ["CFSGATE_BUILD"] = options.build
    text = report.Report(options, "Under the conditions of production")
    figures = measure(options)
    text.raw.update(figures)
    names = list(next(iter(figures.values())))
    text.add(report.table(["median (: pmxcfs)", *names], [
        [row, *(cell(samples, name) for name in names)] for row, samples in figures.items()]))
    text.write("production")


if __name__ == "__main__":
    main()
