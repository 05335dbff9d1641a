#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the rebuild of a 1 MB tree after eight saves in 8 KiB writes.

Requires root; everything runs in its own namespaces.
"""
import argparse
import os
import re
import statistics
import time

import report
import rings
import servers
from servers import cfs

SAVES = 8
FILE_BYTES, WRITE_BYTES = 1_000_000, 8192
MIB = 1 << 20


def measure(options, command):
    """Returns the peak memory and the disk space of tree.mdb in MiB, and the seconds."""
    content = os.urandom(FILE_BYTES)
    with servers.Box(options.directory, [*command, "--local"]) as box:
        node = box.node
        node.start_daemon()
        path, database = f"{node.tree}/user.cfg", os.path.join(node.disk(), "tree.mdb")
        for _ in range(SAVES):
            with open(f"{path}.tmp.1", "wb", buffering=0) as file:
                for offset in range(0, FILE_BYTES, WRITE_BYTES):
                    file.write(content[offset:offset + WRITE_BYTES])
            os.rename(f"{path}.tmp.1", path)
        node.kill_daemon()
        os.unlink(database)
        begin = time.monotonic()
        node.start_daemon()
        assert cfs.read(path) == content
        seconds = time.monotonic() - begin
        peak = re.search(rb"VmHWM:\s*(\d+) kB", cfs.read(f"/proc/{node.daemon.pid}/status"))
        return int(peak[1]) / 1024, os.stat(database).st_blocks * 512 / MIB, seconds


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    servers.add_old_option(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, "A rebuild after small writes")
    rows = []
    for name, command in rings.builds(options).items():
        if name == rings.PMXCFS:  # it has no journal to replay
            continue
        text.raw[name] = rounds = [measure(options, command) for _ in range(options.rounds)]
        rows.append([name, *(report.number(statistics.median(column)) for column in zip(*rounds))])
    text.add(report.table(["", "memory, MiB", "tree.mdb, MiB", "seconds"], rows))
    text.write("rebuild")


if __name__ == "__main__":
    main()
