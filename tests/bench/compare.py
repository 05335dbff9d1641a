#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compare two builds with `config-db = keep`: save latency, clean start and bytes written per day.

Both builds run in turn within each round. The write volume is also measured for pmxcfs if
CFSGATE_PEER is set. Requires root; everything runs in its own namespaces.
"""
import argparse
import contextlib
import json
import math
import os
import shutil
import statistics
import tempfile
import time

import report
import servers
from servers import ORIGINAL, cfs, say

OLD, NEW = "old", "new"
PARTS = ("save", "start", "bytes")
MIB = 1 << 20
FILES, FILE_BYTES, DIRECTORIES = 5000, 2048, 20
STARTS_PER_ROUND = 5

# The HA resource manager writes its status every 5 s and the cluster manager every 10 s. Each
# also renews its lock.
TICK_SECONDS, TICKS_PER_MINUTE = 5, 12
MINUTES_PER_DAY = 24 * 60
# StoreOptions::snapshot_after_bytes
SNAPSHOT_AFTER_BYTES = 64 * MIB

EXTRAPOLATION = """\
Each server has its own ext4 loop device. One minute runs in real time: {ticks} HA status writes of
the resource manager, half as many of the cluster manager, their lock renewals, and one save. It
includes flushes, checkpoints, `config.db` updates and a final `sync`. A day is {minutes} such
minutes, plus the work that is too rare to appear in one:

- *Segments*: each byte of the journal is first written as a zero, when its segment is allocated.
- *Snapshots*: one measured snapshot per 64 MiB of journal, rounded up. This build writes one as
  soon as the journal is as large as a snapshot, because these records are small.
- *Full copies*: 24 times the size of `config.db`, if the save did not reach that file.

