# SPDX-License-Identifier: Apache-2.0
"""Rollback and repair, given that a starting corosync exits when it meets a newer configuration."""
import signal

import pytest

import cluster
import machines
from test_cluster_device import block_new_connections_to_qnetd, start_witness

pytestmark = [pytest.mark.long, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

LOCAL_FILE = "/etc/corosync/corosync.conf"


def local_conf(node):
    return machines.file_of(node, LOCAL_FILE).decode()


def await_quorum(node, wanted):
    cluster.wait_for(lambda: machines.status(node)["quorate"] == wanted, 90,
                     f"quorum: {wanted}", every=0.2)


@pytest.mark.seconds(600)
def test_a_member_that_fails_before_a_rollback_can_return():
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        start_witness(witness)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        block_new_connections_to_qnetd(first)

        def lose_second(process):
            second.kill()
            await_quorum(first, False)
            process.send(signal.SIGINT)

        setup = ("cluster", "qdevice-setup", witness.address)
        printed = machines.run_with(first, lose_second, "wait until the QDevice votes", *setup)
        assert local_conf(first) == first.read("corosync.conf"), printed
        assert "The rollback is incomplete" in printed
        assert "cannot reach n2" in printed

        first.exec("ip", "rule", "del", "pref", "2", check=True)
        await_quorum(first, True)
        second.boot()
        hosts.start(second)
        machines.agree([first, second], {"n1": 1, "n2": 1})
        first.cfsgate(*setup)
        first.cfsgate("cluster", "qdevice-status")


@pytest.mark.seconds(600)
def test_a_rollback_that_gets_no_qdevice_vote_is_withdrawn():
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        qnetd = start_witness(witness)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        first.cfsgate("cluster", "qdevice-setup", witness.address)
        wrong_port = local_conf(first).replace("net {", "net {\n      port: 5499")
        first.exec("tee", "/run/edited", input=wrong_port, check=True)

        def lose_both(_process):
            qnetd.end(signal.SIGKILL)
            second.kill()

        edit = ("cluster", "edit", "--file", "/run/edited")
        printed = machines.run_with(first, lose_both, "wait until the QDevice votes", *edit)
        assert local_conf(first) == first.read("corosync.conf"), printed
        assert "the change stays in effect" in printed

        second.boot()
        hosts.start(second)
        machines.agree([first, second], {"n1": 1, "n2": 1})


@pytest.mark.seconds(600)
def test_a_repair_fails_if_it_has_quorum_only_until_it_meets_a_newer_member():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        first.cfsgate("cluster", "votes", "n2", "2")
        second.exec("systemctl", "stop", "corosync", check=True)
        await_quorum(first, False)
        await_quorum(second, False)
        first.exec("sed", "-i", "s/config_version: .*/config_version: 50/", LOCAL_FILE, check=True)
        first.exec("corosync-cfgtool", "-R", check=True)
        rule = ("pref", "2", "to", second.address, "ipproto", "udp", "prohibit")
        first.exec("ip", "rule", "add", *rule, check=True)

        def connect_late(_process):
            await_quorum(second, True)
            first.exec("ip", "rule", "del", *rule, check=True)

        printed = machines.run_with(second, connect_late, "wait until this node has quorum",
                                    "doctor", "--fix")
        assert "Done" not in printed
        assert "older than version 50 on n1" in printed
        assert f"copy {LOCAL_FILE}" in printed

        second.exec("tee", LOCAL_FILE, input=local_conf(first), check=True)
        second.cfsgate("doctor", "--fix")
        machines.agree([first, second], {"n1": 1, "n2": 2})
