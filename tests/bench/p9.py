#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Operations per second of cfsgated by 9P beside diod, on one disk.

  tests/bench/p9.py --build build/release [--directory DIR] [--rounds 7] [--seconds 0.5]

All servers run during the whole measurement. In each round every one is asked for one case right after the other, by its
UNIX socket and with the same client. A ratio is that of one round; shown is the median, with the lowest and the
highest. Nothing is pinned to a processor: how often threads wake each other is a good part of the difference.

diod (package diod) exports a directory of the same disk. What it has created is on the disk only after an fsync: so
`create+` has one, and `create` is compared with cfsgated --durability relaxed. Needs root: everything runs in
namespaces of its own. Build first: cmake --build BUILD --target cfsgated p9_load
"""
import argparse
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import nfs

OPERATIONS = ["getattr", "read", "create", "create+", "list"]
DURABLE, RELAXED, DIOD = "durable", "relaxed", "diod"


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--build", default="build/release", help="the build to measure")
    parser.add_argument("--directory", default="/var/tmp", help="directory for the stores, on a real disk")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=0.5, help="of each measurement")
    parser.add_argument("--depths", default="1,16", help="operations in flight")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    return parser.parse_args()


def wait_for_path(path, process, seconds=20):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if process.poll() is not None:
            raise RuntimeError(f"the server exited with code {process.returncode}")
        if os.path.exists(path):
            return
        time.sleep(0.05)
    raise RuntimeError(f"no {path}")


@contextlib.contextmanager
def serving(name, options):
    """Its socket, and what it calls its tree."""
    base = tempfile.mkdtemp(prefix="p9-bench.", dir=options.directory)
    tree = f"{base}/tree"
    os.mkdir(tree)
    if name == DIOD:
        nfs.fill(tree)
        command = ["diod", "--foreground", "--no-auth", "--no-userdb", "--config-file", "/dev/null",
                   "--listen", f"{base}/9p", "--export", tree, "--logdest", "stderr"]
        ready = f"{base}/9p"
    else:
        command = [f"{options.build}/gateway/cfsgated", "--foreground", "--local", "--mount", tree,
                   "--state", f"{base}/state", "--run", f"{base}/run", "--pid-file", f"{base}/pid",
                   "--control", f"{base}/control", "--node-name", "bench", "--nfs", "off",
                   "--durability", name]
        ready = f"{base}/pid"
    try:
        with nfs.running(command, f"{base}/log") as process:
            wait_for_path(ready, process)
            if name != DIOD:
                nfs.fill(tree)
            yield f"{base}/9p", tree if name == DIOD else ""
    finally:
        shutil.rmtree(base, ignore_errors=True)


def rate(options, server, operation, depth):
    socket, tree = server
    command = [f"{options.build}/tests/bench/p9_load", socket, tree, "bench", str(options.seconds), depth, operation]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    if done.returncode != 0:
        raise RuntimeError(done.stderr.strip())
    return json.loads(done.stdout)[operation][depth]


def show(operation, depth, rounds):
    """One line. `rounds`: the rates of each by server."""
    ours = RELAXED if operation == "create" else DURABLE
    middle = {name: statistics.median(found[name] for found in rounds) for name in rounds[0]}
    line = f"{operation:<10}{depth:>6}{ours:>9}{middle[ours]:>10.0f}"
    if DIOD in middle:
        ratios = [found[ours] / found[DIOD] for found in rounds]
        line += (f"{middle[DIOD]:>10.0f}{statistics.median(ratios):>8.2f}"
                 f"  ({min(ratios):.2f} to {max(ratios):.2f})")
    print(line, flush=True)


def main():
    options = arguments()
    if os.geteuid() != 0:
        sys.exit("p9.py needs root for its namespaces")
    options.build = os.path.abspath(options.build)
    if not options.inside:
        nfs.enter_namespaces()
    nfs.set_up_namespaces()
    names = [DURABLE, RELAXED] + [DIOD] * bool(shutil.which("diod"))
    if DIOD not in names:
        print("diod is not installed: not compared", file=sys.stderr)
    with contextlib.ExitStack() as stack:
        servers = {name: stack.enter_context(serving(name, options)) for name in names}
        print(f"{'operation':<10}{'depth':>6}{'cfsgate':>9}{'/s':>10}{'diod/s':>10}{'ratio':>8}")
        for operation in OPERATIONS:
            for depth in options.depths.split(","):
                show(operation, depth, [{name: rate(options, server, operation, depth)
                                         for name, server in servers.items()}
                                        for _ in range(options.rounds)])


if __name__ == "__main__":
    main()
