# SPDX-License-Identifier: Apache-2.0
"""A long journal costs routine work neither reads nor memory."""
import contextlib
import datetime
import itertools
import json
import re
import sqlite3

import pytest

import cfs
import cluster
from harness import aged_stores, clusters

pytestmark = pytest.mark.ci


def counter(process, file, key):
    return int(re.search(rf"{key}:\s*(\d+)", cfs.read(f"/proc/{process.pid}/{file}").decode())[1])


def test_a_save_on_a_member_reads_only_the_end_of_the_journal():
    command = [cfs.program("cfsgated"), "-f", "--nfs", "off", "--config-db", "keep"]
    with cluster.Cluster(1, daemon_command=command, agents=False) as ring:
        aged_stores.install(ring)
        clusters.start_cluster(ring)
        node = ring[1]

        def is_in_config_db(content):
            name = f"file:{node.disk()}/config.db?mode=ro"
            with contextlib.suppress(sqlite3.OperationalError), \
                    contextlib.closing(sqlite3.connect(name, uri=True)) as database:
                return database.execute("select 1 from tree where data = ?", [content]).fetchone()

        def cost_of_save(content):
            before = counter(node.daemon, "io", "rchar")
            cfs.replace(f"{node.tree}/nodes/n1/qemu-server/100.conf", content)
            cfs.wait_for(lambda: is_in_config_db(content), "config.db has the save", 30, every=0.2)
            return counter(node.daemon, "io", "rchar") - before

        # The counter also has the reads of the start's background work, until that ends.
        costs = (cost_of_save(b"memory: %d\n" % number) for number in itertools.count(1))
        cfs.wait_for(lambda: max(next(costs), next(costs)) < cfs.MIB,
                     "two saves in a row read less than 1 MiB each", 60)


@pytest.mark.parametrize("nfs", [False, True])  # the export locks the daemon's memory
def test_the_memory_of_queries_goes_back_to_the_system(make_daemon, nfs):
    daemon = make_daemon(nfs=nfs).start()
    for number in range(300):
        cfs.write(daemon.path(f"file{number}"), b"%099999d\n" % number)
    daemon.client("snapshot")
    daemon.restart()
    before = counter(daemon, "status", "RssAnon")
    was_locked = counter(daemon, "status", "VmLck") > 0
    for _ in range(4):
        daemon.client("history", "-n", "1")
        daemon.client("show", "file0@500")
    cfs.wait_for(lambda: counter(daemon, "status", "RssAnon") < before + 16 * 1024,
                 "the daemon has shrunk")
    cfs.wait_for(lambda: (counter(daemon, "status", "VmLck") > 0) == was_locked,
                 "the memory is locked as before")


def test_log_says_when_history_has_older_edits(make_daemon):
    daemon = make_daemon(arguments=["--history-mib", "1"]).start()
    daemon.client("mkdir", "ha")
    daemon.put("user.cfg", b"old")
    assert daemon.client("log", "user.cfg").stderr == ""
    for _ in range(3):
        for _ in range(17):  # more than a journal segment
            cfs.write(daemon.path("ha/manager_status"), bytes(cfs.MIB))
        daemon.client("snapshot")
    notice = "to list older edits, run: cfsgate history 'user.cfg'"
    listed = daemon.client("log", "--json", "user.cfg")
    assert json.loads(listed.stdout)["records"] == [] and notice in listed.stderr

    daemon.put("user.cfg", b"new")
    daemon.put("storage.cfg", b"new")
    assert notice in daemon.client("log", "user.cfg").stderr
    assert notice in daemon.client("log", "--reverse", "-n", "1", "user.cfg").stderr
    assert daemon.client("log", "-n", "1", "user.cfg").stderr == ""
    assert daemon.client("log", "storage.cfg").stderr == ""


def test_the_state_of_a_month_ago_is_found(make_daemon):
    daemon = make_daemon()
    aged_stores.copy_to(daemon.state)
    daemon.start()
    guest = "nodes/n1/qemu-server/100.conf"  # saved every third day
    # 28 days old. The edit before it is older than history-days, and may have expired.
    edit = daemon.request("history", path=guest)["edits"][9]
    for time, memory in (edit["time"], 633), (edit["time"] - 1, 603):
        at = datetime.datetime.fromtimestamp(time).astimezone().isoformat()
        assert f"memory: {memory}\n" in daemon.client("show", f"{guest}@{at}").stdout
