# SPDX-License-Identifier: Apache-2.0
"""The procedures of cluster.md for links, votes, corosync.conf and certificates, on real hosts."""
import re

import pytest

from harness import outcomes, profiles, scenarios
from harness.lab import PREREQUISITES, on_each
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def two_nodes(lab):
    return scenarios.start(lab, scenarios.two_nodes, "n1", "n2")


def running_setting(host, key):
    return host(f"corosync-cmapctl -g {key}").rpartition(" = ")[2]


def await_links(host, addresses, peers):
    """Waits until corosync uses these local addresses, and each connects it to all peers."""
    def is_connected():
        text = host("corosync-cfgtool -s")
        return (re.findall(r"addr\s*= (\S+)", text) == addresses
                and len(re.findall(r"\sconnected", text)) == peers * len(addresses))
    outcomes.wait_for(is_connected, f"{host} is connected on {addresses}")


def test_check_the_cluster(lab):
    two_nodes(lab)
    _, nodes, _ = follow(lab, "cluster.md#check-the-cluster")
    version = lab.hosts["n2"]("cfsgate --version").split()[-1]
    assert any(version in line and "n2" in line for line in nodes.splitlines()), nodes


def test_change_a_nodes_votes(lab):
    n1, n2 = two_nodes(lab)
    follow(lab, "cluster.md#change-a-nodes-votes")
    n2.cut_power()
    outcomes.await_cluster([n1], offline=["n2"])
    assert outcomes.votes(n1) == (2, 3)


# --- Links ---

def test_create_a_cluster_with_two_links(lab):
    lab.restore(scenarios.standalone_hosts)
    n1, n2 = lab.boot("n1", "n2")
    follow(lab, "cluster.md#test-a-network")
    scenarios.prepare_join(lab, n2, [n1])
    follow(lab, "cluster.md#create-a-cluster-with-two-links")
    await_links(n2, ["192.0.2.2", "10.10.10.2"], peers=1)
    n2("ip link set eth1 down")
    outcomes.await_cluster([n1, n2])


def test_add_change_and_remove_a_link(lab):
    nodes = scenarios.start(lab, scenarios.three_nodes, *scenarios.NODES)
    n2 = nodes[1]
    follow(lab, "cluster.md#add-a-link")
    await_links(n2, ["192.0.2.2", "10.10.10.2"], peers=2)
    assert running_setting(n2, "totem.interface.1.knet_link_priority") == "10"
    follow(lab, "cluster.md#change-a-link-address")
    await_links(n2, ["192.0.2.2", "10.10.10.22"], peers=2)
    follow(lab, "cluster.md#remove-a-link")
    await_links(n2, ["192.0.2.2"], peers=2)
    outcomes.await_cluster(nodes)


def test_use_a_separate_migration_network(proxmox):
    two_nodes(proxmox)
    assert "10.10.10.1" in follow(proxmox, "cluster.md#use-a-separate-migration-network")[-1]


# --- corosync.conf ---

def test_edit_corosync_conf(lab):
    nodes = two_nodes(lab)
    follow(lab, "cluster.md#edit-corosyncconf")
    assert [running_setting(host, "totem.token") for host in nodes] == ["5000", "5000"]
    outcomes.await_cluster(nodes)


def test_edit_corosync_conf_while_ha_is_active(proxmox):
    n1, n2 = nodes = two_nodes(proxmox)
    scenarios.add_guest(n2, 102)
    n1("printf 'vm: 102\\n\\tstate started\\n' >/etc/pve/ha/resources.cfg")
    outcomes.wait_for(lambda: n1.succeeds("""grep -q '"state":"active"' /etc/pve/nodes/n2/lrm_status
                                             grep -q vm:102 /etc/pve/ha/manager_status"""),
                      "HA is active")
    agents = [host.unit("pve-ha-lrm", "MainPID") for host in nodes]
    edit = "cfsgate cluster edit --file new.conf"
    n1("sed 's/^totem {/&\\n  token: 5000/' /etc/pve/corosync.conf >new.conf")
    assert n1.run(edit).returncode == 1
    assert "token: 5000" not in n1("cat /etc/pve/corosync.conf")
    n1(f"{edit} --rest-ha")
    assert running_setting(n2, "totem.token") == "5000"
    for host, agent in zip(nodes, agents):
        assert host.unit("pve-ha-lrm", "MainPID") not in ("0", agent)
        assert host.unit("pve-ha-crm") == "active"


def test_repair_corosync_conf(lab):
    n1, n2 = two_nodes(lab)
    n2("systemctl stop corosync; sed -i s/ring0_addr/ring0_adr/ /etc/corosync/corosync.conf")
    assert not n2.succeeds("systemctl start corosync")
    follow(lab, "cluster.md#repair-corosyncconf")
    outcomes.await_cluster([n1, n2])
    assert n2("cat /etc/corosync/corosync.conf") == n1("cat /etc/pve/corosync.conf")


# --- Certificates ---

def test_renew_a_certificate_and_replace_the_ca(lab):
    n1, n2 = nodes = two_nodes(lab)
    if lab.profile is profiles.DEBIAN:
        on_each(nodes, "apt install -y openssl")
    n1("rm /etc/pve/local/pve-ssl.pem")
    follow(lab, "cluster.md#renew-a-nodes-certificate")
    n2("cp /etc/pve/pve-root-ca.pem previous-ca.pem")
    follow(lab, "cluster.md#replace-the-cluster-ca")
    assert not n2.succeeds("openssl verify -CAfile previous-ca.pem /etc/pve/local/pve-ssl.pem")
    outcomes.assert_manageable(lab, nodes)


def test_updatecerts_repairs_a_node_that_an_earlier_version_joined(proxmox):
    _, n2 = nodes = two_nodes(proxmox)
    n2("""rm /etc/pve/local/ssh_known_hosts; echo start outdated >>/run/pveproxy.loads
        sed -i '/root@n2$/d' /etc/pve/priv/authorized_keys""")
    n2("cfsgate cluster updatecerts")
    outcomes.await_cluster(nodes)
    outcomes.assert_manageable(proxmox, nodes)
    assert n2("cfsgate cluster updatecerts").startswith("Nothing to do")


def test_commands_work_where_only_ssh_by_name_does(debian):
    n1, n2 = nodes = two_nodes(debian)
    key = outcomes.authkey(nodes)
    n1("mv .ssh/id_ed25519 .ssh/for-n2; cat >.ssh/config",
       f"Host n2\nHostName {n2.address}\nIdentityFile ~/.ssh/for-n2\n")
    assert not n1.succeeds(f"ssh -o BatchMode=yes root@{n2.address} true")
    n1("cfsgate cluster rekey")
    assert outcomes.authkey(nodes) != key
