# SPDX-License-Identifier: Apache-2.0
"""`cfsgate cluster`: a cluster is made of hosts by these commands alone, while files are written."""
import itertools
import json
import os
import signal
import subprocess

import pytest

import cfs
import cluster
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

# What a member has beside its tree.
FILES = ("/etc/corosync/corosync.conf", "/etc/corosync/authkey")


@pytest.fixture(name="hosts")
def make_hosts():
    with machines.Machines(3) as hosts:
        yield hosts


def check_certificates(nodes):
    """Each node's certificate is of the one authority, and good for its name and address."""
    authority = os.path.join(nodes[0].tree, "pve-root-ca.pem")
    for node in nodes:
        certificate = os.path.join(nodes[0].tree, f"nodes/{node.name}/pve-ssl.pem")
        for name in (["-verify_hostname", node.name], ["-verify_ip", node.address],
                     ["-verify_ip", "127.0.0.1"]):
            done = subprocess.run(["openssl", "verify", "-x509_strict", "-purpose", "sslserver",
                                   "-CAfile", authority, *name, certificate],
                                  capture_output=True, text=True, check=False)
            assert done.returncode == 0, f"{node.name} {name}: {done.stdout} {done.stderr}"
        assert not json.loads(node.cfsgate("cluster", "updatecerts", "--json").stdout)["changed"]


@pytest.mark.long
@pytest.mark.seconds(400)
def test_one_node_becomes_three_and_two_while_files_are_written(hosts):
    first, second, third = hosts.nodes
    with open(first.tree + "/kept", "w", encoding="ascii") as file:
        file.write("from before")
    with open(second.tree + "/own", "w", encoding="ascii") as file:
        file.write("of the second")

    # What is only shown changes nothing.
    shown = first.cfsgate("cluster", "create", "lab", "--dry-run").stdout
    assert "write /etc/corosync/corosync.conf" in shown
    assert not any(os.path.exists(first.root + path) for path in FILES)

    first.cfsgate("cluster", "create", "lab")
    assert machines.nodes(first) == {"n1": (1, True)}
    assert machines.file_of(first, "/etc/pve/kept") == b"from before"
    again = json.loads(first.cfsgate("cluster", "create", "lab", "--json").stdout)
    assert again["ok"] and not again["changed"]
    assert first.cfsgate("cluster", "create", "other", check=False).returncode == 1

    writer = machines.Writer(first, interval=0.02)
    joined = second.cfsgate("cluster", "join", "n1").stdout
    assert "Done: this node is a member of the cluster lab." in joined
    # Any member will do. Of two calls at once one waits, and has nothing to do then.
    other = third.spawn("cfsgate", "cluster", "join", "n1", log="join")
    third.cfsgate("cluster", "join", "10.77.0.2")
    assert other.wait(300) == 0, third.log("join")
    machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})
    assert machines.file_of(third, "/etc/pve/kept") == b"from before"
    assert len({machines.file_of(node, path) for node in hosts.nodes for path in FILES}) == len(FILES)
    assert not json.loads(third.cfsgate("cluster", "join", "n1", "--json").stdout)["changed"]
    check_certificates(hosts.nodes)

    # The tree that the node had is kept, and can be read.
    kept = [name for name in os.listdir(second.disk()) if name.startswith("store-before-join-")]
    assert len(kept) == 1
    own = second.cfsgate("cat", "--state", f"/var/lib/pve-cluster/{kept[0]}", "own")
    assert own.stdout == "of the second"

    first.cfsgate("cluster", "delnode", "n3")
    machines.agree([first, second], {"n1": 1, "n2": 1})
    cluster.wait_for(lambda: not machines.status(third)["quorate"], 60, "n3 has no quorum")
    # It may come back, with all that it still has.
    third.cfsgate("cluster", "join", "n1")
    machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})

    written = writer.stop()
    assert len(written) > 100
    assert all(machines.has_all(node, written) for node in hosts.nodes)


@pytest.mark.seconds(300)
def test_a_link_that_does_not_work_is_told_before_anything_is_changed():
    """The second one of the new node ends in its own interface."""
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        for node in hosts.nodes:
            node.exec("ip", "link", "add", "second", "type", "veth", "peer", "name", "nowhere", check=True)
            node.exec("ip", "addr", "add", f"10.88.0.{node.number}/24", "dev", "second", check=True)
            for end in ("second", "nowhere"):
                node.exec("ip", "link", "set", end, "up", check=True)
        first.cfsgate("cluster", "create", "lab", "--link0", first.address, "--link1", "10.88.0.1")
        refused = second.cfsgate("cluster", "join", "n1", "--link0", second.address, "--link1", "10.88.0.2",
                                 check=False)
        assert refused.returncode == 1
        for way in ("from here to 10.88.0.1 (link 1)", "from n1 to 10.88.0.2 (link 1)"):
            assert f"no response to UDP probes {way}" in refused.stdout
        assert "link 0" not in refused.stdout
        assert machines.nodes(first) == {"n1": (1, True)}


# The lines of `pvecm` that a join needs, done by the program under test.
PVECM = """#!/bin/sh
test "$1" != apiver || { echo 1; exit; }
set -- "$@" --
node=$2; command=$1; shift 2
while [ "$1" != -- ]; do
    case $1 in --force) ;; *) set -- "$@" "$1=$2" ;; esac
    shift 2
done
shift
exec /run/its-own cluster $command $node "$@"
"""


