# SPDX-License-Identifier: Apache-2.0
"""The cluster manager beside the original's tools: a join by the web API, and the calls that they make by ssh, under
the name `pvecm`."""
import json
import os
import subprocess

import pytest

import cfs
import cluster
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

WEB_API = os.path.join(os.path.dirname(cfs.HERE), "support", "web_api.py")
PASSWORD = "correct horse"


def install_pvecm(node):
    node.exec("ln", "-s", cfs.program("cfsgate"), "/run/pvecm", check=True)


def start_web_api(node):
    """Without ssh from then on."""
    node.spawn("/usr/bin/python3", WEB_API, PASSWORD, log="web")
    cluster.wait_for(lambda: node.exec("curl", "-sk", f"https://{node.address}:8006/").returncode == 0, 30,
                     "the web API answers")


def check_quorum_stayed(writer):
    """A node that waited for the new one would refuse hundreds of changes. corosync itself takes quorum away for a
    moment when votes change."""
    assert len(writer.errors) < 20, writer.errors


@pytest.mark.seconds(400)
def test_a_host_joins_by_the_web_api():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        refused = second.cfsgate("cluster", "join", "n1", "--web", check=False).stdout
        assert "check that pveproxy is running" in refused and "curl" not in refused, refused
        start_web_api(first)
        second.exec("rm", "/etc/home/.ssh/id", check=True)
        information = first.cfsgate("cluster", "join-info").stdout.strip()
        fingerprint = json.loads(first.cfsgate("cluster", "join-info", "--json").stdout)["fingerprint"]
        writer = machines.Writer(first)

        def join(*words, password=PASSWORD):
            done = second.cfsgate("cluster", "join", *words, input=password + "\n", check=False)
            return done.returncode, done.stdout

        other = fingerprint[:-2] + ("00" if fingerprint[-2:] != "00" else "11")
        for refused, text in (
                (join("n1", "--fingerprint", other), "does not match the expected one"),
                (join("n1", "--web"), f"if it is correct, add --fingerprint {fingerprint}"),
                (join(information, password="wrong"), "authentication failed for root@pam on 10.77.0.1"),
                (join(information, password=PASSWORD + "!"), "second factor"),
                (join(information, "--link1", "10.77.0.2"), "needs an address on each link")):
            assert refused[0] == 1 and text in refused[1], refused[1]
        # Nobody has got the password who was not known.
        assert first.log("web", 100000).count("POST") == 3

        # A failure behind the call that puts the node on the list takes it off again.
        second.exec("mount", "--bind", "/bin/false", "/usr/sbin/corosync", check=True)
        code, said = join("n1", "--fingerprint", fingerprint.lower())
        assert code == 1 and "All changes were rolled back" in said, said
        second.exec("umount", "/usr/sbin/corosync", check=True)
        # The API answers before corosync has reloaded.
        cluster.wait_for(lambda: machines.nodes(first) == {"n1": (1, True)}, 60, "n2 is removed")
        assert not os.path.exists(second.root + "/etc/corosync/authkey")

        code, said = join(information)
        assert code == 0, said
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert machines.has_all(second, writer.stop())
        check_quorum_stayed(writer)


@pytest.mark.seconds(200)
def test_pvecm_add_asks_at_the_terminal():
    """By the web API, unless --use_ssh is there. What is typed as the password is not shown."""
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        start_web_api(first)
        install_pvecm(second)
        ours, terminal = os.openpty()
        adding = second.spawn("/run/pvecm", "add", "n1", stdin=terminal, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        with adding.popen.stdout as output:
            said = b""
            for question, answer in ((b"(yes/no) ", b"yes\n"), (b"password for n1: ", PASSWORD.encode() + b"\n")):
                while not said.endswith(question):
                    letter = os.read(output.fileno(), 1)
                    assert letter, said
                    said += letter
                os.write(ours, answer)
            said += output.read()
        assert adding.wait(200) == 0, said
        assert b"fingerprint" in said and b"member of the cluster lab" in said
        assert os.read(ours, 1000) == b"yes\r\n"
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})


