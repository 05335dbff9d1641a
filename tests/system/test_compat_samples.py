# SPDX-License-Identifier: Apache-2.0
"""The files that harness/released_samples.py wrote with each release keep their meaning."""
import base64
import json
import shutil

import pytest

import cfs
import cluster
from harness import forks, released_samples, releases
from harness.shadows import Shadow

pytestmark = [pytest.mark.ci, pytest.mark.lane("cluster")]


@pytest.fixture(name="unpack", params=releases.in_tiers(["e0897f6", *releases.SINCE_0_2]))
def make_unpack(request):
    def unpack(sample, directory):
        cfs.run("tar", "-xf", releases.samples(request.param), "-C", directory,
                "--strip-components=1", sample, check=True)
    return unpack


def test_condensed_history(make_daemon, unpack):
    daemon = make_daemon()
    unpack("condensed", daemon.state)
    daemon.start()
    assert "storage.cfg" not in daemon.client("log", "-n", "1000").stdout, "it is not condensed"
    edit = daemon.request("history", path="storage.cfg")["edits"][0]
    shown = daemon.request("show", path="storage.cfg", at=str(edit["version"]))
    assert base64.b64decode(shown["data"]) == b"second\n"
    daemon.client("undo", "--yes", "storage.cfg")
    assert daemon.get("storage.cfg") == b"first\n"
    daemon.stop()
    daemon.check()


def test_trial(make_daemon, unpack):
    daemon = make_daemon()
    unpack("trial", daemon.state)
    assert daemon.client("cat", "datacenter.cfg").stdout == "unconfirmed\n"
    daemon.start()
    cfs.wait_for(lambda: daemon.get("datacenter.cfg") == b"before\n", "the rollback", 60, 0.1)
    daemon.stop()


def test_notice(make_daemon, unpack):
    daemon = make_daemon(arguments=released_samples.KEEP_CONFIG_DB)
    unpack("notice", daemon.state)
    notice, = daemon.start().status()["notices"]
    assert notice["kind"] == "started-empty" and notice["location"]
    daemon.client("acknowledge", notice["id"])
    assert not daemon.status()["notices"]
    daemon.stop()


def test_shadow_store(unpack, tmp_path):
    unpack("shadow", tmp_path)
    shadow = Shadow(str(tmp_path / "store"))
    try:
        shutil.copy(tmp_path / "config.db", shadow.source)
        counts = shadow.start().counts()
        assert (counts["changes"], counts["differences"], counts["gaps"]) == (2, 0, 0)
        assert shadow.state_at("first") == {("storage.cfg", b"first\n")}
        assert shadow.current_state() == {("storage.cfg", b"third\n")}
        shadow.stop()
    finally:
        shadow.remove()


@pytest.mark.needs(cluster.why_not)
def test_lineage_and_fork(unpack):
    with cluster.Cluster(3, agents=False) as ring:
        unpack("fork", ring[3].disk())
        ring.start_daemons()
        forks.await_group(*ring.nodes)
        assert "has no rank" not in ring[3].log("daemon")
        assert [fork["paths"] for fork in forks.cluster_status(ring[3])["forks"]] == [1]
        assert forks.content(ring[1], "local.cfg") is None
        forks.cfsgate(ring[3], "merge")
        assert [forks.content(ring[1], name) for name in ("local.cfg", "cluster.cfg")] == [
            "local", "cluster"]


def test_operation_log(daemon, unpack):
    unpack("operation", daemon.state)
    log = json.loads(cfs.read(f"{daemon.state}/cluster-operation.json"))
    assert log["keys"], "the sample has no key to restore"
    report = " ".join(daemon.client("doctor", check=False).stdout.split())
    assert "has not finished step 2" in report and log["action"] in report
