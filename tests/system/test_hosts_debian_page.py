# SPDX-License-Identifier: Apache-2.0
"""debian.md from top to bottom, on hosts whose root accepts no password over SSH."""
import json

import pytest

from harness import manual, outcomes, scenarios
from harness.lab import PREREQUISITES, on_each
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def as_host(host):
    return {"n1": host.name, "192.0.2.1": host.address}


def ssh_levels(host):
    findings = json.loads(host("cfsgate doctor --json", check=False))["findings"]
    return {one["level"] for one in findings if one["check"] == "SSH"}


def test_the_page_runs_as_written(debian):
    procedures = manual.procedures("debian.md")
    assert (3 * len(procedures["debian.md#install-cfsgate"])
            + len(procedures["debian.md#create-the-cluster"])) <= 12
    *nodes, client = debian.add(*scenarios.NODES, "n4")
    n1, n2, n3 = nodes
    assert "permitrootlogin yes" not in n1("sshd -T")
    on_each([*nodes, client], lambda one: follow(debian, "debian.md#install-cfsgate", as_host(one)))
    assert n1("ls /etc/pve").split() == ["cluster-id", "local", "lxc", "openvz", "qemu-server"]
    assert len(n1("ls -A /etc/pve").split()) == 11
    follow(debian, "debian.md#create-the-cluster")
    follow(debian, "debian.md#check-the-replication")
    assert "ok" not in ssh_levels(n1)

    for host in nodes:
        follow(debian, "debian.md#create-roots-key", as_host(host))
        follow(debian, "debian.md#publish-the-keys", as_host(host))
    for host in nodes:
        follow(debian, "debian.md#authorize-the-keys", as_host(host))
    assert on_each(nodes, ssh_levels) == [{"ok"}] * 3

    follow(debian, "debian.md#export-it-to-another-host")
    assert not client.succeeds("echo x | cfsgate nfs put --server 192.0.2.1 app/settings")
    assert not client.succeeds("cfsgate nfs cat --server 192.0.2.1 priv/authkey.key")
    follow(debian, "debian.md#bind-it-into-a-container")

    # Only catch-up over SSH lets a node rejoin that has missed a change of the cluster key.
    n3.power_off()
    outcomes.await_cluster([n1, n2], offline=["n3"])
    n1("cfsgate cluster rekey --allow absent")
    n3.boot()
    outcomes.await_cluster(nodes)
