# SPDX-License-Identifier: Apache-2.0
"""Guests migrate, fail over and boot no worse on cfsgate than on pmxcfs."""
import pytest

from harness import pve_cluster
from harness.pve_cluster import await_lrm_rounds, boot_with_ha
from harness.pve_comparison import compare

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1500),
              pytest.mark.separately, pytest.mark.lane("cluster")]

# Migrates a VM to n2, and is killed with its helpers before or after a call of the named function.
KILLED_MIGRATION = r"""
use PVE::CLI::qm;
my ($vmid, $when, $function) = @ARGV;
my $real = \&$function;
*$function = sub { $real->(@_) if $when eq "after"; syswrite(STDOUT, "killed\n"); kill(9, 0) };
setpgrp();
PVE::RPCEnvironment->setup_default_cli_env();
PVE::QemuMigrate->migrate("n2", undef, $vmid, {online => 1});
"""
# For each VM: where its migration ends, and the number of the node that then has its configuration.
MIGRATION_ENDS = {100: ("after", "PVE::QemuMigrate::phase1", 1),
                  101: ("after", "PVE::QemuMigrate::phase2_start_local_cluster", 1),
                  102: ("before", "PVE::QemuMigrate::phase3", 1),
                  103: ("after", "PVE::AbstractConfig::move_config_to_node", 2),
                  104: ("before", "PVE::QemuServer::vm_stop", 2)}


def test_live_migration():
    def scenario(pve):
        pve.add_guest(100, pve[1])
        pve[1].sh("qm start 100; qm migrate 100 n2 --online")
        assert pve.hosts_of(100) == ["n2"]
        pve[2].sh("systemctl restart pve-cluster")
        pve.wait_writable(pve.nodes)
        pve[2].sh("qm migrate 100 n1 --online")
        assert pve.hosts_of(100) == ["n1"]

    compare(scenario, count=2)


def test_a_migration_that_is_killed_and_unlocked_fences_nobody():
    def scenario(pve):
        pve.may_run_twice = set(MIGRATION_ENDS)
        for vmid, (when, function, _) in MIGRATION_ENDS.items():
            pve.add_guest(vmid, pve[1])
            pve[1].sh(f"qm start {vmid}")
            printed = pve[1].exec("perl", "-e", KILLED_MIGRATION, str(vmid), when, function,
                                  timeout=300).stdout
            assert "killed\n" in printed, printed
        # Only now, because the manager does not follow a migration that it has not ordered.
        pve.start_ha()
        await_lrm_rounds(pve, 2)
        for vmid, (_, _, owner) in MIGRATION_ENDS.items():
            pve[owner].sh(f"qm unlock {vmid}")
        assert pve.doubled_guests() == {101, 102, 103, 104}
        # A state sync that finds the leftovers has not caused them.
        for node in pve.nodes:
            node.sh("systemctl restart pve-cluster")
            pve.wait_writable(pve.nodes)
        await_lrm_rounds(pve, 14)  # until a paused target is reported, and then the watchdog's time
        for vmid, (_, _, owner) in MIGRATION_ENDS.items():
            if vmid in pve.doubled_guests():
                pve[3 - owner].sh(f"kill -9 $(cat /run/qemu-server/{vmid}.pid)")

    compare(scenario, count=2)


def test_isolated_node_is_fenced_and_its_guest_fails_over():
    def scenario(pve):
        pve.add_guest(100, pve[3])
        pve.start_ha()
        pve.partition([1, 2], [3])
        pve.wait(pve[3].fenced, 120, "the watchdog has fenced n3")
        pve[3].kill()
        pve.wait(lambda: pve.hosts_of(100), 300, "the guest runs again")
        pve.heal()
        boot_with_ha([pve[3]])
        await_lrm_rounds(pve, 3)

    compare(scenario)


def test_cluster_shuts_down_and_the_outdated_node_boots_first():
    def scenario(pve):
        pve.add_guest(100, pve[1])
        pve[1].sh("qm set 100 --onboot 1; pvesh create /nodes/localhost/startall")
        pve[1].sh("pvesh create /nodes/localhost/stopall")
        assert not pve.hosts_of(100)
        pve[1].sh("systemctl stop corosync; systemctl stop pve-cluster")
        pve[1].kill()
        pve.wait_writable([pve[2]])
        pve[2].sh("mv /etc/pve/nodes/n1/qemu-server/100.conf /etc/pve/qemu-server")
        pve[2].sh("systemctl stop pve-cluster; systemctl stop corosync")
        pve[3].sh("systemctl stop corosync; systemctl stop pve-cluster")
        pve[2].kill()
        pve[3].kill()

        starts = []
        for node in pve.nodes:
            node.boot()
            starts.append(node.spawn("pvesh", "create", "/nodes/localhost/startall"))
        pve.wait(lambda: not any(start.alive() for start in starts), 180, "startall has finished")
        if pve.hosts_of(100) != ["n2"]:
            pve.problems.add("guest 100 did not start on its new node")

    compare(scenario)


def test_shadow_mode_follows_a_migration_without_disturbing_pmxcfs():
    def scenario(pve):
        first = pve[1]
        pve.add_guest(100, first)
        writer = first.spawn("bash", "-ec", "while :; do date >/etc/pve/load; sleep 0.01; done")
        guest = first.spawn("bash", "-ec", "qm start 100; qm migrate 100 n2 --online")
        while guest.alive():
            if pve.daemon == "shadow":
                first.sh("cfsgate sync; cfsgate shadow status")
            else:
                guest.wait(300)
        assert guest.wait() == 0, first.log("spawn")
        if not writer.alive():
            pve.problems.add("a write failed")
        writer.end()
        path = "nodes/n2/qemu-server/100.conf"
        if pve.daemon == "shadow":
            for node in pve.nodes:
                pve.wait(lambda: node.sh(f"cfsgate sync >/dev/null; cfsgate cat {path}")
                         == node.read(path), 30, f"the shadow of {node.name} has the migration")

    compare(scenario, count=2, candidate="shadow")
