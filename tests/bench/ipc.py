#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure the IPC service against that of pmxcfs, through libqb, with 5000 guests.

Within a round, both servers run each workload in turn. Writes a report. Needs root; everything runs in namespaces of its own.

Build first: cmake --build BUILD --target cfsgated cfsgate ipc_load
"""
import argparse
import json
import os
import shutil
import subprocess
import tempfile

import report
import servers
from servers import DURABLE, ORIGINAL, say

GUESTS = 5000
RATE = "per_second"
# workload, clients
CASES = [("version", 1), ("version", 4), ("guests", 1), ("property", 1), ("connect", 1),
         ("connect", 4), ("connect", 32)]


def arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    parser.add_argument("--cases", help="only these workloads, such as version,connect")
    return parser.parse_args()


def configuration(vmid):
    """Of a virtual machine as it usually is."""
    return (f"boot: order=scsi0;net0\ncores: 4\ncpu: host\nmemory: 8192\nmeta: creation-qemu=9.0.2,"
            f"ctime=1700000000\nname: machine-{vmid}\nnet0: virtio=BC:24:11:00:00:00,bridge=vmbr0\n"
            f"numa: 0\nonboot: 1\nostype: l26\nscsi0: local-lvm:vm-{vmid}-disk-0,size=32G\n"
            f"scsihw: virtio-scsi-single\nsockets: 1\ntags: test\n").encode()


def write_guests(path, count):
    """A config.db with guests of the node n1."""
    rows = [(2, 0, 4, "nodes", None), (3, 2, 4, "n1", None), (4, 3, 4, "qemu-server", None)]
    rows += [(5 + number, 4, 8, f"{100 + number}.conf", configuration(100 + number))
             for number in range(count)]
    servers.cfs.make_database(path, rows)


def start(options, subjects):
    with tempfile.TemporaryDirectory(dir=options.directory) as directory:
        database = os.path.join(directory, "config.db")
        write_guests(database, GUESTS // 50 if options.quick else GUESTS)
        for subject in subjects:
            state = subject.node.disk()
            if subject.name == ORIGINAL:
                shutil.copy(database, os.path.join(state, "config.db"))
            else:
                subprocess.run([f"{options.build}/clients/cfsgate", "import", database, "--state",
                                state], check=True, stdout=subprocess.DEVNULL)
            subject.node.start_daemon()
            # The original does so some time after it has mounted.
            servers.wait_for(lambda node=subject.node: load(options, node, "version", 1, 0.001).returncode == 0,
                             20, f"{subject.name} answers", every=0.1)


def load(options, node, workload, clients, seconds):
    return node.exec(f"{options.build}/tests/bench/ipc_load", "--clients", clients, "--seconds", seconds,
                     workload, timeout=300)


def ask(options, subject, workload, clients):
    spent = subject.processor_seconds()
    done = load(options, subject.node, workload, clients, options.seconds)
    spent = subject.processor_seconds() - spent
    if done.returncode != 0:
        raise RuntimeError(f"{subject.name}, {workload}: {done.stdout[-1000:]}")
    result = json.loads(done.stdout)["results"][0]
    result["processor_us"] = 1e6 * spent / result["operations"]
    result["corosync_us"] = 0
    return result


def measure(options, subjects):
    wanted = options.cases.split(",") if options.cases else None
    results = {}
    for number in range(options.rounds):
        for case in CASES:
            if wanted and case[0] not in wanted:
                continue
            turn = number % len(subjects)
            found = results.setdefault(case, {})
            for subject in subjects[turn:] + subjects[:turn]:
                found.setdefault(subject.name, []).append(ask(options, subject, *case))
            say(f"round {number + 1}: {case[0]} {case[1]}: " + ", ".join(
                f"{name} {mine[-1][RATE]:.0f}" for name, mine in found.items()))
    return results


def main():
    options = arguments()
    servers.in_own_mounts()
    servers.check_options(options)
    text = report.Report(options, "The IPC service")
    with servers.boxes(options, DURABLE, ORIGINAL, start=False) as subjects:
        start(options, subjects)
        results = measure(options, subjects)
        names = [subject.name for subject in subjects]
    text.raw["ipc"] = report.with_text_keys(results)
    text.add("Requests per second (median / 99th percentile latency in µs), medians of the rounds.\n")
    text.add(report.rates(results, names))
    text.add("Daemon CPU time per request, in µs.\n")
    text.add(report.processor_times(results, names))
    if ORIGINAL in names:
        text.add(report.comparison(results, DURABLE, ORIGINAL))
    text.write("ipc")


if __name__ == "__main__":
    main()
