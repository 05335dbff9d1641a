# SPDX-License-Identifier: Apache-2.0
"""A quorum device while the cluster and its witness change, and one witness of two clusters."""
import signal

import pytest

import cfs
import cluster
import machines
from test_cluster_breaks import killed_at_each_step, steps_of
from test_cluster_changes import conf_of

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]


def start_witness(node):
    """What the package does at its installation, and systemd at each boot."""
    node.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
    node.exec("sh", "-c", "test -e /etc/corosync/qnetd/nssdb/cert9.db || corosync-qnetd-certutil -i", check=True)
    return node.spawn("corosync-qnetd", "-f", log="qnetd")


def await_vote(nodes, votes):
    cluster.wait_for(lambda: all((", alive, voting" in (machines.status(node)["votes"]["device_state"] or "")) == votes
                                 for node in nodes), 120, f"the device votes: {votes}", every=0.5)


@pytest.mark.long
@pytest.mark.seconds(600)
def test_doctor_knows_that_two_node_and_a_qdevice_do_not_start():
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        start_witness(witness)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        first.cfsgate("cluster", "qdevice-setup", witness.address)
        assert "would not start" not in first.cfsgate("doctor", check=False).stdout
        first.exec("sed", "-i", r"s/^quorum {/&\n  two_node: 1/", "/etc/corosync/corosync.conf", check=True)
        assert "with a QDevice and two_node" in first.cfsgate("doctor", check=False).stdout


def block_new_connections_to_qnetd(node):
    for connection in node.exec("ss", "-Htn", "dport = 5403", check=True).stdout.splitlines():
        port = connection.split()[3].rpartition(":")[2]
        node.exec("ip", "rule", "add", "pref", "1", "sport", port, "lookup", "main", check=True)
    node.exec("ip", "rule", "add", "pref", "2", "dport", "5403", "prohibit", check=True)


@pytest.mark.long
@pytest.mark.seconds(600)
@pytest.mark.parametrize("blocked, configured", [(1, True), (2, True), (2, False)])
def test_setup_fails_if_a_node_gets_no_vote(blocked, configured):
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        start_witness(witness)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        setup = ("cluster", "qdevice-setup", witness.address)
        if configured:
            first.cfsgate(*setup)
            await_vote([first, second], True)
            # The next setup restarts both services, and n1 has its vote until then.
            second.exec("systemctl", "stop", "corosync-qdevice", check=True)
        block_new_connections_to_qnetd(hosts[blocked])

        done = first.cfsgate(*setup, check=False)
        assert done.returncode != 0, done.stdout
        assert f"the QDevice does not vote for n{blocked} " in done.stdout
        assert "device" in conf_of(first), "quorum may depend on the other node's vote"
        assert steps_of(first, setup)
        machines.agree([first, second], {"n1": 1, "n2": 1})

        hosts[blocked].exec("ip", "rule", "del", "pref", "2", check=True)
        first.cfsgate(*setup)
        first.cfsgate("cluster", "qdevice-status")


@pytest.mark.seconds(600)
def test_nodes_and_witnesses_that_burn():
    """What was installed anew gets new keys, and what is gone for good keeps nobody from going on."""
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        qnetd = start_witness(witness)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        setup = ("cluster", "qdevice-setup", witness.address)
        first.cfsgate(*setup)
        await_vote([first, second], True)

        second.exec("systemctl", "stop", "corosync-qdevice", check=True)
        second.exec("rm", "-r", "/etc/corosync/qdevice", check=True)
        advice = f"n2 has no QDevice certificate: cfsgate cluster qdevice-setup {witness.address}"
        assert advice in first.cfsgate("cluster", "qdevice-status", check=False).stdout
        first.cfsgate(*setup)
        await_vote([first, second], True)
        assert "Nothing to do" in first.cfsgate(*setup).stdout

        qnetd.end(signal.SIGKILL)
        witness.exec("rm", "-r", "/etc/corosync/qnetd", check=True)
        qnetd = start_witness(witness)
        await_vote([first, second], False)
        first.cfsgate(*setup)
        await_vote([first, second], True)

        qnetd.end(signal.SIGKILL)
        second.kill()
        cluster.wait_for(lambda: not machines.status(first)["quorate"], 90, "n1 has no quorum", every=0.2)
        first.cfsgate("cluster", "force-quorum", "--allow", "apart")
        first.cfsgate("cluster", "remove", "n2")
        machines.agree([first], {"n1": 1})
        assert "device" not in conf_of(first)
        assert first.ring() == (True, 1)


