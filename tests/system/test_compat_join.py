# SPDX-License-Identifier: Apache-2.0
"""Joining works with the programs of 56b277a on either side."""
import json

import pytest

import cfs
import machines
from harness import packages, released_build

pytestmark = [pytest.mark.long, pytest.mark.lane("cluster"),
              pytest.mark.needs(machines.why_not, released_build.missing_packages),
              pytest.mark.seconds(released_build.BUILD_SECONDS + 600)]


class MixedMachines(machines.Machines):
    """Two hosts, of which the one named `released` runs the programs unpacked in `root`."""

    def __init__(self, released, root):
        self.released = released
        self.released_root = root
        super().__init__(2)

    def program(self, node, name):
        if node.name != self.released:
            return super().program(node, name)
        return str(next(self.released_root.glob(f"usr/*bin/{name}")))


@pytest.mark.parametrize("released", ["n1", "n2"], ids=["released-member", "released-joiner"])
@pytest.mark.parametrize("transport", ["token", "ssh"])
def test_join(released, transport, tmp_path):
    cfs.run("dpkg-deb", "--extract", packages.find("cfsgate", released_build.second_packages()),
            tmp_path, check=True)
    with MixedMachines(released, tmp_path) as hosts:
        first, second = hosts.nodes
        for node in hosts.nodes:
            code = node.cfsgate("cluster", "join-info", "--protocol", check=False).returncode
            assert (code == 0) == (node.name != released)
        first.cfsgate("cluster", "create", "lab")
        for node, name in ((first, "in the cluster"), (second, "on the new node")):
            node.exec("mkdir", "-p", f"/etc/pve/nodes/{node.name}/qemu-server", check=True)
            node.cfsgate("put", f"nodes/{node.name}/qemu-server/100.conf", input=f"#{name}\n")
        member = "n1"
        if transport == "token":
            second.exec("rm", "/etc/home/.ssh/id", check=True)
            invited = first.cfsgate("cluster", "invite", "n2", "--json")
            member = json.loads(invited.stdout)["invitation"]

        # The VMID conflict shows that the new node has read the cluster's guest list.
        second.cfsgate("cluster", "join", member, "--keep-guests", "--renumber")
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        guests = json.loads(first.cfsgate("cat", ".vmlist").stdout)["ids"]
        assert {vmid: one["node"] for vmid, one in guests.items()} == {"100": "n1", "101": "n2"}
        assert (machines.file_of(first, "/etc/corosync/authkey")
                == machines.file_of(second, "/etc/corosync/authkey"))
