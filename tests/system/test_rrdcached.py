# SPDX-License-Identifier: Apache-2.0
"""The daemon never writes an RRD file behind the back of an rrdcached that has samples of it."""
import json
import os
import shutil
import signal
import sys
import time

import pytest

import cfs
import cluster


def why_not():
    return cluster.why_not() or (None if shutil.which("rrdcached") else "rrdcached is missing")


pytestmark = [pytest.mark.needs(why_not), pytest.mark.lane("cluster")]

FILE = "/run/rrd/pve-storage-9.0/n1/local"
SOCKET = "unix:/var/run/rrdcached.sock"
REPORT = """
import sys
import ipc_client
with ipc_client.Client() as client:
    for moment in sys.argv[1:]:
        client.set("rrd/pve-storage-9.0/n1/local", moment + ":1000:500")
"""


def test_no_sample_is_lost_while_rrdcached_stalls():
    with cluster.Cluster(1, agents=False) as hosts:
        node = hosts[1]
        node.exec("mkdir", "/run/rrd", check=True)
        cached = node.spawn("rrdcached", "-g", "-l", SOCKET, "-b", "/run/rrd", "-w", "3600",
                            "-p", "/run/rrdcached.pid")
        cfs.wait_for(lambda: os.path.exists(node.root + "/run/rrdcached.sock"), "rrdcached listens")
        node.start_daemon("--ipc=pve2", "--rrd-dir=/run/rrd")
        first = int(time.time()) // 60 * 60 + 60

        def report(*minutes):
            cfs.wait_for(lambda: node.exec(
                "env", f"PYTHONPATH={cfs.HERE}", sys.executable, "-B", "-c", REPORT,
                *[first + 60 * minute for minute in minutes]).returncode == 0,
                "the report", 30, every=0.1)

        def await_written(count):
            def written():
                status = node.exec(cfs.program("cfsgate"), "status", "--json", check=True).stdout
                return json.loads(status)["metrics"]["written"]
            cfs.wait_for(lambda: written() == count, "the samples are written", 30, every=0.1)

        report(*range(10))
        await_written(10)
        assert b"librrd" not in cfs.read(f"/proc/{node.daemon.pid}/maps"), "rrdcached creates files"
        cached.send(signal.SIGSTOP)
        try:
            report(10, 11)
            cfs.wait_for(lambda: "rrdcached does not respond" in node.log("daemon"), "the warning",
                         30, every=0.1)
        finally:
            cached.send(signal.SIGCONT)
        await_written(12)
        # rrdcached rejects the repeated time, so the daemon tries the file itself.
        report(11, 12)
        await_written(13)
        rows = node.exec("rrdtool", "fetch", "--daemon", SOCKET, FILE, "AVERAGE", "-r", "60",
                         "-s", first, "-e", first + 12 * 60 - 1, check=True).stdout
        assert rows.count("5.0000000000e+02") == 12
