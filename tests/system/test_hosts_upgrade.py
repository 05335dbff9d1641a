# SPDX-License-Identifier: Apache-2.0
"""The package refuses an upgrade from 129cd1c5 while a node stays out of the cluster."""
import json
import shutil

import pytest

from harness import outcomes, released_build, scenarios
from harness.host import SHARE
from harness.lab import PREREQUISITES, on_each
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"),
              pytest.mark.needs(*PREREQUISITES, released_build.missing_fourth),
              pytest.mark.seconds(released_build.BUILD_SECONDS + 900)]

UPGRADE = f"apt install {SHARE}/packages/cfsgate_*.deb 2>&1"


def released_cluster(lab):
    shutil.copytree(released_build.fourth_packages(), lab.share / "fourth")
    n1, n2, n3 = nodes = lab.add(*scenarios.NODES)
    on_each(nodes, f"rm cfsgate*.deb; ln -s {SHARE}/fourth/*.deb .")
    scenarios.install_cfsgate(lab, nodes)
    scenarios.create(lab)
    scenarios.join(lab, n2, [n1])
    scenarios.join(lab, n3, [n1, n2])


def cluster_status(host):
    return json.loads(host("cfsgate status --json", check=False))["cluster"]


def await_staying_out(host, names):
    def reported():
        return [node["name"] for node in cluster_status(host)["nodes"] if node["stays_out"]]
    outcomes.wait_for(lambda: reported() == names, f"{host} reports that {names} stay out")


def version(host):
    return host("dpkg-query -W -f '${Version}' cfsgate")


def assert_refused(host):
    before = version(host)
    done = host.run(UPGRADE)
    assert done.returncode != 0 and "cfsgate merge --rejoin" in done.stdout, done.stdout
    assert version(host) == before
    assert host("dpkg --audit") == "" and host.unit("cfsgated") == "active"


def assert_upgraded(host):
    before = version(host)
    host(UPGRADE)
    assert version(host) != before


def exclude_n2(lab):
    """n1 misses a save that n2 and n3 confirm, and then runs HA alone. n2 returns."""
    n1, n2, n3 = scenarios.start(lab, released_cluster, *scenarios.NODES)
    n1.power_off()
    outcomes.await_cluster([n2, n3], offline=["n1"])
    scenarios.add_guest(n2, 100)
    on_each([n2, n3], "systemctl stop corosync")
    n1.boot()
    follow(lab, "cluster.md#force-quorum")
    outcomes.wait_for(lambda: outcomes.is_writable(n1), "n1 is writable")
    n1("mkdir -p /etc/pve/priv/lock/ha_agent_n1_lock")
    n2("systemctl start corosync")
    for host in (n1, n2):
        await_staying_out(host, ["n2"])
    assert cluster_status(n2)["excluded_by"] == [1]
    return n1, n2


def test_no_node_is_upgraded_until_the_one_that_stays_out_has_rejoined(debian):
    n1, n2 = exclude_n2(debian)
    for host in (n2, n1):
        await_staying_out(host, ["n2"])
        assert_refused(host)
    await_staying_out(n1, ["n2"])
    outcomes.wait_for(lambda: n2.succeeds("cfsgate merge --rejoin"), "n2 rejoins")
    for host in (n1, n2):
        await_staying_out(host, [])
    for host in (n1, n2):
        assert_upgraded(host)


def test_a_node_whose_daemon_does_not_answer_is_upgraded(debian):
    n1, n2 = exclude_n2(debian)
    n2("systemctl stop cfsgated")
    assert_upgraded(n2)
    n1("systemctl kill --signal STOP --kill-whom main cfsgated; "
       f"dpkg --unpack {SHARE}/packages/cfsgate_*.deb")


def test_a_node_with_a_foreign_store_is_upgraded(debian):
    *_, n3 = scenarios.start(debian, released_cluster, *scenarios.NODES)
    n3("""systemctl stop cfsgated; rm -r /var/lib/pve-cluster/*
        systemd-run --unit local --service-type notify cfsgated --foreground --local
        for number in $(seq 400); do echo $number >/etc/pve/theirs.cfg; done  # for a higher version
        cp /etc/corosync/corosync.conf /etc/pve/
        systemctl stop local; systemctl start cfsgated""")
    await_staying_out(n3, ["n3"])
    assert cluster_status(n3)["is_foreign"]
    assert_upgraded(n3)