@pytest.mark.seconds(300)
def test_a_host_joins_a_member_without_cfsgate():
    """The member has pvecm alone: a stand-in, since the original's needs the rest of its product."""
    with machines.Machines(2, PVECM) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        first.exec("cp", cfs.program("cfsgate"), "/run/its-own", check=True)
        first.exec("mount", "--bind", "/bin/false", "/usr/bin/cfsgate", check=True)
        said = second.cfsgate("cluster", "join", "n1").stdout
        assert "give n2 1 vote\n" in said and "openvz" not in said and "store-before-join-" in said
        first.exec("umount", "/usr/bin/cfsgate", check=True)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})


@pytest.mark.seconds(600)
def test_a_join_that_ends_half_way_costs_nobody_anything():
    """Interrupted it takes back what it has done; killed it is run again, and goes on."""
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        with open(second.tree + "/own", "w", encoding="ascii") as file:
            file.write("of the second")
        first.cfsgate("cluster", "create", "lab")
        writer = machines.Writer(first)

        join = ("cluster", "join", "n1")
        assert "All changes were rolled back" in machines.run_until(second, signal.SIGINT, "[9/", *join)
        assert machines.file_of(second, "/etc/pve/own") == b"of the second"
        assert machines.status(second) is None
        assert machines.nodes(first) == {"n1": (1, True)}
        assert not any(os.path.exists(second.root + path) for path in FILES)

        for step in range(1, 11) if cfs.LONG else (2, 6, 9):
            machines.run_until(second, signal.SIGKILL, f"[{step}/", *join)
            assert machines.status(first)["quorate"], step
            second.cfsgate("cluster", "join", "n1")
            machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
            first.cfsgate("cluster", "delnode", "n2")
        assert machines.has_all(first, writer.stop())


# The step of a join with the most behind it and the most to come.
RISKY = "restart corosync"
WAITS = "wait until this node has quorum"


@pytest.mark.long
@pytest.mark.seconds(2400 if cfs.LONG else 900)
def test_a_join_that_loses_its_network_costs_nobody_anything():
    """The new node is cut off when a step begins. The others go on as if nothing were, and the next attempt works."""
    with machines.Machines(3) as hosts:
        first, second, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        writer = machines.Writer(second)
        join = ("cluster", "join", "n1")
        steps = json.loads(third.cfsgate(*join, "--dry-run", "--json").stdout)["steps"]
        # Only the first join lists the files that it moves aside.
        steps = [step.partition(", including ")[0] for step in steps]
        chosen = [step for step in steps if cfs.LONG or step.startswith(RISKY)]
        assert chosen

        for number, step in enumerate(chosen):
            log = f"join-{number}"
            process = third.spawn("cfsgate", *join, log=log)
            cluster.wait_for(lambda log=log, step=step: f"] {step}" in third.log(log), 60,
                             f"begin of: {step}", every=0.002)
            hosts.partition([1, 2], [3])
            before = len(writer.written)
            cluster.wait_for(lambda before=before: len(writer.written) > before + 12, 60,
                             f"files are written during: {step}")
            # It has given up, or is at the step that waits for the others.
            cluster.wait_for(lambda log=log, process=process: not process.alive() or
                             WAITS in third.log(log).rpartition("[")[2], 200, f"end of: {step}")
            hosts.heal()
            code = process.wait(300)
            assert code != 0 or not step.endswith("via n1"), f"{step}: {third.log(log)}"
            third.cfsgate(*join)
            machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})
            first.cfsgate("cluster", "delnode", "n3")
        written = writer.stop()
        assert not writer.errors
        assert machines.has_all(first, written)


@pytest.mark.seconds(400)
def test_guests_outlive_a_join_that_is_killed():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        guest = "/nodes/n2/lxc/100.conf"
        os.makedirs(os.path.dirname(second.tree + guest), exist_ok=True)
        with open(second.tree + guest, "w", encoding="ascii") as file:
            file.write("rootfs: fast:a\n")
        with open(second.tree + "/storage.cfg", "w", encoding="ascii") as file:
            file.write("lvmthin: fast\n\tvgname pve\n")
        join = ("cluster", "join", "n1", "--keep-guests")
        machines.run_until(second, signal.SIGKILL, "restart corosync", *join)
        machines.run_until(second, signal.SIGKILL, "give n2 1 vote", *join)
        assert not os.path.exists(first.tree + guest)
        second.cfsgate(*join)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert machines.file_of(first, "/etc/pve" + guest) == b"rootfs: fast:a\n"
        assert b"nodes n2" in machines.file_of(first, "/etc/pve/storage.cfg")
        assert "Nothing to do" in second.cfsgate(*join).stdout


@pytest.mark.long
@pytest.mark.seconds(1500)
def test_eight_nodes_and_cold_starts():
    """Joined one after the other, removed and joined again, while the first one writes: it never misses quorum."""
    with machines.Machines(8) as hosts:
        first, second, third = hosts.nodes[:3]
        first.cfsgate("cluster", "create", "lab")
        writer = machines.Writer(first)
        for node in hosts.nodes[1:]:
            node.cfsgate("cluster", "join", "n1")
        votes = {node.name: 1 for node in hosts.nodes}
        machines.agree(hosts.nodes, votes)
        for node in hosts.nodes[3:]:
            first.cfsgate("cluster", "delnode", node.name)
            del votes[node.name]
        machines.agree(hosts.nodes[:3], votes)
        hosts[8].cfsgate("cluster", "join", "n1")
        machines.agree(hosts.nodes[:3] + [hosts[8]], {**votes, "n8": 1})
        first.cfsgate("cluster", "delnode", "n8")
        names = writer.stop()
        assert not writer.errors and machines.has_all(third, names)

        for order in itertools.permutations((first, second, third)):
            for node in order:
                node.kill()
            for node in order:
                node.boot()
                hosts.start(node)
            machines.agree(hosts.nodes[:3], votes)
            assert machines.has_all(order[-1], names)
