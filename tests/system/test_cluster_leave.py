# SPDX-License-Identifier: Apache-2.0
"""Leaving a cluster and removing nodes: nobody keeps a key that still opens anything."""
import os
import signal

import pytest

import cluster
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

KEY = "/etc/corosync/authkey"
LOGIN = "priv/authkey.key"


def read(node, path):
    with open(node.root + path, "rb") as file:
        return file.read()


def write(node, path, text):
    os.makedirs(os.path.dirname(f"{node.tree}/{path}"), exist_ok=True)
    with open(f"{node.tree}/{path}", "w", encoding="ascii") as file:
        file.write(text)


def files_with(folder, secret):
    found = []
    for place, _, names in os.walk(folder):
        for name in names:
            path = os.path.join(place, name)
            if os.path.isfile(path) and secret in open(path, "rb").read():  # pylint: disable=consider-using-with
                found.append(path)
    return found


@pytest.fixture(name="hosts")
def make_hosts():
    with machines.Machines(3) as hosts:
        hosts[1].cfsgate("cluster", "create", "lab")
        for node in hosts.nodes[1:]:
            node.cfsgate("cluster", "join", "n1")
        yield hosts


@pytest.mark.long
@pytest.mark.seconds(400)
def test_a_node_leaves_with_its_guests_and_without_the_keys(hosts):
    first, second, third = hosts.nodes
    write(first, "nodes/n1/qemu-server/100.conf", "memory: 1\n")
    write(third, "nodes/n3/qemu-server/103.conf", "memory: 3\n")
    write(first, "storage.cfg", "nfs: nas\n\tserver s\n")
    old_key, old_login = read(first, KEY), read(first, f"/etc/pve/{LOGIN}")
    third.cfsgate("sync", "storage.cfg")

    refused = third.cfsgate("cluster", "leave", check=False)
    assert refused.returncode == 1 and "--allow storage:nas" in refused.stdout
    third.cfsgate("cluster", "leave", "--allow", "storage:nas")

    assert machines.status(third) is None
    assert read(third, "/etc/pve/nodes/n3/qemu-server/103.conf") == b"memory: 3\n"
    assert os.listdir(third.tree + "/nodes") == ["n3"]
    assert not os.path.exists(third.root + KEY) and not os.path.exists(third.root + "/etc/corosync/corosync.conf")
    # A line of the key's text, also where the past was.
    assert not files_with(third.disk(), old_login.splitlines()[3])
    write(third, "alone", "x")

    assert machines.nodes(first) == {"n1": (1, True), "n2": (1, True)}
    assert not os.path.exists(first.tree + "/nodes/n3")
    assert read(first, KEY) == read(second, KEY) != old_key
    assert read(first, f"/etc/pve/{LOGIN}") != old_login
    write(second, "together", "x")
    assert not third.cfsgate("cluster", "leave").stdout.startswith("[")
    write(first, "nodes/n1/lxc/103.conf", "arch: amd64\n")
    assert first.cfsgate("guests", "next-id").stdout == "101\n"
    assert "--renumber" in third.cfsgate("cluster", "join", "n1", "--keep-guests", check=False).stdout
    third.cfsgate("cluster", "join", "n1", "--keep-guests", "--renumber")
    assert machines.nodes(first)["n3"] == (1, True)
    assert read(first, "/etc/pve/nodes/n3/qemu-server/101.conf") == b"memory: 3\n"


@pytest.mark.seconds(400)
def test_leaving_that_is_interrupted_is_taken_back_or_goes_on(hosts):
    first, second, third = hosts.nodes
    write(third, "nodes/n3/lxc/103.conf", "arch: amd64\n")
    second.kill()
    cluster.wait_for(lambda: not machines.nodes(first)["n2"][1], 60, "n2 is gone")
    refused = third.cfsgate("cluster", "leave", "n1", check=False)
    assert refused.returncode == 1 and "would lose quorum, with 1 of 2 votes" in refused.stdout
    hosts.restart(second)
    votes = {"n1": 1, "n2": 1, "n3": 1}
    machines.agree(hosts.nodes, votes)

    printed = machines.run_until(third, signal.SIGINT, "stop cfsgated", "cluster", "leave", "n1")
    assert "All changes were rolled back" in printed
    machines.agree(hosts.nodes, votes)
    machines.run_until(third, signal.SIGKILL, "stop cfsgated", "cluster", "leave", "n1")
    third.exec("systemctl", "stop", "cfsgated", check=True)  # the call may have come so far, or not
    assert "systemctl start cfsgated" in third.cfsgate("cluster", "leave", check=False).stdout
    third.exec("systemctl", "start", "cfsgated", check=True)
    machines.run_until(third, signal.SIGKILL, "update the node's keys", "cluster", "leave")
    third.cfsgate("cluster", "leave", "n1")
    machines.agree([first, second], {"n1": 1, "n2": 1})
    assert not os.path.exists(first.tree + "/nodes/n3") and not os.path.exists(third.root + KEY)
    assert read(third, "/etc/pve/nodes/n3/lxc/103.conf") == b"arch: amd64\n"
    assert not [name for name in os.listdir(third.disk()) if name.startswith("store-of-cluster")]


@pytest.mark.long
@pytest.mark.seconds(500)
def test_removed_nodes_that_are_switched_on_again_are_no_cluster_of_their_own():
    with machines.Machines(3, catch_up=True) as hosts:
        first = hosts[1]
        first.cfsgate("cluster", "create", "lab")
        removed = hosts.nodes[1:]
        for node in removed:
            node.cfsgate("cluster", "join", "n1")
        for node in removed:
            node.kill()
        cluster.wait_for(lambda: not machines.status(first)["quorate"], 90, "n1 has no quorum", every=0.2)
        first.cfsgate("cluster", "force-quorum", "--allow", "apart")
        first.cfsgate("cluster", "remove", "n2", "n3")

        # They have the old key, and two of the three votes on their list.
        for node in removed:
            hosts.restart(node)
            assert f"{node.name} has been removed from the cluster" in node.log("corosync", 1 << 20)
            assert not node.exec("pidof", "corosync").stdout
        assert first.ring() == (True, 1)
        removed[0].cfsgate("cluster", "join", "n1")
        machines.agree([first, removed[0]], {"n1": 1, "n2": 1})
