# SPDX-License-Identifier: Apache-2.0
"""`status` and `doctor` report faults that leave a node working, and nothing else."""
import json
import pathlib
import re
import signal

import pytest

import cfs
import cluster
import machines
from harness import findings

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(400)]

CONF = "/etc/corosync/corosync.conf"


def create_cluster(first, second):
    first.cfsgate("cluster", "create", "lab")
    second.cfsgate("cluster", "join", "n1", "--allow", "latency", "--allow", "loss")


def status(node):
    done = node.cfsgate("status", check=False)
    return done.returncode, done.stdout


def await_problem(node, text):
    """Both commands must fail with `text`. Returns all that they print."""
    cluster.wait_for(lambda: text in status(node)[1], 60, f"status reports '{text}'", every=0.5)
    code, output = status(node)
    doctor = node.cfsgate("doctor", check=False)
    assert (code, doctor.returncode) == (1, 1)
    assert re.search(f"^problem .*{text}", doctor.stdout, re.M), doctor.stdout
    return output + doctor.stdout


def await_health(node):
    cluster.wait_for(lambda: status(node)[0] == 0, 60, "the node is healthy", every=0.5)


def metric(node, name):
    return re.search(rf"^{name} (\d+)$", node.cfsgate("metrics").stdout, re.M)[1]


def test_a_rejected_reload_and_a_removed_node():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create_cluster(first, second)
        for votes in "231":
            second.exec("sh", "-c", f"cfsgate cluster votes n2 {votes} && cfsgate status",
                        check=True, timeout=200)

        local = pathlib.Path(second.root + "/etc/corosync/corosync.conf")
        good = local.read_text()
        # corosync records a syntax error differently than a change that it cannot apply.
        for old, new in (("nodelist {", "nodelist"), ("10.77.0.1", "10.77.0.9")):
            local.write_text(good.replace(old, new))
            first.exec("corosync-cfgtool", "-R", check=True)
            await_problem(second, "corosync rejected the last reload")
            assert metric(second, "cfsgate_corosync_conf_applied") == "0"
            assert status(first)[0] == 0
            with findings.shown(second, "reload-rejected") as finding:
                local.write_text(good)
                findings.run(second, findings.command(finding, "corosync-cfgtool"))
            await_health(second)
            assert metric(second, "cfsgate_corosync_conf_applied") == "1"

        first.cfsgate("cluster", "delnode", "n2")
        cluster.wait_for(lambda: "cluster clean" in status(second)[1], 60, "n2 advises cleaning")
        assert "force-quorum" not in status(second)[1]
        assert status(first)[0] == 0


def test_copies_of_corosync_conf_that_differ():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        node.cfsgate("cluster", "create", "lab")
        local = pathlib.Path(node.root + CONF)
        stored = pathlib.Path(node.tree + "/corosync.conf")
        good = local.read_text()
        local.write_text(good.replace("cluster_name: lab", "cluster_name: other"))
        assert status(node)[0] == 1
        await_problem(node, "names the cluster 'other', but /etc/pve/corosync.conf names 'lab'")
        local.unlink()
        assert "Cannot read corosync's configuration" in status(node)[1]
        local.write_text(good)
        assert status(node)[0] == 0

        for destroy in (lambda: stored.write_text(""), stored.unlink):
            destroy()
            assert status(node)[0] == 1
            await_problem(node, "/etc/pve/corosync.conf is empty or missing")
            findings.cure(node, "corosync-conf-lost", "cfsgate doctor")
            assert "cluster_name: lab" in stored.read_text() and status(node)[0] == 0


def test_doctor_fix_does_not_wait_in_vain():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create_cluster(first, second)
        local = pathlib.Path(second.root + CONF)
        good = local.read_text()
        version = machines.status(second)["config_version"]
        second.exec("systemctl", "stop", "corosync", check=True)
        cluster.wait_for(lambda: not machines.status(second)["quorate"], 30, "n2 has no quorum")
        local.write_text(good.replace(f"config_version: {version}", "config_version: 1"))
        keys = pathlib.Path(first.root + "/etc/home/.ssh/authorized_keys")
        authorized = keys.read_text()
        keys.write_text("")
        failed = second.cfsgate("doctor", "--fix", check=False)
        assert failed.returncode == 1
        assert "corosync has exited" in failed.stdout and "cannot be checked (n1:" in failed.stdout
        keys.write_text(authorized)
        second.cfsgate("doctor", "--fix")
        assert local.read_text() == good

        second.exec("systemctl", "stop", "corosync", check=True)
        cluster.wait_for(lambda: not machines.status(second)["quorate"], 30, "n2 has no quorum")
        first.kill()
        for number in (signal.SIGINT, signal.SIGTERM):
            printed = machines.run_until(second, number, "wait until this node has quorum",
                                         "doctor", "--fix")
            assert "interrupted while waiting" in printed

        second.exec("corosync-quorumtool", "-e", "1", check=True)
        cluster.wait_for(lambda: "Quorum is forced" in status(second)[1], 30, "n2 has quorum")
        assert "another node" not in status(second)[1]


