# SPDX-License-Identifier: Apache-2.0
"""Two-node clusters with a QDevice, on real hosts."""
import json

import pytest

from harness import outcomes, scenarios
from harness.lab import PREREQUISITES, on_each
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def await_votes(hosts, present, expected):
    for host in hosts:
        outcomes.wait_for(lambda: outcomes.votes(host) == (present, expected),
                          f"{host} counts {present} of {expected} votes")


def add_qdevice(lab, nodes):
    server, = lab.add("qnetd")
    scenarios.allow_ssh(lab, nodes[0], server)
    follow(lab, "cluster.md#add-a-qdevice")
    await_votes(nodes, 3, 3)


def prepare_third_host(lab, members):
    n3, = lab.boot("n3")
    n3("apt install -y corosync-qdevice")
    scenarios.prepare_join(lab, n3, members)
    return n3


def lose_second_node(n1, n2):
    n2.cut_power()
    await_votes([n1], 2, 3)
    outcomes.await_cluster([n1], offline=["n2"])


def state_of(members):
    """What a refused command must not change."""
    return on_each(members, """cat /etc/pve/corosync.conf /etc/corosync/corosync.conf
        sha256sum /etc/corosync/authkey
        systemctl is-active corosync-qdevice
        systemctl show --property InvocationID corosync corosync-qdevice""")


def is_refused(host, command, members):
    """Whether a preflight check stops the command. The QDevice must then be undisturbed."""
    before, votes = state_of(members), outcomes.votes(members[0])
    result = json.loads(host(f"cfsgate cluster {command} --json", check=False))
    if result["ok"]:
        return False
    assert "qdevice" in json.dumps(result.get("problems")).lower(), result
    assert state_of(members) == before
    assert outcomes.votes(members[0]) == votes
    assert all(map(outcomes.is_writable, members))
    return True


def test_changes_that_would_kill_the_qdevice_are_refused(debian):
    n1, n2, n3 = debian.add(*scenarios.NODES)
    scenarios.install_cfsgate(debian, [n1, n2, n3])
    scenarios.create(debian)
    scenarios.join(debian, n2, [n1])
    add_qdevice(debian, [n1, n2])
    prepare_third_host(debian, [n1, n2])

    assert is_refused(n3, "join 192.0.2.1", [n1, n2])
    assert is_refused(n2, "leave", [n1, n2])
    assert is_refused(n1, "votes n1 2", [n1, n2])
    # From here on, n1 is writable only because of the QDevice's vote.
    lose_second_node(n1, n2)
    assert is_refused(n3, "join 192.0.2.1", [n1])
    assert outcomes.is_writable(n3) and not n3.succeeds("test -e /etc/pve/corosync.conf")
