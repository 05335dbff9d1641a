# SPDX-License-Identifier: Apache-2.0
"""After undo, restore and merge, Proxmox VE's guests still start and migrate."""
import pytest

from harness import prerequisites, pve_cluster, pve_operations
from harness.pve_cluster import in_parallel
from harness.pve_comparison import run
from harness.recorded_operations import FUNCTIONS, STAND_INS

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1200)]


def configuration(node, vmid=100):
    return node.sh(f"cfsgate sync >/dev/null; cat /etc/pve/nodes/*/qemu-server/{vmid}.conf")


def refusal(node, *words):
    node.sh("cfsgate sync")
    done = node.exec("cfsgate", *words)
    assert done.returncode == 1, done.stdout
    return done.stdout


def migrate(pve, vmid, source, target):
    source.sh(f"qm migrate {vmid} {target.name} --online")
    assert pve.hosts_of(vmid) == [target.name]


def test_a_running_guest():
    def scenario(pve):
        first, second = pve.nodes
        pve.add_guest(100, first)
        for node in pve.nodes:
            node.sh("systemctl start pvestatd")
        # A first round can use the old key. If that said "running", it would count for 5 minutes.
        pve.wait(lambda: "pve-vm-9.0/100:" in first.sh("cat /etc/pve/.rrd"), 60, "it is reported")
        first.sh("qm start 100")
        before = configuration(first)
        first.sh("qm set 100 --memory 64 --cores 2 --onboot 1")
        second.sh("cfsgate sync; cfsgate undo --guest 100")
        assert configuration(first) == before
        migrate(pve, 100, first, second)
        assert "on n2: qm migrate 100 n1" in refusal(first, "undo", "--guest", "100")

        second.sh("cfsgate snapshot create good; qm set 100 --name other --memory 48")
        second.sh("cfsgate restore qemu-server/100.conf@good")
        assert configuration(first) == before
        migrate(pve, 100, second, first)

        first.sh("qm set 100 --tablet 1")  # hot-plugged
        plugged = configuration(first)
        pve.wait(lambda: "(running)" in second.exec(
            "cfsgate", "undo", "--guest", "100", "--dry-run").stdout, 60, "pvestatd reports it")
        assert "on n1 run: qm set 100 --" in refusal(second, "undo", "--guest", "100")
        assert configuration(first) == plugged
        first.sh("qm stop 100")
        pve.wait(lambda: first.exec("cfsgate", "undo", "--guest", "100").returncode == 0, 60,
                 "the stopped guest is changed")
        assert configuration(first) == before
        first.sh("qm start 100")
        migrate(pve, 100, first, second)

    assert not run(scenario, "cfsgate", 2, qdevice=False)


def test_a_web_edit_is_one_edit_of_the_web_user():
    def scenario(pve):
        first, second = pve.nodes
        pve.add_guest(100, first)
        before = configuration(first)
        first.sh("pveum user add kim@pve --password secret123; "
                 "pveum acl modify / --users kim@pve --roles Administrator; "
                 "systemctl start pvedaemon pveproxy")
        first.sh(FUNCTIONS + "login kim@pve secret123; "
                 "web PUT /nodes/n1/qemu/100/config name=web memory=64 onboot=1")
        assert configuration(second) != before
        assert "kim@pve" in second.sh("cfsgate history -n 1 nodes/n1/qemu-server/100.conf")
        second.sh("cfsgate undo --guest 100")
        assert configuration(first) == before
        first.sh("qm start 100")

    assert not run(scenario, "cfsgate", 2, qdevice=False)


def undo_each(operations, paths):
    def scenario(pve):
        node = pve[1]
        node.sh(STAND_INS + pve_operations.SETUP)
        wrong = []
        before = pve_operations.observe(node, paths)
        for command, refusal in operations:
            node.sh(FUNCTIONS + command)
            after = pve_operations.observe(node, paths)
            assert after != before, command
            done = node.exec("cfsgate", "undo", "/")
            print(f"exit {done.returncode}: {command}")
            if (done.returncode != 0) != bool(refusal) or (refusal or "") not in done.stdout:
                wrong.append(f"{command}: {done.stdout}")
            if done.returncode == 0:
                if changed := pve_operations.observe(node, paths) ^ before:
                    wrong.append(f"{command}: the undo leaves {sorted(changed)}")
                node.sh("cfsgate undo / --force")
            before = pve_operations.observe(node, paths)
            if changed := before ^ after:
                wrong.append(f"{command}: a refusal or a second undo leaves {sorted(changed)}")
        assert not wrong, "\n".join(wrong)

    assert not run(scenario, "cfsgate", 1, qdevice=False)


@pytest.mark.seconds(3000)
def test_an_undo_restores_the_api_responses_and_the_disks_or_refuses():
    undo_each(pve_operations.OPERATIONS, pve_operations.PATHS)


@pytest.mark.needs(prerequisites.proxmox_notifications)
def test_an_undo_restores_the_notification_settings_and_their_secrets():
    undo_each(pve_operations.NOTIFICATION_OPERATIONS, pve_operations.NOTIFICATION_PATHS)


def test_an_ha_guest():
    def scenario(pve):
        first, second = pve.nodes
        pve.add_guest(100, first)
        in_parallel(lambda node: node.sh("systemctl start pvestatd"), pve.nodes)
        pve.start_ha()
        first.sh("ha-manager set vm:100 --state stopped")
        pve.wait(lambda: not pve.hosts_of(100), 240, "HA has stopped the guest")
        assert "guest 100: HA " in second.sh("cfsgate undo ha/resources.cfg")
        pve.wait(lambda: pve.hosts_of(100), 240, "HA has started the guest")
        pve.wait(lambda: "HA shuts it down" in first.exec(
            "cfsgate", "undo", "ha/resources.cfg", "--dry-run").stdout, 60, "pvestatd reports it")
        assert "would make HA shut down guest 100" in refusal(first, "undo", "ha/resources.cfg")

        before = configuration(first)
        first.sh("qm set 100 --memory 64 --name other; cfsgate undo --guest 100")
        assert configuration(second) == before
        first.sh("ha-manager migrate vm:100 n2")
        pve.may_run_twice = {100}
        pve.wait(lambda: pve.hosts_of(100) == ["n2"], 240, "HA has migrated the guest")

    assert not run(scenario, "cfsgate", 2, qdevice=False)


def test_a_merged_guest():
    def scenario(pve):
        first, isolated = pve[1], pve[3]
        pve.add_guest(100, isolated)
        isolated.sh("qm start 100; systemctl start pvestatd")
        pve.partition([1, 2], [3])
        pve.wait_ring([3], quorate=False)
        isolated.sh("pvecm expected 1")
        pve.wait_writable([first, isolated])
        isolated.sh("qm set 100 --name forked --memory 64")
        forked = configuration(isolated)
        first.sh("pvesh create /pools --poolid kept")
        pve.heal()
        pve.wait(lambda: isolated.cluster_status()["forks"], 120, "n3 reports its fork")
        pve.wait_writable(pve.nodes)
        isolated.sh("cfsgate merge")
        assert configuration(first) == forked and "kept" in isolated.read("user.cfg")
        migrate(pve, 100, isolated, first)
        first.sh("qm stop 100; qm start 100")

    assert not run(scenario, "cfsgate", 3, qdevice=False)