@pytest.mark.long
def test_a_disconnected_link():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create_cluster(first, second)
        for node in hosts.nodes:
            node.exec("ip", "addr", "add", f"10.88.0.{node.number}/24", "dev", "eth0", check=True)
        first.cfsgate("cluster", "link-add", "1", "n1=10.88.0.1", "n2=10.88.0.2")
        assert status(first)[0] == status(second)[0] == 0
        second.exec("ip", "route", "add", "blackhole", "10.88.0.1", check=True)
        await_problem(first, "Link 1 to n2 is disconnected")
        with findings.shown(first, "link-down"):
            second.exec("ip", "route", "del", "blackhole", "10.88.0.1", check=True)
        await_health(first)


@pytest.mark.long
def test_a_dead_qdevice():
    with machines.Machines(3) as hosts:
        first, second, server = hosts.nodes
        server.exec("sh", "-ec", "mkdir -p /etc/corosync/qnetd; corosync-qnetd-certutil -i",
                    check=True)
        qnetd = server.spawn("corosync-qnetd", "-f", log="qnetd")
        create_cluster(first, second)
        first.cfsgate("cluster", "qdevice-setup", server.address)
        assert status(first)[0] == status(second)[0] == 0

        second.exec("systemctl", "stop", "corosync-qdevice", check=True)
        await_problem(second, "corosync-qdevice is not running")
        assert metric(second, "cfsgate_quorum_device_alive") == "0"
        second.exec("systemctl", "start", "corosync-qdevice", check=True)
        await_health(second)
        qnetd.end(signal.SIGKILL)
        await_problem(first, f"corosync-qnetd runs on {server.address}")
        with findings.shown(first, "qdevice-not-voting"):
            server.spawn("corosync-qnetd", "-f", log="qnetd")


def test_guests_under_a_former_host_name(daemon):
    def add_guest(node, vmid):
        pathlib.Path(daemon.path(f"nodes/{node}/qemu-server")).mkdir(parents=True, exist_ok=True)
        cfs.write(daemon.path(f"nodes/{node}/qemu-server/{vmid}.conf"), b"memory: 512\n")

    name = daemon.status()["node"]
    add_guest("former", 100)
    for command in ("status", "doctor"):
        done = daemon.client(command, check=False)
        assert done.returncode == 1 and f"cluster rename-node former {name}" in done.stdout
    add_guest(name, 101)
    assert daemon.client("status").returncode == 0
    warning, = json.loads(daemon.client("status", "--json").stdout)["warnings"]
    assert "1 guest is stored under nodes/former" in warning["text"]


@pytest.mark.long
def test_doctor_fixes_a_misspelled_node_name_and_a_value_that_corosync_rejects():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create_cluster(first, second)
        for mistake in ("s/name: n2/name: n22/", r"s/^totem {/&\n  token: 5s/"):
            second.exec("systemctl", "stop", "corosync", check=True)
            second.exec("sed", "-i", mistake, "/etc/corosync/corosync.conf", check=True)
            second.cfsgate("doctor", "--fix")
            machines.agree(hosts.nodes, {"n1": 1, "n2": 1})


@pytest.mark.long
def test_a_rejected_ssh_login_is_reported_and_not_retried():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create_cluster(first, second)
        keys = pathlib.Path(second.root + "/etc/home/.ssh/authorized_keys")
        authorized = keys.read_text()
        keys.write_text("")
        assert "SSH to n2 fails" in first.cfsgate("doctor", check=False).stdout
        assert "Warning: SSH to n2 fails" in status(first)[1]

        def connections():
            return second.log("ssh", 1 << 20).count("Child connection")
        before = connections()
        assert "Permission denied" in first.cfsgate("cluster", "catch-up", check=False).stdout
        assert 1 <= connections() - before <= 2

        keys.write_text(authorized)
        assert "root can log in" in first.cfsgate("doctor", check=False).stdout
        assert "SSH" not in status(first)[1]