The WAL checkpoints of pmxcfs are left out, so its figure is a lower bound.
"""


def arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    parser.add_argument("--old", default=os.environ.get("CFSGATE_OLD"),
                        help="the cfsgated binary to compare with (default: $CFSGATE_OLD)")
    parser.add_argument("--parts", default=",".join(PARTS), help=f"any of {', '.join(PARTS)}")
    options = parser.parse_args()
    if not options.old or not os.access(options.old, os.X_OK):
        parser.error("--old or CFSGATE_OLD must name a cfsgated binary")
    if unknown := set(options.parts.split(",")) - set(PARTS):
        parser.error(f"unknown part: {', '.join(unknown)}")
    return options


def command_of(options, name):
    if name == ORIGINAL:
        return servers.command_of(name, options)
    program = os.path.abspath(options.old) if name == OLD else f"{options.build}/gateway/cfsgated"
    return [program, "--foreground", "--local", "--config-db", "keep"]


def start_server(stack, options, name, directory):
    """A running server that has imported the common config.db and has been restarted once."""
    node = stack.enter_context(servers.Box(directory, command_of(options, name))).node
    shutil.copy(options.database, os.path.join(node.disk(), "config.db"))
    node.start_daemon()
    servers.stop(node)
    node.start_daemon()
    stack.callback(lambda: node.daemon and servers.stop(node))
    return servers.Subject(name, node.tree, [node])


def start_builds(stack, options):
    return [start_server(stack, options, name, options.directory) for name in (OLD, NEW)]


def comparison_row(what, old, new):
    """`old` and `new` hold one time per round."""
    ratios = [ours / theirs for ours, theirs in zip(new, old)]
    return [what, report.number(statistics.median(old)), report.number(statistics.median(new)),
            report.ratio_text(ratios)]


def comparison_table(rows):
    return report.table(["", OLD, NEW, "new : old"], rows)


def measure_saves(options, text):
    case = ("rename", 1)
    with contextlib.ExitStack() as stack:
        results = servers.measure(options, start_builds(stack, options), [case])[case]
    text.raw["save"] = results
    text.add("## Save latency\n\nOne client writes a temporary file and renames it.\n")
    text.add(comparison_table([
        comparison_row(what, *([result[key] for result in results[name]] for name in (OLD, NEW)))
        for what, key in (("median, µs", "p50_us"), ("99th percentile, µs", "p99_us"))]))


def clean_start_ms(subject):
    def answers():
        with contextlib.suppress(OSError):
            return os.stat(f"{subject.directory}/d7/f7").st_size == FILE_BYTES
        return False

    servers.stop(subject.node)
    os.sync()
    begin = time.monotonic()
    subject.node.start_daemon(wait=False)
    servers.wait_for(answers, 60, "the mount responds", every=0.0005)
    return 1000 * (time.monotonic() - begin)


def measure_starts(options, text):
    results = {OLD: [], NEW: []}
    with contextlib.ExitStack() as stack:
        subjects = start_builds(stack, options)
        for _ in range(options.rounds * STARTS_PER_ROUND):
            subjects.reverse()
            for subject in subjects:
                results[subject.name].append(clean_start_ms(subject))
    text.raw["start"] = results
    text.add("## Clean start\n\nFrom process start to the first response of the mount.\n")
    text.add(comparison_table([comparison_row("ms", results[OLD], results[NEW])]))


def prepare_ha(tree):
    for path in ("ha", "nodes/n1/qemu-server", "priv/lock/ha_agent_n1_lock",
                 "priv/lock/ha_manager_lock"):
        os.makedirs(f"{tree}/{path}", exist_ok=True)


def run_tick(tree, tick):
    status = {"timestamp": int(time.time()), "state": "active", "mode": "active", "results": {}}
    os.utime(f"{tree}/priv/lock/ha_agent_n1_lock", (0, time.time()))
    cfs.replace(f"{tree}/nodes/n1/lrm_status", json.dumps(status).encode())
    if tick % 2 == 0:
        status["service_status"] = {f"vm:{vmid}": {"node": "n1", "state": "started"}
                                    for vmid in range(100, 120)}
        os.utime(f"{tree}/priv/lock/ha_manager_lock", (0, time.time()))
        cfs.replace(f"{tree}/ha/manager_status", json.dumps(status).encode())
    if tick == 0:
        cfs.replace(f"{tree}/nodes/n1/qemu-server/100.conf", servers.content_of(1, 700))


class WriteMeter:
    """Measures one server from its construction on."""

    def __init__(self, options, subject, disk):
        self.subject, self.disk = subject, disk
        self.client = f"{options.build}/clients/cfsgate"
        self.database = os.path.join(subject.node.disk(), "config.db")
        self.copied = os.stat(self.database).st_mtime_ns
        self.journal = self.journal_bytes()
        self.written = disk.written()

    def journal_bytes(self):
        if self.subject.name == ORIGINAL:
            return 0
        status = self.subject.node.exec(self.client, "status", "--json").stdout
        return json.loads(status)["store"]["journal"]["bytes"]

    def bytes_per_day(self):
        minute = self.disk.written() - self.written
        day = {"minutes": minute * MINUTES_PER_DAY, "segments": 0, "snapshots": 0, "copies": 0}
        if self.subject.name == ORIGINAL:
            return day
        day["segments"] = (self.journal_bytes() - self.journal) * MINUTES_PER_DAY
        if os.stat(self.database).st_mtime_ns == self.copied:
            day["copies"] = 24 * os.stat(self.database).st_size
        before = self.disk.written()
        self.subject.node.exec(self.client, "snapshot", check=True)
        snapshot = self.disk.written() - before
        interval = SNAPSHOT_AFTER_BYTES
        if self.subject.name == NEW and snapshot > 0:
            interval = min(interval, snapshot)
        day["snapshots"] = math.ceil(day["segments"] / interval) * snapshot
        return day


def measure_bytes(options, text):
    tick_seconds = 0.25 if options.quick else TICK_SECONDS
    with contextlib.ExitStack() as stack:
        pairs = []
        for name in servers.names(options, OLD, NEW, ORIGINAL):
            disk = stack.enter_context(servers.loop_disk(options))
            pairs.append((start_server(stack, options, name, disk.path), disk))
            prepare_ha(pairs[-1][0].directory)
        # The new directories reach config.db, and the spare segment is allocated.
        time.sleep(TICK_SECONDS)
        meters = [WriteMeter(options, subject, disk) for subject, disk in pairs]
        say("measuring the write volume")
        begin = time.monotonic()
        for tick in range(TICKS_PER_MINUTE):
            for subject, _ in pairs:
                run_tick(subject.directory, tick)
            time.sleep(max(0, begin + (tick + 1) * tick_seconds - time.monotonic()))
        results = {meter.subject.name: meter.bytes_per_day() for meter in meters}
    show_bytes(text, results)


def show_bytes(text, results):
    text.raw["bytes"] = results
    text.add("## Bytes written per day\n\n"
             + EXTRAPOLATION.format(ticks=TICKS_PER_MINUTE, minutes=MINUTES_PER_DAY))
    totals = {name: sum(day.values()) for name, day in results.items()}
    text.add(report.table(
        ["MiB", "measured minutes", "segments", "snapshots", "full copies", "total"],
        [[report.NAMES.get(name, name),
          *(report.number(value / MIB) for value in (*day.values(), totals[name]))]
         for name, day in results.items()]))
    if ORIGINAL in totals:
        text.add(f"New : pmxcfs = {totals[NEW] / totals[ORIGINAL]:.2f}\n")


def main():
    options = arguments()
    servers.in_own_mounts()
    servers.check_options(options)
    files = FILES // 25 if options.quick else FILES
    text = report.Report(options, f"Two builds, {files} files of 2 KiB")
    parts = dict(zip(PARTS, (measure_saves, measure_starts, measure_bytes)))
    with tempfile.TemporaryDirectory(dir=options.directory) as directory:
        options.database = os.path.join(directory, "config.db")
        servers.write_database(options.database, files, FILE_BYTES, DIRECTORIES)
        for part in options.parts.split(","):
            parts[part](options, text)
    text.write("compare")


if __name__ == "__main__":
    main()
