#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the overhead of monitoring: the change rate with and without a watcher, the watcher's lag,
and the daemon's CPU time for a metrics scrape.

Build first: cmake --build BUILD --target cfsgated cfsgate fs_load
"""
import argparse
import http.client
import json
import os
import re
import statistics
import subprocess
import sys
import threading
import time

REPOSITORY = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(REPOSITORY, "tests", "system"))

import cfs  # noqa: E402  pylint: disable=wrong-import-position

SCRAPES = 500
EVERY = 5  # seconds between scrapes, as a server would do it


class Watcher:
    """Counts what `cfsgate watch` tells."""

    def __init__(self, daemon):
        cursor = daemon.request("watch")["cursor"]
        self.popen = subprocess.Popen([cfs.program("cfsgate"), "watch", "--json", "--control", daemon.control,
                                       "--since", cursor], stdout=subprocess.PIPE)
        self.told = 0
        self.last = 0
        self.thread = threading.Thread(target=self._read)
        self.thread.start()

    def _read(self):
        for line in self.popen.stdout:
            self.told += 1
            self.last = int(re.search(rb'"sequence": ?(\d+)', line)[1])

    def stop(self):
        self.popen.terminate()
        self.popen.wait()
        self.thread.join()


def load(daemon, seconds):
    done = subprocess.run([os.path.join(cfs.build_directory(), "tests/bench/fs_load"), "--threads", "8", "--seconds",
                           str(seconds), daemon.mount, "create"], check=True, capture_output=True, text=True)
    return json.loads(done.stdout)["results"][0]["per_second"]


def processor_time(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(") ", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(options):
    alone, watched, lags = [], [], []
    with cfs.Daemon(arguments=["--durability", "relaxed", "--metrics-listen", "127.0.0.1:0"]) as daemon:
        load(daemon, options.seconds)
        for _ in range(options.rounds):
            alone.append(load(daemon, options.seconds))
            watcher = Watcher(daemon)
            watched.append(load(daemon, options.seconds))
            end = time.monotonic()
            last = daemon.status()["store"]["journal"]["appended"]
            while watcher.last < last:
                time.sleep(0.001)
            lags.append(time.monotonic() - end)
            told = watcher.told
            watcher.stop()
            print(f"{alone[-1]:.0f} files a second alone, {watched[-1]:.0f} watched; {told} changes told, the last "
                  f"{lags[-1] * 1000:.0f} ms after the end")
        place = re.search(r"serving Prometheus metrics at (\S+)", daemon.log()).group(1)
        before = processor_time(daemon.pid)
        for _ in range(SCRAPES):
            connection = http.client.HTTPConnection(place, timeout=10)
            connection.request("GET", "/metrics")
            connection.getresponse().read()
            connection.close()
        each = (processor_time(daemon.pid) - before) / SCRAPES
    ratio = statistics.median(one / other for one, other in zip(watched, alone))
    print(f"watched : alone {ratio:.2f}; the last change is told after {statistics.median(lags) * 1000:.0f} ms")
    print(f"a scrape takes {each * 1000:.2f} ms of the daemon's CPU time: {100 * each / EVERY:.3f} % at one "
          f"each {EVERY} s")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build/release", help="the build to measure")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2.0, help="of each measurement")
    parser.add_argument("--quick", action="store_true", help="smoke test; the results are not meaningful")
    parser.add_argument("--report", help="not used: there are no plots")
    options = parser.parse_args()
    if options.quick:
        options.rounds, options.seconds = 1, 0.3
    os.environ["CFSGATE_BUILD"] = os.path.abspath(options.build)
    measure(options)


if __name__ == "__main__":
    main()
