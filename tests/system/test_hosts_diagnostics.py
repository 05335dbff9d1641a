# SPDX-License-Identifier: Apache-2.0
"""Diagnosis and recovery that depend on systemd and OpenSSH, on real hosts."""
import pytest

from harness import outcomes, scenarios
from harness.lab import PREREQUISITES

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def test_broken_ssh_is_reported_and_does_not_delay_corosync(debian):
    n1, n2 = scenarios.start(debian, scenarios.two_nodes, "n1", "n2")
    assert "root can log in to all online members" in n1("cfsgate doctor", check=False)

    n2("mv .ssh/authorized_keys .ssh/disabled")
    assert "SSH to n2 fails" in n1("cfsgate doctor", check=False)
    assert "SSH to n2 fails" in n1("cfsgate status")
    # No `-u ssh`: journald cannot find the unit of a process that has already exited.
    attempts = "journalctl --sync; journalctl | grep -c 'authenticating user root'"
    before = int(n2(attempts))
    assert "Permission denied" in n1("cfsgate cluster catch-up 2>&1", check=False)
    assert int(n2(attempts)) - before <= 3, "catch-up retried a rejected login"

    n2("mv .ssh/disabled .ssh/authorized_keys")
    n1("cfsgate doctor", check=False)
    assert "SSH" not in n1("cfsgate status")


def test_members_that_are_off_are_asked_once_before_corosync_starts(debian):
    n1, n2 = scenarios.start(debian, scenarios.two_nodes, "n1", "n2")
    n2.power_off()
    n1("cat >/usr/local/bin/ssh; chmod +x /usr/local/bin/ssh",
       '#!/bin/sh\necho $(cat /proc/self/cgroup) "$@" >>/run/attempts\nexec /usr/bin/ssh "$@"\n')
    # As at boot: ssh would fail early if it joined an ARP request of the running corosync.
    n1("systemctl stop corosync; ip neighbour flush all; systemctl start corosync")
    targets = n1("grep corosync.service /run/attempts | grep -o 'root@[^ ]*'").split()
    assert targets in ([f"root@{n2.address}"], [f"root@{n2.address}", "root@n2"])


def test_a_node_that_was_off_during_a_join_returns(lab):
    n1, n2 = scenarios.start(lab, scenarios.two_nodes, "n1", "n2")
    n3, = lab.boot("n3")
    scenarios.prepare_join(lab, n3, [n1, n2])
    n1("cfsgate cluster votes n1 2")
    n2.power_off()
    outcomes.await_cluster([n1], offline=["n2"])
    n3("cfsgate cluster join 192.0.2.1 --allow absent --allow latency --allow loss")
    n2.boot()
    outcomes.await_cluster([n1, n2, n3])
