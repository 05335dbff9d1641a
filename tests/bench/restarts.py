#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the longest gap between lock renewals while daemons stop and restart.

A client on the first of three nodes renews an HA lock every 0.2 s, and is the only writer. A
stopped peer's corosync keeps voting. cfsgated restarts as under systemd, which keeps its mount.
corosync has its default timeouts. Requires root; everything runs in its own namespaces.
"""
import argparse
import contextlib
import os
import shutil
import signal
import tempfile
import time

import report
import rings
import servers
from servers import cfs, cluster_lab, say, wait_for
from harness import services  # after servers, which sets the search path

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "renew_lock.py")
LOCK = "priv/lock/ha_agent_n1_lock"
GUESTS = 100
RENEWALS_AFTERWARDS = 10


def is_pmxcfs(ring):
    return ring.daemon_command[0] == cluster_lab.FORKING


def start(node):
    if is_pmxcfs(node.cluster):
        node.start_daemon()
    else:
        node.start_service()


def stop(node):
    servers.stop(node)
    node.drop_descriptors()


# --- Events. One that returns a time excludes what came before it from the gap. ---

def stop_peers(ring):
    for node in ring.nodes[1:]:
        stop(node)


def stop_and_start(ring):
    stop(ring[1])
    start(ring[1])


def restart(ring):
    if is_pmxcfs(ring):
        stop(ring[1])
    else:
        ring[1].suspend_service()
    start(ring[1])


def interrupt_quorum(ring):
    for node in ring.nodes[1:]:
        node.corosync.end(signal.SIGTERM)
    ring.wait_ring([1], quorate=False)
    for node in ring.nodes[1:]:
        node.start_corosync()


def regain_quorum(ring):
    """Returns the last time at which corosync was seen without quorum."""
    interrupt_quorum(ring)
    without_quorum = time.monotonic()
    for _ in range(3000):
        asked = time.monotonic()
        if ring[1].ring()[0]:
            return without_quorum
        without_quorum = asked
        time.sleep(0.02)
    raise cluster_lab.NotInTime("n1 has not regained quorum")


# The nodes whose daemons are stopped beforehand, the event, and the client's interface.
SITUATIONS = {
    "Two of three daemons stop": ([], stop_peers, "mount"),
    "Restart; one peer stopped": ([3], restart, "mount"),
    "Stop and start; one peer stopped": ([3], stop_and_start, "mount"),
    "The only daemon restarts": ([2, 3], restart, "mount"),
    "The same, over the NFS export": ([2, 3], restart, "nfs"),
    "The only daemon regains quorum": ([2, 3], regain_quorum, "mount"),
    "The same, including the restart of both peers' corosync": ([2, 3], interrupt_quorum, "mount"),
}


@contextlib.contextmanager
def running_ring(options, command):
    directory = tempfile.mkdtemp(prefix="ring-", dir=options.directory)
    with services.Cluster(3, daemon_command=command, directory=directory, agents=False,
                          quick=False, token=3000) as ring:
        database = os.path.join(directory, "config.db")
        rings.write_cluster_database(database, ring, GUESTS)
        for node in ring.nodes:
            shutil.copy(database, node.disk())
            start(node)
        rings.await_members(ring)
        os.makedirs(f"{ring[1].tree}/{LOCK}")
        yield ring


def longest_gap(ring, stopped, event, interface):
    node = ring[1]

    def renewals(since):
        lines = cfs.read(node.log_path("renewals")).split(b"\n")[:-1]
        return [moment for moment in map(float, lines) if moment > since]

    def await_renewals(count):
        now = time.monotonic()
        wait_for(lambda: len(renewals(now)) >= count, 120, "the lock is renewed", every=0.1)

    for number in stopped:
        stop(ring[number])
    begin = time.monotonic()
    client = node.spawn("/usr/bin/python3", "-B", CLIENT, interface, LOCK, log="renewals")
    await_renewals(2)
    since = event(ring)
    await_renewals(RENEWALS_AFTERWARDS)
    client.end()
    moments = [since, *renewals(since)] if since else renewals(begin)
    for peer in ring.nodes:
        if not peer.daemon:
            start(peer)
    rings.await_members(ring)
    return max(later - earlier for earlier, later in zip(moments, moments[1:]))


def measure(options, name, command):
    """Yields each situation with the gaps of all rounds."""
    with running_ring(options, command) as ring:
        for situation, (stopped, event, interface) in SITUATIONS.items():
            if interface == "mount" or not is_pmxcfs(ring):
                gaps = [longest_gap(ring, stopped, event, interface) for _ in range(options.rounds)]
                say(f"{name}: {situation}: {' '.join(f'{gap:.1f}' for gap in gaps)}")
                yield situation, gaps


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    servers.add_old_option(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, "The longest gap between lock renewals, in seconds")
    # Unlike in other benchmarks, the NFS export stays on.
    commands = {name: command if name == rings.PMXCFS else [command[0], "--foreground"]
                for name, command in rings.builds(options).items()}
    text.raw["restarts"] = gaps = {name: dict(measure(options, name, command))
                                   for name, command in commands.items()}
    text.add(report.table(["situation", *gaps], [
        [situation, *(f"{max(found[situation]):.1f}" if situation in found else "–"
                      for found in gaps.values())] for situation in SITUATIONS]))
    text.write("restarts")


if __name__ == "__main__":
    main()
