# SPDX-License-Identifier: Apache-2.0
"""Real clusters keep the six guarantees through seeded faults."""
import os

import pytest

import cfs
import cluster
from harness import power_cuts, prerequisites, released_build
from random_faults import client, faults
from random_faults.excuses import Excuse
from random_faults.series import Plan, Series

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster")]


def test_a_power_cut_loses_only_what_was_not_flushed():
    ring = power_cuts.Cluster(1)
    try:
        ring.power_on()
        node = ring[1]
        cfs.write(node.state / "file", b"flushed", os.O_WRONLY | os.O_CREAT | os.O_SYNC)
        cfs.write(node.state / "file", b" and more", os.O_WRONLY | os.O_APPEND)
        power_cuts.cut_power(node)
        node.boot()
        assert cfs.read(node.state / "file") == b"flushed"
    finally:
        ring.down()


@pytest.mark.parametrize("append, expected", [(False, b"new"), (True, b"old content, new")])
def test_an_nfs_write_to_a_file_that_appears_after_the_lookup(monkeypatch, append, expected):
    """A state sync can bring the file while the CREATE waits."""
    class Overtaken(client.Nfs):
        def _ask(self, name, *arguments):
            if name == "create":
                cfs.write(daemon.path("file"), b"old content, ")
            return super()._ask(name, *arguments)

    with cfs.Daemon(nfs=True) as daemon:
        address = daemon.status()["nfs"]["addresses"][0]
        monkeypatch.setattr(client, "NFS_PORT", int(address.rpartition(":")[2]))
        Overtaken().write("file", "new", append)
        assert cfs.read(daemon.path("file")) == expected


@pytest.mark.seconds(600)
def test_a_short_series():
    counts = Series(Plan(seed=1, faults=3, only=["kill", "partition", "blackout"])).run()
    assert counts["undos"] and counts["hold"] and counts["share"]
    assert counts["write (stale)"] and counts["settled view (open files)"]


@pytest.mark.seconds(600)
def test_restarts_of_all_daemons_and_all_corosyncs():
    kinds = ["hand_over_all", "restart_all", "restart_all_corosyncs"]
    assert Series(Plan(seed=1, faults=3, only=kinds)).run()["increment"]


@pytest.mark.long
@pytest.mark.seconds(1800)
@pytest.mark.parametrize("nodes", [2, 3, 5])
def test_many_restarts_of_all(nodes):
    counts = Series(Plan(seed=nodes, faults=12, nodes=nodes, only=faults.RESTARTS_OF_ALL)).run()
    assert counts["increment"]


@pytest.mark.long
@pytest.mark.seconds(1800)
@pytest.mark.parametrize("nodes, aged", [(2, False), (3, False), (3, True), (5, False)])
def test_every_kind_of_fault(nodes, aged):
    counts = Series(Plan(10 * nodes + aged, len(faults.kinds_for(nodes)), nodes, aged=aged)).run()
    assert counts["undos"] and (counts[Excuse.FORCED_QUORUM] or nodes == 2)


@pytest.mark.long
@pytest.mark.seconds(1800)
def test_many_partitions_and_blackouts():
    """These must hit a save in flight."""
    assert Series(Plan(seed=2, faults=40, only=["partition", "blackout"])).run()["faults"] == 40


@pytest.mark.long
@pytest.mark.seconds(1800)
def test_open_files_through_handovers_and_split_brains():
    """A stale read shows that the winner has reused the number of an open file."""
    counts = Series(Plan(seed=5, faults=6, only=["handover", "force_minority"])).run()
    assert counts["read (stale)"]


@pytest.mark.long
@pytest.mark.needs(released_build.why_not)
@pytest.mark.seconds(released_build.BUILD_SECONDS + 900)
def test_a_rolling_upgrade():
    """Up to 0.3.0, a node that catches up can lose a write. These faults do not provoke that."""
    kinds = ["kill", "handover", "freeze", "kill_corosync"]
    plan = Plan(seed=3, faults=8, only=kinds, upgrade_from=released_build.daemon())
    assert Series(plan).run()["faults"] == 8 + 3


@pytest.mark.pmxcfs
@pytest.mark.needs(prerequisites.pmxcfs)
@pytest.mark.seconds(600)
def test_the_checks_notice_what_pmxcfs_does_not_promise():
    series = Series(Plan(seed=4, faults=2, only=["kill", "force_minority"], keep_going=True,
                         daemon=os.environ["CFSGATE_PEER"]))
    with pytest.raises(AssertionError, match="broken promises"):
        series.run()
    assert series.counts["acknowledged, but lost"]
    assert series.counts["an open file lost its content or its lock"]
