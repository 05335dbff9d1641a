# SPDX-License-Identifier: Apache-2.0
"""The original's own tools and Perl modules, unmodified, with our daemon in the place of its own.

CFSGATE_PEER_ROOT names the directory below which its packages are unpacked (usr/bin/pvecm, usr/share/perl5/PVE,
the library of PVE::IPCC and whatever else they load); on a host that has them installed it is "/".
"""
import os
import re

import pytest

import cfs
import cluster
import machines
from harness import prerequisites, proxmox_tools

STACK = os.path.join(os.path.dirname(cfs.HERE), "support", "stack.pl")

pytestmark = [
    pytest.mark.needs(machines.why_not),
    pytest.mark.pmxcfs,
    pytest.mark.needs(prerequisites.proxmox_tools),
    pytest.mark.seconds(400),  # for keys of 4096 bits
]


def tool(node, *words, code=0, timeout=200, **options):
    """Runs one of the tools; its output."""
    done = node.exec(*words, timeout=timeout, **options)
    assert done.returncode == code, f"{node.name}: {words}: {done.returncode}: {done.stdout}"
    return done.stdout


def stack(node, *words):
    """The last line: others may complain of the system log, which a node does not have."""
    return tool(node, "perl", STACK, *words).splitlines()[-1]


@pytest.fixture(name="hosts", scope="module")
def _hosts():
    with machines.Machines(2) as hosts:
        for node in hosts.nodes:
            proxmox_tools.install(node)
        tool(hosts[1], "pvecm", "updatecerts")
        yield hosts


def test_modules(hosts):
    """Files, locks, guests, values, log, metrics and tickets."""
    node = hosts[1]
    for path, text in (("qemu-server/100.conf", "name: web\ntags: a;b\n[old]\nname: x\n"),
                       ("lxc/101.conf", "name: db\n")):
        cfs.write(f"{node.tree}/nodes/n1/{path}", text.encode())
    cfs.write(f"{node.tree}/empty.cfg", b"")
    assert stack(node, "all") == "a forged one"
    for name in ("nodes/n1/qemu-server/100.conf", "nodes/n1/lxc/101.conf"):
        os.remove(f"{node.tree}/{name}")


def test_users_and_tokens(hosts):
    node = hosts[1]
    tool(node, "pveum", "user", "add", "alice@pve", "--comment", "a test")
    assert "alice@pve" in tool(node, "pveum", "user", "list")
    tool(node, "pveum", "acl", "modify", "/", "--users", "alice@pve", "--roles", "PVEAuditor")
    made = tool(node, "pveum", "user", "token", "add", "alice@pve", "test")
    value = re.search(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", made)[0]
    assert stack(node, "token", f"alice@pve!test={value}") == "alice@pve!test"
    wrong = value[:-1] + ("0" if value[-1] != "0" else "1")
    assert "invalid token value" in node.exec("perl", STACK, "token", f"alice@pve!test={wrong}").stdout
    tool(node, "pveum", "user", "delete", "alice@pve")
    assert "alice@pve" not in tool(node, "pveum", "user", "list")


def test_a_cluster_is_made_joined_and_left(hosts):
    first, second = hosts.nodes
    tool(first, "pvecm", "create", "lab")
    cluster.wait_for(lambda: first.ring() == (True, 1), 60, "the first host has quorum")
    assert re.search(r"Name: +lab\n", tool(first, "pvecm", "status"))
    tool(second, "pvecm", "add", "n1", "--use_ssh", "1")
    cluster.wait_for(lambda: second.ring() == (True, 2), 60, "both are one ring")
    names = [line.split()[2] for line in tool(second, "pvecm", "nodes").splitlines()
             if re.match(r" +\d+ +\d", line)]
    assert sorted(names) == ["n1", "n2"]
    stack(first, "set", "green")
    cluster.wait_for(lambda: stack(second, "get", "n1") == "green", 30, "the other has the value")
    tool(second, "pvecm", "updatecerts", "--force")
    assert os.path.exists(f"{first.tree}/nodes/n2/pve-ssl.pem")

    tool(second, "systemctl", "stop", "pve-cluster", "corosync")
    tool(first, "pvecm", "expected", "1")
    cluster.wait_for(lambda: first.ring() == (True, 1), 60, "the first has quorum by itself")
    tool(first, "pvecm", "delnode", "n2")
    assert "n2" not in cfs.read(f"{first.tree}/corosync.conf").decode()
