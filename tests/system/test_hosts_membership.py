# SPDX-License-Identifier: Apache-2.0
"""The procedures of cluster.md that add, remove and rename nodes, on real hosts."""
import json

import pytest

from harness import outcomes, profiles, scenarios
from harness.lab import PREREQUISITES
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def two_nodes_and_a_host(lab):
    members = scenarios.start(lab, scenarios.two_nodes, "n1", "n2")
    return [*members, *lab.boot("n3")]


def three_nodes(lab):
    return scenarios.start(lab, scenarios.three_nodes, *scenarios.NODES)


# --- Joining ---

def test_join_with_a_token(lab):
    n1, n2, n3 = two_nodes_and_a_host(lab)
    assert not n3.succeeds("ssh -o BatchMode=yes root@192.0.2.1 true")
    token = n1("cfsgate cluster invite n3 | grep -o 'cfsgate-invitation:[^ ]*'")
    follow(lab, "cluster.md#revoke-a-join-token", {"n4": "n3"})
    assert n3.run("cfsgate cluster join -", token).returncode == 1
    assert outcomes.node_list(n1) == {"n1", "n2"}

    follow(lab, "cluster.md#join-with-a-token", {"n4": "n3"})
    scenarios.finish_join(lab, n3)
    outcomes.await_cluster([n1, n2, n3])
    outcomes.assert_manageable(lab, [n1, n2, n3])


def test_join_with_the_join_information(lab):
    n1, n2, n3 = two_nodes_and_a_host(lab)
    scenarios.prepare_join(lab, n3, [n1, n2])
    follow(lab, "cluster.md#join-with-the-join-information")
    outcomes.await_cluster([n1, n2, n3])


def test_join_a_node_that_has_guests(proxmox):
    n1, n2, n3 = two_nodes_and_a_host(proxmox)
    scenarios.add_guest(n1, 100, "local-lvm")
    scenarios.add_guest(n3, 103)
    scenarios.prepare_join(proxmox, n3, [n1, n2])
    follow(proxmox, "cluster.md#join-a-node-that-has-guests", {"n2": "n3"})
    outcomes.await_cluster([n1, n2, n3])
    assert outcomes.guests(n2) == {100: "n1", 103: "n3"}
    # Only a blank line ends a section.
    sections = {text.split()[1]: text for text in n2("cat /etc/pve/storage.cfg").split("\n\n")}
    assert list(sections) == ["local", "local-lvm", "shared"]
    assert "nodes n3" in sections["shared"] and "nodes" not in sections["local-lvm"]


def test_a_node_that_was_off_catches_up(lab):
    """It needs SSH before corosync starts, to get the new node list and authkey."""
    n1, n2, n3 = three_nodes(lab)
    n3.power_off()
    outcomes.await_cluster([n1, n2], offline=["n3"])
    n1("cfsgate cluster votes n1 2")
    n1("cfsgate cluster rekey --allow absent")
    n3.boot()
    outcomes.await_cluster([n1, n2, n3])
    outcomes.authkey([n1, n2, n3])
    assert outcomes.votes(n3) == (4, 4)


def test_a_joined_node_works_without_further_commands(proxmox):
    n1, n2, n3 = two_nodes_and_a_host(proxmox)
    scenarios.prepare_join(proxmox, n3, [n1, n2])
    follow(proxmox, "cluster.md#join-over-ssh", {"192.0.2.1": "root@192.0.2.1"}, only=["n3"])
    outcomes.await_cluster([n1, n2, n3])
    outcomes.assert_manageable(proxmox, [n1, n2, n3])


# --- Removing ---

def test_leave_the_cluster(lab):
    n1, n2, n3 = three_nodes(lab)
    scenarios.add_guest(n1, 100, "local-lvm")
    scenarios.add_guest(n3, 103, "local-lvm")
    key = outcomes.authkey([n1, n2, n3])
    follow(lab, "cluster.md#leave-the-cluster")
    outcomes.await_cluster([n1, n2])
    outcomes.assert_standalone(n3)
    assert (outcomes.guests(n2), outcomes.guests(n3)) == ({100: "n1"}, {103: "n3"})
    assert outcomes.authkey([n1, n2]) != key
    assert n3("cat /etc/pve/pve-root-ca.pem") != n1("cat /etc/pve/pve-root-ca.pem")
    outcomes.assert_manageable(lab, [n1, n2])
    outcomes.assert_manageable(lab, [n3])
    assert can_log_in(n2, n1) and not can_log_in(n3, n1) and not can_log_in(n3, n2)


def test_delete_and_clean_a_node(lab):
    n1, n2, n3 = three_nodes(lab)
    scenarios.add_guest(n3, 103, "local-lvm")
    follow(lab, "cluster.md#delete-a-node-from-the-node-list")
    outcomes.await_cluster([n1, n2])
    assert outcomes.guests(n1) == {103: "n3"}
    assert not outcomes.is_writable(n3)
    follow(lab, "cluster.md#clean-a-removed-node")
    n3.reboot()
    outcomes.assert_standalone(n3)
    outcomes.await_cluster([n1, n2])
    assert n3.unit("corosync") != "failed"