@pytest.mark.seconds(300)
def test_a_host_of_the_original_joins():
    """The calls of its `pvecm add --use_ssh`, one by one. The member never misses quorum, and the host gets its vote."""
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        install_pvecm(first)
        first.cfsgate("cluster", "create", "lab")
        writer = machines.Writer(first)

        def ssh(*words):
            return second.exec("ssh", "n1", "-o", "BatchMode=yes", *words, check=True).stdout

        assert ssh("/run/pvecm", "apiver") == "1\n"
        ssh("/run/pvecm", "addnode", "n2", "--force", "1", "--new_node_ip", second.address)
        assert machines.nodes(first) == {"n1": (1, True), "n2": (0, False)}
        second.exec("sh", "-ec", """
            mkdir -p /etc/corosync
            ssh n1 cat /etc/corosync/authkey >/etc/corosync/authkey
            ssh n1 cat /etc/pve/corosync.conf >/etc/corosync/corosync.conf
            systemctl stop cfsgated
            rm -r /var/lib/pve-cluster/*
            systemctl start corosync cfsgated""", check=True, timeout=100)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert machines.has_all(second, writer.stop())
        check_quorum_stayed(writer)


@pytest.mark.seconds(100)
def test_migrations_find_their_way():
    """`pvecm mtunnel`, as the management stack calls it."""
    with machines.Machines(1) as hosts:
        node = hosts[1]
        install_pvecm(node)

        def tunnel(*words, **options):
            return node.exec("/run/pvecm", "mtunnel", *words, **options).stdout

        assert tunnel(input="one\nquit\n") == "tunnel online\n"
        assert tunnel("-get_migration_ip") == "no ip\n"
        assert tunnel("-migration_network", "10.77.0.0/24", "-get_migration_ip") == "ip: '10.77.0.1'\n"
        with open(node.tree + "/datacenter.cfg", "w", encoding="ascii") as file:
            file.write("keyboard: de\nmigration: insecure,network=10.77.0.128/25\n")
        assert "no address in 10.77.0.128/25" in tunnel("--get_migration_ip", "1")
        node.exec("ip", "address", "add", "10.77.0.200/24", "dev", "lo", check=True)
        assert tunnel("--get_migration_ip", "1") == "ip: '10.77.0.200'\n"

        words = ("--run-command", "1", "--migration_network", "10.77.0.0/25", "--", "tr", "a-z", "A-Z")
        running = node.spawn("/run/pvecm", "mtunnel", *words, stdout=subprocess.PIPE)
        with running.popen.stdout as output:
            address, port = output.readline().decode().strip(), output.readline().decode().strip()
        assert address == "10.77.0.1" and 60000 <= int(port) < 60050
        client = "import socket, sys; s = socket.create_connection(sys.argv[1:]); s.sendall(b'some words');" \
                 "s.shutdown(socket.SHUT_WR); print(s.makefile().read())"
        assert node.exec("/usr/bin/python3", "-c", client, address, port).stdout == "SOME WORDS\n"
        assert running.wait() == 0


@pytest.mark.long
@pytest.mark.seconds(300)
def test_pvecm_add_copies_the_ssh_key_if_the_login_fails():
    """The real ssh-copy-id needs a password, so a script makes the login work instead."""
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        install_pvecm(second)
        second.exec("sh", "-ec", """
            mv /etc/home/.ssh/id /run/id
            mkdir /run/copy
            echo 'echo "$@" >/run/copied; mv /run/id /etc/home/.ssh/id' >/run/copy/ssh-copy-id
            sed -i '1i#!/bin/sh' /run/copy/ssh-copy-id
            chmod +x /run/copy/ssh-copy-id
            PATH=/run/copy:$PATH /run/pvecm add n1 --use_ssh""", check=True, timeout=200)
        assert second.exec("cat", "/run/copied").stdout == "root@n1\n"
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
