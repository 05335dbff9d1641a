# SPDX-License-Identifier: Apache-2.0
"""`cfsgate cluster` on a cluster that runs: links, addresses, corosync.conf, quorum device; while files are written."""
import os

import pytest

import cluster
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

CONF = "/etc/corosync/corosync.conf"


def give_addresses(nodes, net, interface):
    """One of each network to every node; "nowhere" is an interface that reaches nobody."""
    for node in nodes:
        if interface == "nowhere":
            node.exec("ip", "link", "add", "nowhere", "type", "veth", "peer", "name", "end", check=True)
            for end in ("nowhere", "end"):
                node.exec("ip", "link", "set", end, "up", check=True)
        node.exec("ip", "addr", "add", f"{net}.{node.number}/24", "dev", interface, check=True)


def addresses(nodes, net):
    return [f"{node.name}={net}.{node.number}" for node in nodes]


def links_of(node):
    """{link: [connected to whom]} as its corosync says."""
    text = node.exec("corosync-cfgtool", "-n", check=True).stdout
    links = {}
    for line in text.splitlines():
        words = line.split()
        if words[:1] == ["LINK:"]:
            links.setdefault(int(words[1]), []).append("connected" in words)
    return links


def conf_of(node):
    with open(node.root + CONF, encoding="ascii") as file:
        return file.read()


@pytest.mark.long
@pytest.mark.seconds(600)
def test_links_and_addresses_change_under_load():
    with machines.Machines(3) as hosts:
        first = hosts[1]
        first.cfsgate("cluster", "create", "lab")
        for node in hosts.nodes[1:]:
            node.cfsgate("cluster", "join", "n1")
        for net in ("10.88.0", "10.89.0"):
            give_addresses(hosts.nodes, net, "eth0")
        give_addresses(hosts.nodes, "10.90.0", "nowhere")
        writer = machines.Writer(first)
        votes = {node.name: 1 for node in hosts.nodes}
        all_good = {node.name: [True] * 2 for node in hosts.nodes}

        def expect(*numbers):
            machines.agree(hosts.nodes, votes)
            assert {node.name: links_of(node) for node in hosts.nodes} == \
                {name: {number: good for number in numbers} for name, good in all_good.items()}

        refused = first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes[:2], "10.88.0"), check=False)
        assert refused.returncode == 1 and "n3 has none" in refused.stdout
        refused = first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes, "10.99.0"), check=False)
        assert refused.stdout.count("has 10.99.0.") == 3

        first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0"))
        expect(0, 1)
        first.cfsgate("cluster", "link-priority", "1", "10")
        assert "knet_link_priority: 10" in conf_of(hosts[3])
        assert "Nothing to do" in first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0")).stdout
        first.cfsgate("cluster", "link-remove", "0")
        expect(1)
        # The only link, and one node alone: the ring has two for a moment.
        first.cfsgate("cluster", "link-address", "1", "n2=10.89.0.2")
        expect(1)
        assert "ring1_addr: 10.89.0.2" in conf_of(first) and "ring1_addr: 10.88.0.1" in conf_of(first)
        assert "knet_link_priority: 10" in conf_of(first)
        assert first.cfsgate("cluster", "link-remove", "1", check=False).returncode == 1

        # A link that does not carry anything goes again by itself, and the version only rises.
        before = machines.status(first)["config_version"]
        failed = first.cfsgate("cluster", "link-add", "0", *addresses(hosts.nodes, "10.90.0"), check=False)
        assert failed.returncode == 1 and "All changes were rolled back" in failed.stdout
        assert machines.status(first)["config_version"] == before + 2
        assert "10.90.0" not in conf_of(hosts[2])
        expect(1)
        assert machines.has_all(first, writer.stop()) and not writer.errors


@pytest.mark.seconds(400)
def test_an_edited_configuration_is_looked_at_first():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")

        def edit(change):
            """What an editor does that replaces one text by another."""
            editor = os.path.join(hosts.directory, "editor")
            with open(editor, "w", encoding="ascii") as file:
                file.write(f"#!/bin/sh\nexec sed -i '{change}' \"$1\"\n")
            os.chmod(editor, 0o755)
            return first.exec("env", f"EDITOR={editor}", "cfsgate", "cluster", "edit", timeout=200)

        text = conf_of(first)
        for change, reason in (("s/ring0_addr: .*2$/ring0_addr: 10.77.0.9/", "link-address"),
                               ("s/token_coefficient/tokn_coefficient/", "does not know 'tokn_coefficient'"),
                               ("s/cluster_name: lab/cluster_name: x/", "cannot be changed while corosync runs"),
                               ("/^nodelist/d", "line")):
            refused = edit(change)
            assert refused.returncode == 1 and reason in refused.stdout, refused.stdout
            kept = refused.stdout.split("--file ")[-1].strip()
            assert first.exec("test", "-s", kept).returncode == 0
        assert conf_of(first) == conf_of(second) == text

        done = edit("s/^  version: 2/&\\n  token: 4321/")
        assert done.returncode == 0 and "+  token: 4321" in done.stdout, done.stdout
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        for node in hosts.nodes:
            assert "4321" in node.exec("corosync-cmapctl", "-g", "totem.token").stdout

        # While somebody else holds the lock, the others say for whom they wait.
        lock = "/etc/pve/priv/lock/file-corosync_conf"
        second.exec("mkdir", "-p", lock, check=True)
        waiting = first.spawn("cfsgate", "cluster", "votes", "n1", "2", log="waiting")
        cluster.wait_for(lambda: first.log("waiting"), 60, "it says that it waits")
        assert "waiting for a command on n2; if it was killed, its lock expires at 20" in first.log("waiting")
        second.exec("rmdir", lock, check=True)
        assert waiting.wait(120) == 0