def test_replace_a_dead_node_by_one_of_the_same_name(lab):
    n1, n2, n3 = three_nodes(lab)
    scenarios.add_guest(n3, 103)
    n3.cut_power()
    outcomes.await_cluster([n1, n2], offline=["n3"])
    outcomes.await_links_down(n1, n3)
    follow(lab, "cluster.md#replace-a-dead-node")
    outcomes.await_cluster([n1, n2])

    scenarios.install_cfsgate(lab, lab.add("n3"))
    if lab.profile is profiles.DEBIAN:
        for member in (n1, n2):
            follow(lab, "debian.md#reuse-a-removed-nodes-address", {"n1": member.name})
    scenarios.join(lab, n3, [n1, n2])
    assert outcomes.guests(n3) == {103: "n1"}
    outcomes.assert_manageable(lab, [n1, n2, n3])
    follow(lab, "cluster.md#rotate-the-cluster-keys")
    outcomes.await_cluster([n1, n2, n3])


def remove_and_boot_again(lab):
    n1, n2, n3 = three_nodes(lab)
    n3.power_off()
    outcomes.await_cluster([n1, n2], offline=["n3"])
    for member in (n1, n2):
        member("sed -i --follow-symlinks 's/root@n3$/a former name/' .ssh/authorized_keys")
    outcomes.await_links_down(n1, n3)
    follow(lab, "cluster.md#replace-a-dead-node")
    n3.boot()
    outcomes.await_cluster([n1, n2])
    assert not outcomes.is_writable(n3)
    return n1, n3


def can_log_in(source, target):
    return source.succeeds(
        f"ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new root@{target.address} true")


def test_a_removed_node_is_locked_out(lab):
    n1, n3 = remove_and_boot_again(lab)
    n2 = lab.hosts["n2"]
    assert can_log_in(n2, n1) and not can_log_in(n3, n1) and not can_log_in(n3, n2)
    follow(lab, "cluster.md#clean-a-removed-node")
    outcomes.assert_standalone(n3)


def test_remove_keeps_and_reports_a_key_that_a_member_shares(debian):
    n1, n2, n3 = three_nodes(debian)
    for name in ("id_ed25519", "id_ed25519.pub"):
        n2(f"cat >.ssh/{name}", n3(f"cat .ssh/{name}") + "\n")
    n3.power_off()
    outcomes.await_cluster([n1, n2], offline=["n3"])
    output = n1("cfsgate cluster remove n3")
    assert "n3 can still log in as root on n1, n2" in output
    assert n2("ssh-keygen -lf .ssh/id_ed25519.pub").split()[1] in output
    assert can_log_in(n2, n1)


# --- Loss of quorum ---

def lose_majority(n1, *others):
    for host in others:
        host.cut_power()
    outcomes.wait_for(lambda: outcomes.votes(n1) == (1, 3) and outcomes.online(n1) is None,
                      "n1 has lost quorum")
    assert not outcomes.is_writable(n1)
    outcomes.await_links_down(n1, *others)


def test_force_quorum_until_the_nodes_return(lab):
    n1, n2, n3 = three_nodes(lab)
    lose_majority(n1, n2, n3)
    follow(lab, "cluster.md#force-quorum")
    scenarios.add_guest(n1, 100)
    lab.boot("n2", "n3")
    outcomes.await_cluster([n1, n2, n3])
    assert outcomes.guests(n3) == {100: "n1"}
    assert outcomes.votes(n1) == (3, 3)


def test_remove_a_lost_majority(lab):
    n1, n2, n3 = three_nodes(lab)
    scenarios.add_guest(n2, 102)
    scenarios.add_guest(n3, 103)
    outcomes.await_cluster([n1, n2, n3])
    lose_majority(n1, n2, n3)
    follow(lab, "cluster.md#remove-a-lost-majority")
    n1.reboot()
    outcomes.await_cluster([n1])
    assert outcomes.guests(n1) == {102: "n1", 103: "n1"}


# --- Renaming ---

def rename(lab):
    n1, n2, n3 = three_nodes(lab)
    scenarios.add_guest(n3, 103)
    follow(lab, "cluster.md#rename-a-node")
    assert n3("hostname") == "alpha"
    outcomes.await_cluster([n1, n2, n3])
    return n1, n2, n3


def test_rename_a_node(lab):
    n1, n2, n3 = rename(lab)
    outcomes.assert_manageable(lab, [n1, n2, n3])
    assert outcomes.guests(n1) == {103: "alpha"}
    assert n1("getent hosts alpha").split()[0] == n3.address
    n3.reboot()
    outcomes.await_cluster([n1, n2, n3])
    assert "alpha" in json.loads(n1("cat /etc/pve/.members"))["nodelist"]


def test_ha_services_use_the_new_name(proxmox):
    _, _, n3 = rename(proxmox)
    started = int(n3.unit("pve-ha-lrm", "ActiveEnterTimestampMonotonic"))
    daemon_restarted = int(n3.unit("pve-cluster", "InactiveExitTimestampMonotonic"))
    assert started > daemon_restarted
