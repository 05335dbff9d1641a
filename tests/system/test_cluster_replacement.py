# SPDX-License-Identifier: Apache-2.0
"""Membership changes in a cluster with a QDevice, and recovery from a killed key rotation."""
import signal

import pytest

import cluster
import machines
from harness.forks import await_group

pytestmark = [pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster"),
              pytest.mark.long, pytest.mark.seconds(900)]

KEY = "/etc/corosync/authkey"
LOG = "/var/lib/pve-cluster/cluster-operation.json"


def has_qdevice_vote(node):
    return (machines.status(node)["votes"]["device_flags"] or {}).get("casts_vote")


def test_a_dead_node_is_replaced_without_logging_in_to_the_qnetd_server():
    with machines.Machines(4) as hosts:
        first, second, third, server = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        server.exec("rm", "/etc/home/.ssh/authorized_keys", check=True)
        server.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
        said = server.cfsgate("cluster", "qdevice-token", "lab").stdout.splitlines()
        server.spawn("corosync-qnetd", "-f", log="qnetd")
        token = next(line for line in said if line.startswith("cfsgate-witness:"))
        first.cfsgate("cluster", "qdevice-setup", token)
        second.kill()
        cluster.wait_for(lambda: not machines.nodes(first)["n2"][1] and not any(
            link["connected"] and link["node"] == 2 for link in machines.status(first)["links"]),
            60, "n2 is gone", every=0.5)
        await_group(first)

        refused = third.cfsgate("cluster", "join", "n1", check=False)
        assert refused.returncode == 1 and "cfsgate cluster remove n2" in refused.stdout
        assert "the QDevice is suspended" in first.cfsgate("cluster", "remove", "n2").stdout
        third.cfsgate("cluster", "join", "n1")
        machines.agree([first, third], {"n1": 1, "n3": 1})
        cluster.wait_for(lambda: has_qdevice_vote(first) and has_qdevice_vote(third), 60,
                         "the QDevice votes for both nodes", every=0.5)


def test_the_next_change_undoes_a_killed_key_rotation():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        key = machines.file_of(first, KEY)
        machines.run_until(first, signal.SIGKILL, "[2/", "cluster", "rekey")
        assert machines.file_of(second, KEY) != key
        assert first.exec("stat", "-c", "%a", LOG).stdout == "600\n"

        assert "has not finished step 2" in first.cfsgate("doctor", check=False).stdout
        assert "was interrupted at step 2" in first.cfsgate("cluster", "votes", "n1", "2").stdout
        assert machines.file_of(first, KEY) == machines.file_of(second, KEY) == key
        assert "Repeat cfsgate cluster rekey" in first.cfsgate("status", check=False).stdout
        first.cfsgate("cluster", "rekey")
        assert first.exec("test", "-e", LOG).returncode == 1


def test_a_running_node_leaves_and_joins_again_with_a_qdevice():
    with machines.Machines(3) as hosts:
        first, second, server = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        server.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
        server.exec("corosync-qnetd-certutil", "-i", check=True)
        server.spawn("corosync-qnetd", "-f", log="qnetd")
        first.cfsgate("cluster", "qdevice-setup", server.address)

        second.cfsgate("cluster", "leave")
        assert machines.nodes(first) == {"n1": (1, True)} and machines.status(first)["quorate"]
        for path in ("/etc/corosync/qdevice", "/etc/pve/priv/qdevice"):
            assert second.exec("test", "-e", path).returncode == 1

        # The member cannot log in to the new node, which therefore starts corosync-qdevice itself.
        second.exec("rm", "/etc/home/.ssh/authorized_keys", check=True)
        second.cfsgate("cluster", "join", "n1")
        cluster.wait_for(lambda: has_qdevice_vote(first) and has_qdevice_vote(second), 60,
                         "the QDevice votes for both nodes", every=0.5)