@pytest.mark.long
@pytest.mark.seconds(1500)
def test_a_command_of_the_device_that_was_killed_is_run_again():
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        start_witness(witness)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        hosts.start_agents([first, second])
        writers = [machines.Writer(node) for node in (first, second)]
        setup, remove = ("cluster", "qdevice-setup", witness.address), ("cluster", "qdevice-remove")
        killed_at_each_step(first, setup, remove)
        for node in (first, second):
            assert "device" not in conf_of(node)
            assert node.exec("test", "-e", "/etc/corosync/qdevice").returncode != 0
            assert node.exec("systemctl", "is-active", "corosync-qdevice").returncode != 0
        first.cfsgate(*setup)
        await_vote([first, second], True)
        machines.agree([first, second], {"n1": 1, "n2": 1})
        written = [name for writer in writers for name in writer.stop()]
        assert not any(writer.errors for writer in writers)
        assert machines.has_all(first, written)
        print(f"{len(written)} acknowledged files, and none is lost")


@pytest.mark.long
@pytest.mark.seconds(900)
def test_one_witness_serves_clusters_that_change():
    with machines.Machines(6) as hosts:
        first, second, third, fourth, fifth, witness = hosts.nodes
        qnetd = start_witness(witness)
        setup = ("cluster", "qdevice-setup", witness.address)
        for one, other, name in ((first, second, "lab"), (third, fourth, "other")):
            one.cfsgate("cluster", "create", name)
            other.cfsgate("cluster", "join", one.name)
            one.cfsgate(*setup)
        hosts.start_agents([first, second])  # locks of two clusters are not told apart
        writers = [machines.Writer(node) for node in hosts.nodes[:4]]

        # The witness goes, and comes back.
        qnetd.end(signal.SIGKILL)
        await_vote(hosts.nodes[:4], False)
        start_witness(witness)
        await_vote(hosts.nodes[:4], True)

        # A third member suspends the QDevice.
        fifth.cfsgate("cluster", "join", "n1")
        assert "device" not in conf_of(first)
        machines.agree([first, second, fifth], {"n1": 1, "n2": 1, "n5": 1})
        assert "odd number" in first.cfsgate(*setup, check=False).stdout
        first.cfsgate(*setup, "--allow", "odd")
        await_vote([first, second, fifth], True)
        assert machines.status(first)["votes"]["expected"] == 5
        first.cfsgate("cluster", "delnode", "n5")
        machines.agree([first, second], {"n1": 1, "n2": 1})
        await_vote([first, second], True)
        assert machines.status(first)["votes"]["expected"] == 3
        written = [writer.stop() for writer in writers]
        assert not any(writer.errors for writer in writers)
        assert machines.has_all(first, written[0] + written[1]) and machines.has_all(third, written[2] + written[3])

        # One is enough with the device.
        second.kill()
        cluster.wait_for(lambda: not machines.nodes(first)["n2"][1], 60, "n2 is gone")
        with open(first.tree + "/alone", "w", encoding="ascii") as file:
            file.write("x")

        # Another cluster of the same name would get the answers to the first.
        fifth.cfsgate("cluster", "clean", "--allow", "gone")
        fifth.cfsgate("cluster", "create", "lab")
        refused = fifth.cfsgate(*setup, "--allow", "odd", check=False).stdout
        assert "already serves another cluster named lab" in refused, refused
