#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the CPU time and wake-ups of an idle member, of pmxcfs, and of a shadow beside pmxcfs.

Each of three nodes saves its HA status every 5 s, and broadcasts a pvestatd round every 10 s. Both
clusters run at once, in real time. The processes that systemd's timer and watchdog cause are run
afterwards, and counted at the rates in the units. Requires root, rrdcached and systemd-journald;
everything runs in its own namespaces.
"""
import argparse
import collections
import contextlib
import os
import pathlib
import re
import shutil
import sys
import time

import proxmox
import report
import rings
import servers
from servers import say

from harness.journald import Journald
from harness.shadows import STORE, NodeShadow

NODES, GUESTS = 3, 100
TICK_SECONDS = 5
TICKS_PER_ROUND = 2
# The edits of the start are logged and copied in this time.
SETTLING_TICKS = 3
RUNS = 5
MEMBER, SHADOW = "member", "shadow"
MOUNT_PROBE = "stat --file-system --printf= -- /etc/pve"


def unit_seconds(unit, key):
    text = pathlib.Path(servers.REPOSITORY, "etc", unit).read_text()
    return int(re.search(rf"^{key}=(\d+)s?$", text, re.MULTILINE)[1])


def prepare(node):
    """As under systemd on Proxmox VE."""
    proxmox.start_rrdcached(node)
    Journald(node)


def usage(process):
    """CPU milliseconds and voluntary context switches so far, each by thread name."""
    cpu, wake_ups = collections.Counter(), collections.Counter()
    for task in pathlib.Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            status = (task / "status").read_text()
            name = re.search(r"^Name:\t(.*)", status)[1]
            cpu[name] += int((task / "schedstat").read_text().split()[0]) / 1e6
            wake_ups[name] += int(re.search(r"^voluntary_ctxt_switches:\t(\d+)", status, re.M)[1])
    return cpu, wake_ups


def process_ms(process):
    """Includes the threads that have exited. The ID is that of clock_getcpuclockid(3)."""
    return 1000 * time.clock_gettime(~process.pid << 3 | 2)


def run_ticks(options, members, ticks):
    """The nodes take turns, because their timers are not synchronized in a real cluster."""
    begin = time.monotonic()
    for step in range(ticks * NODES):
        for asks in members:
            asks[step % NODES]("heartbeat")
        time.sleep(TICK_SECONDS / NODES / 2)
        for asks in members if step // NODES % 2 == 0 else ():
            asks[step % NODES](f"status {options.running_guests}")
        time.sleep(max(0, begin + (step + 1) * TICK_SECONDS / NODES - time.monotonic()))


def measure_threads(options, members, daemons):
    """Returns {daemon: {thread: (CPU ms per minute, wake-ups per second)}}."""
    ticks = TICKS_PER_ROUND * options.rounds
    seconds = ticks * TICK_SECONDS
    say(f"measuring for {seconds} s")
    before = {name: usage(daemon) for name, daemon in daemons.items()}
    run_ticks(options, members, ticks)
    parts = {}
    for name, daemon in daemons.items():
        cpu, wake_ups = (new - old for new, old in zip(usage(daemon), before[name]))
        parts[name] = {thread: (60 * spent / seconds, wake_ups[thread] / seconds)
                       for thread, spent in cpu.most_common()}
    return parts


def measure_program(ask, daemon, period, command):
    """Includes its children, and the CPU time of the daemon's responses."""
    ask(f"run {command}")
    before = process_ms(daemon)
    cpu, wake_ups = map(sum, zip(*(ask(f"run {command}") for _ in range(RUNS))))
    return 60 * (cpu + process_ms(daemon) - before) / RUNS / period, wake_ups / RUNS / period


def measure(options):
    cfsgated = f"{options.build}/gateway/cfsgated"
    commands = {MEMBER: [cfsgated, "--foreground"]}
    if options.peer:
        commands[rings.PMXCFS] = rings.pmxcfs(options)
    with contextlib.ExitStack() as stack:
        nodes = {name: stack.enter_context(
                     rings.running_ring(options, command, NODES, GUESTS, prepare,
                                        agents=False)).nodes
                 for name, command in commands.items()}
        members = {name: [stack.enter_context(rings.member(node)) for node in nodes[name]]
                   for name in nodes}
        daemons = {name: nodes[name][0].daemon for name in nodes}
        if options.peer:
            daemons[SHADOW] = NodeShadow(nodes[rings.PMXCFS][1], cfsgated).process
        run_ticks(options, members.values(), 1 if options.quick else SETTLING_TICKS)
        parts = measure_threads(options, members.values(), daemons)
        status = f"{options.build}/clients/cfsgate notify --mail-to off"
        period = unit_seconds("cfsgate-health.timer", "OnUnitInactiveSec")
        parts[MEMBER]["health timer"] = measure_program(
            members[MEMBER][0], daemons[MEMBER], period, status)
        parts[MEMBER]["watchdog probe"] = measure_program(
            members[MEMBER][0], daemons[MEMBER],
            unit_seconds("cfsgated.service.in", "WatchdogSec") / 2, MOUNT_PROBE)
        if options.peer:
            parts[SHADOW]["health timer"] = measure_program(
                members[rings.PMXCFS][1], daemons[SHADOW], period, f"{status} --state {STORE}")
    return parts


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    parser.add_argument("--running-guests", type=int, default=0,
                        help="on each node; each adds an update to a pvestatd round (default: 0)")
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    if not shutil.which("rrdcached"):
        sys.exit("cannot run the benchmark: install the package rrdcached")
    os.environ["CFSGATE_BUILD"] = options.build
    text = report.Report(options, "An idle member")
    text.raw["parts"] = parts = measure(options)
    head = ["CPU, ms per minute", "wake-ups per second"]
    text.add(report.table(["", *head], [
        [name, *(f"{sum(column):.1f}" for column in zip(*figures.values()))]
        for name, figures in parts.items()]))
    text.add(report.table(["", "thread or process", *head], [
        [name, part, *(f"{figure:.1f}" for figure in pair)]
        for name, figures in parts.items() for part, pair in figures.items()]))
    text.write("idle")


if __name__ == "__main__":
    main()