@pytest.mark.long
@pytest.mark.seconds(500)
def test_a_quorum_device_decides_for_two():
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        witness.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
        refused = first.cfsgate("cluster", "qdevice-remove")
        assert "Nothing to do" in refused.stdout
        # What the package does after its installation.
        witness.exec("corosync-qnetd-certutil", "-i", check=True)
        witness.spawn("corosync-qnetd", "-f", log="qnetd")

        first.cfsgate("cluster", "qdevice-setup", "n3")
        assert "Nothing to do" in first.cfsgate("cluster", "qdevice-setup", witness.address).stdout
        machines.agree(hosts.nodes[:2], {"n1": 1, "n2": 1})
        assert all(node.ring() == (True, 2) for node in (first, second))
        before = conf_of(first)
        refused = first.cfsgate("cluster", "votes", "n1", "2", check=False)
        assert refused.returncode == 1 and "cfsgate cluster qdevice-remove" in refused.stdout
        assert conf_of(first) == before
        second.kill()
        cluster.wait_for(lambda: not machines.nodes(first)["n2"][1], 60, "n2 is gone")
        with open(first.tree + "/alone", "w", encoding="ascii") as file:
            file.write("x")
        hosts.restart(second)
        second.exec("systemctl", "start", "corosync-qdevice", check=True)
        machines.agree(hosts.nodes[:2], {"n1": 1, "n2": 1})
        first.cfsgate("cluster", "qdevice-remove")
        assert "device" not in conf_of(second)
        machines.agree(hosts.nodes[:2], {"n1": 1, "n2": 1})


def rings_of(node):
    """How many its corosync has formed."""
    return node.log("corosync", 1 << 20).count("A new membership")


@pytest.mark.seconds(500)
def test_a_node_that_was_off_while_another_one_joined():
    with machines.Machines(3, catch_up=True) as hosts:
        first, second, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        first.cfsgate("cluster", "votes", "n1", "2")
        old = conf_of(second)
        second.kill()
        cluster.wait_for(lambda: not machines.nodes(first)["n2"][1], 60, "n2 is gone")
        third.cfsgate("cluster", "join", "n1")
        votes = {"n1": 2, "n2": 1, "n3": 1}

        # It asks the others before its corosync starts.
        hosts.restart(second)
        machines.agree(hosts.nodes, votes)

        # If it cannot, its corosync and the ring of the others disturb each other without end, until it joins.
        second.exec("systemctl", "stop", "corosync", check=True)
        second.exec("tee", CONF, input=old, check=True)
        second.exec("mv", "/etc/home/.ssh/id", "/etc/home/.ssh/away", check=True)
        second.exec("systemctl", "start", "corosync")
        assert "no member is reachable over SSH" in second.log("corosync", 1 << 20)
        met = rings_of(first)
        cluster.wait_for(lambda: rings_of(first) > met + 2 or not second.exec("pidof", "corosync").stdout, 60,
                         "they meet again and again, or that corosync has noticed and ended")
        second.exec("mv", "/etc/home/.ssh/away", "/etc/home/.ssh/id", check=True)
        second.cfsgate("cluster", "join", "n1")
        machines.agree(hosts.nodes, votes)


@pytest.mark.long
@pytest.mark.seconds(400)
def test_a_node_that_was_cut_off_while_another_one_joined():
    with machines.Machines(3, catch_up=True) as hosts:
        first, second, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        first.cfsgate("cluster", "votes", "n1", "2")
        hosts.partition([1, 3], [2])
        cluster.wait_for(lambda: not machines.nodes(first)["n2"][1], 60, "n2 is gone")
        third.cfsgate("cluster", "join", "n1")

        # Its corosync runs on, and does not know the new member. It asks the others when it starts again.
        hosts.heal()
        assert "name: n3" not in conf_of(second)
        second.exec("systemctl", "restart", "corosync", check=True)
        machines.agree(hosts.nodes, {"n1": 2, "n2": 1, "n3": 1})
