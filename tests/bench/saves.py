#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure one save by rename after a pause: on three and five nodes, with one slow disk, and with
network delay.

The clusters of each setting run at once and get saves in turn. Requires root; everything runs in
its own namespaces.
"""
import argparse
import contextlib
import os
import statistics
import subprocess
import time

import report
import rings
import servers
from servers import say

GUESTS = 100
SAVES_PER_ROUND = 20
PAUSE_SECONDS = 0.1
DELAY_LINE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "delay_line.py")
# nodes, the flush delay of the last node in ms, the network delay in ms
SETTINGS = {"three": (3, 0, 0), "slow-disk": (3, 40, 0), "five": (5, 0, 0), "delay": (3, 0, 1)}


def with_slow_disk(options, command, node, milliseconds):
    shim = f"LD_PRELOAD={options.build}/tests/system/stall_shim.so FLUSH_DELAY_MS={milliseconds}"
    wrapper = ["sh", "-c", f'[ "$(hostname)" != n{node} ] || export {shim}; exec "$@"', "sh"]
    start = 1 if command[0] == servers.cluster_lab.FORKING else 0
    return [*command[:start], *wrapper, *command[start:]]


@contextlib.contextmanager
def delayed_network(ring, milliseconds):
    ports = [f"port{node.number}" for node in ring.nodes]
    with subprocess.Popen(["nsenter", "--net", "--target", str(ring.switch.pid), DELAY_LINE,
                           str(milliseconds), *ports], stdout=subprocess.PIPE) as line:
        try:
            assert line.stdout.readline() == b"ready\n"
            yield
        finally:
            line.terminate()
    assert line.returncode == 0, "the delayed network has lost frames, so the times are wrong"


def multicasts(node):
    return rings.totem_counter(node, "mcast_tx")


def measure(options, count, flush_ms, delay_ms):
    """Returns, for each mode, the times in ms and the writer's multicasts per save."""
    commands = rings.commands_for(options, count)
    if flush_ms:
        commands = {"default, no slow disk": commands["default"]} | {
            name: with_slow_disk(options, command, count, flush_ms)
            for name, command in commands.items() if name in ("default", rings.PMXCFS)}
    with contextlib.ExitStack() as stack:
        writers = {}
        for name, command in commands.items():
            ring = stack.enter_context(
                rings.running_ring(options, command, count, GUESTS, agents=False))
            if delay_ms:
                stack.enter_context(delayed_network(ring, delay_ms))
            writers[name] = ring[1], stack.enter_context(rings.member(ring[1]))
        times = {name: [] for name in writers}
        before = {name: multicasts(node) for name, (node, _) in writers.items()}
        for number in range(5 if options.quick else SAVES_PER_ROUND * options.rounds):
            for name, (_, ask) in list(writers.items())[::1 if number % 2 else -1]:
                time.sleep(PAUSE_SECONDS)
                times[name] += ask("save")
        return {name: (times[name], (multicasts(node) - before[name]) / len(times[name]))
                for name, (node, _) in writers.items()}


def table_of(figures):
    peer = figures.get(rings.PMXCFS)
    rows = [[name, report.number(statistics.median(times)),
             report.number(statistics.quantiles(times, n=100, method="inclusive")[98]),
             f"{statistics.median(times) / statistics.median(peer[0]):.2f}" if peer else "",
             f"{sent:.1f}"] for name, (times, sent) in figures.items()]
    return report.table(["", "median, ms", "p99, ms", "median : pmxcfs", "multicasts"], rows)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    parser.add_argument("--settings", nargs="+", choices=SETTINGS, default=list(SETTINGS))
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, "One save")
    for name in options.settings:
        say(f"measuring {name}")
        text.raw[name] = figures = measure(options, *SETTINGS[name])
        text.add("## {} nodes; flush delay {} ms; network delay {} ms\n\n".format(*SETTINGS[name])
                 + table_of(figures))
    text.write("saves")


if __name__ == "__main__":
    main()
