# SPDX-License-Identifier: Apache-2.0
"""A node of a running cluster gets another name, while files are written and high availability is active."""
import json
import os
import signal

import pytest

import cfs
import cluster
import machines
from test_cluster_breaks import killed_at_each_step
from test_cluster_ha import UNITS, processes, state_of, write

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]



@pytest.mark.seconds(600)
def test_a_node_gets_another_name_while_files_are_written():
    with machines.Machines(3) as hosts:
        first, second, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        for node in (second, third):
            node.cfsgate("cluster", "join", "n1")
        os.makedirs(first.tree + "/ha")
        write(first, "ha/resources.cfg", "vm: 100\n")
        write(first, "storage.cfg", "nfs: nas\n\tserver s\n\tnodes n1,n3\n")
        write(first, "nodes/n3/qemu-server/103.conf", "memory: 3\n")
        for node in hosts.nodes:
            node.exec("systemctl", "start", *UNITS, check=True)
        cluster.wait_for(lambda: all(state_of(node) == "active" for node in hosts.nodes), 60, "active agents")
        writer = machines.Writer(first, interval=0.02)
        rename = ("cluster", "rename-node", "n3", "alpha")

        refused = first.cfsgate(*rename, check=False)
        assert refused.returncode == 1 and "on n3: cfsgate cluster rename-node" in refused.stdout
        refused = third.cfsgate(*rename, check=False)
        assert refused.returncode == 1 and "--stop-ha" in refused.stdout
        assert "another member" in third.cfsgate("cluster", "rename-node", "n3", "n1", check=False).stdout

        printed = machines.run_until(third, signal.SIGINT, "restart cfsgated", *rename, "--rest-ha")
        assert "All changes were rolled back" in printed, printed
        assert third.exec("hostname").stdout == "n3\n"
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})
        assert machines.file_of(first, "/etc/pve/nodes/n3/qemu-server/103.conf") == b"memory: 3\n"
        assert len(processes(third)) == 2

        machines.run_until(third, signal.SIGKILL, "move the directory", *rename, "--rest-ha")
        third.cfsgate(*rename, "--rest-ha")
        assert third.exec("hostname").stdout == "alpha\n"
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "alpha": 1})
        assert sorted(os.listdir(second.tree + "/nodes")) == ["alpha", "n1", "n2"]
        assert os.readlink(third.tree + "/local") == "nodes/alpha"
        assert machines.file_of(first, "/etc/pve/nodes/alpha/qemu-server/103.conf") == b"memory: 3\n"
        assert machines.file_of(first, "/etc/pve/storage.cfg") == b"nfs: nas\n\tserver s\n\tnodes n1,alpha\n"
        for node in hosts.nodes:
            assert third.address in node.exec("getent", "hosts", "alpha").stdout
            assert node.exec("getent", "hosts", "n3").returncode != 0
        done = first.exec("openssl", "verify", "-verify_hostname", "alpha", "-CAfile", "/etc/pve/pve-root-ca.pem",
                          "/etc/pve/nodes/alpha/pve-ssl.pem")
        assert done.returncode == 0, done.stdout
        cluster.wait_for(lambda: os.path.exists(first.tree + "/nodes/alpha/lrm_status"), 60, "its agent goes on")
        assert "Nothing to do" in third.cfsgate(*rename).stdout

        written = writer.stop()
        assert len(written) > 100 and not writer.errors
        assert all(machines.has_all(node, written) for node in hosts.nodes)


def is_in_step(node):
    """Its daemon is there, with quorum and the cluster's tree, and no restart is under way."""
    if node.exec("pgrep", "--exact", "cfsgate|systemctl").returncode != 1:
        return False
    done = node.cfsgate("status", "--json", check=False)
    found = json.loads(done.stdout)["cluster"] if done.returncode == 0 else None
    return found and found["quorate"] and found["configuration"]["mode"] == "synced"


@pytest.mark.long
@pytest.mark.seconds(1500)
def test_a_renaming_that_was_killed_is_run_again():
    with machines.Machines(3) as hosts:
        first, second, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        for node in (second, third):
            node.cfsgate("cluster", "join", "n1")
        writers = [machines.Writer(node, interval=1) for node in (first, second)]
        rename = ("cluster", "rename-node")
        killed_at_each_step(third, (*rename, "n3", "alpha"), (*rename, "alpha", "n3"),
                            ready=lambda: is_in_step(third))
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})
        assert sorted(os.listdir(first.tree + "/nodes")) == ["n1", "n2", "n3"]
        written = [name for writer in writers for name in writer.stop()]
        assert not any(writer.errors for writer in writers)
        assert machines.has_all(third, written)
        print(f"{len(written)} acknowledged files, and none is lost")
