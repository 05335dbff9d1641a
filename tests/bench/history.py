#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures how much history a large cluster keeps, and how fast its commands are on it."""
import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "system"))
import cfs  # noqa: E402

MIB = 1 << 20
GUEST = "nodes/n1/qemu-server/100.conf"


def history_bytes(state):
    return sum(file.stat().st_size for file in pathlib.Path(state).iterdir()
               if file.name.startswith(("journal.", "saves.")))


def simulate(build, state, days, history_days, thinning):
    made = json.loads(cfs.run(f"{build}/tests/bench/history_year", state, str(days),
                              str(history_days), str(thinning), timeout=3000, check=True).stdout)
    print(f"{days} days, history-days = {history_days}, 1 in {thinning} heartbeats: "
          f"{made['journal_bytes_written'] / MIB:,.0f} MiB of journal written; "
          f"all {made['saves']:,} saves within the limit verified; "
          f"{made['condensed_bytes'] / MIB:.1f} MiB condensed, "
          f"{history_bytes(state) / MIB:.0f} MiB with the journal")


def memory_mib(pid, field):
    status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(status.split(f"{field}:")[1].split()[0]) / 1024


def measure(daemon, rounds, idle_mib, *words):
    """Prints the median time, and the daemon's peak memory above its size before any query."""
    pathlib.Path(f"/proc/{daemon.pid}/clear_refs").write_text("5", encoding="ascii")
    seconds = []
    for _ in range(rounds):
        start = time.monotonic()
        daemon.client(*words)
        seconds.append(time.monotonic() - start)
    added = memory_mib(daemon.pid, "VmHWM") - idle_mib
    print(f"  cfsgate {' '.join(words)}: median {statistics.median(seconds):.3f} s, "
          f"worst {max(seconds):.3f} s; {added:.0f} MiB above the daemon's {idle_mib:.0f} MiB")


def measure_git_export(daemon, idle_mib):
    """The whole history, then one more edit. The client's peak is its own or that of one git."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        for _ in range(2):
            pathlib.Path(f"/proc/{daemon.pid}/clear_refs").write_text("5", encoding="ascii")
            daemon.put("datacenter.cfg", b"description: %d\n" % time.monotonic_ns())
            start = time.monotonic()
            with subprocess.Popen([cfs.program("cfsgate"), "git-export", "--json", "--control",
                                   daemon.control, directory], stdout=subprocess.PIPE) as export:
                result = json.load(export.stdout)
                usage = os.wait4(export.pid, 0)[2]
            assert result["ok"] and not result["gaps"], result
            print(f"  cfsgate git-export, {result['commits']:,} commits: "
                  f"{time.monotonic() - start:.1f} s; "
                  f"{usage.ru_maxrss / 1024:.0f} MiB in the client, "
                  f"{memory_mib(daemon.pid, 'VmHWM') - idle_mib:.0f} MiB more in the daemon")


def fill_journal(daemon):
    """The worst case: the journal is almost due for the next snapshot."""
    daemon.client("snapshot")
    for beat in range(1200):
        daemon.request("put", path="ha/manager_status", data=b"%050d" % beat * 1000)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--report", help="unused")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--quick", action="store_true")
    options = parser.parse_args()
    os.environ["CFSGATE_BUILD"] = os.path.abspath(options.build)
    month, year = (3, 4) if options.quick else (35, 365)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
        simulate(options.build, state, month, 30, 40)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
        simulate(options.build, state, 1, 365, 200)
        with cfs.Daemon(state=state, arguments=["--history-days", "365"]) as daemon:
            fill_journal(daemon)
            measure_git_export(daemon, memory_mib(daemon.pid, "VmRSS"))
    with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
        simulate(options.build, state, year, 365, 200)
        with cfs.Daemon(state=state, arguments=["--history-days", "365"]) as daemon:
            fill_journal(daemon)
            idle_mib = memory_mib(daemon.pid, "VmRSS")
            for words in (("history", GUEST), ("history", "user.cfg"), ("history", "ha"),
                          ("history", "nodes/n1/qemu-server", "--until", "300d"),
                          ("undo", "--force", GUEST)):
                measure(daemon, options.rounds, idle_mib, *words)
            measure_git_export(daemon, idle_mib)


if __name__ == "__main__":
    main()
