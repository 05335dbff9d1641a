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
        edited = local_conf(first).replace("model: net", "model: net\n    timeout: 12000")
        first.exec("tee", "/run/edited", input=edited, check=True)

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


def separate_with_newer_version(hosts):
    """n1 runs version 50. n2 has the majority and a stopped corosync, and n1 cannot send to it.
    Returns a function that ends the latter once n2 has quorum."""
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
    return connect_late


@pytest.mark.seconds(600)
def test_a_repair_takes_a_members_file_only_if_its_corosync_has_loaded_it():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        connect_late = separate_with_newer_version(hosts)
        loaded = local_conf(first)
        first.exec("sed", "-i", "s/^totem {/&\\n  token: 7000/", LOCAL_FILE, check=True)
        printed = machines.run_with(second, connect_late, "wait until this node has quorum",
                                    "doctor", "--fix")
        assert "Done" not in printed
        assert "older than version 50 on n1" in printed
        assert f"copy {LOCAL_FILE}" in printed

        first.exec("tee", LOCAL_FILE, input=loaded, check=True)
        assert f"used {LOCAL_FILE} of n1" in second.cfsgate("doctor", "--fix").stdout
        machines.agree([first, second], {"n1": 1, "n2": 2})
        assert machines.status(second)["config_version"] > 50


@pytest.mark.seconds(600)
def test_a_repair_without_ssh_waits_to_meet_the_member_that_it_could_not_check():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        connect_late = separate_with_newer_version(hosts)
        first.exec("truncate", "-s", "0", "/etc/home/.ssh/authorized_keys", check=True)
        printed = machines.run_with(second, connect_late, "wait until this node has quorum",
                                    "doctor", "--fix")
        assert "Done" not in printed, printed
        assert "cannot check n1 over SSH" in printed
        assert "corosync has exited" in printed


@pytest.mark.seconds(600)
def test_a_rollback_is_complete_without_a_member_that_has_died():
    with machines.Machines(3, catch_up=True) as hosts:
        first, second, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        third.cfsgate("cluster", "join", "n1")
        edited = local_conf(first).replace("totem {", "totem {\n  token: 3500")
        first.exec("tee", "/run/edited", input=edited, check=True)

        def lose_third(process):
            cluster.wait_for(lambda: local_conf(third).count("token: 3500"), 30, "n3 has the edit")
            third.kill()
            process.send(signal.SIGINT)

        edit = ("cluster", "edit", "--file", "/run/edited")
        printed = machines.run_with(first, lose_third, "apply corosync.conf", *edit)
        assert "All changes were rolled back" in printed, printed
        assert "Warning: n3 has missed the rollback" in printed and "pmxcfs" not in printed, printed
        assert "operation-unfinished" not in first.cfsgate("status", "--json", check=False).stdout
        assert "cannot check n3" in first.cfsgate("doctor", "--fix").stdout

        third.boot()
        hosts.start(third)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})
        assert "token: 3500" not in local_conf(third)
