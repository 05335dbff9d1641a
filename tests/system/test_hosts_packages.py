# SPDX-License-Identifier: Apache-2.0
"""The procedures of install.md, migrate.md and upgrade.md, on real hosts."""
import json
import shutil

import pytest

import cfs
from harness import findings, outcomes, released_build, scenarios
from harness.host import SHARE
from harness.lab import PREREQUISITES, UPGRADE_SUFFIX
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def one_host(lab):
    scenarios.install_cfsgate(lab, lab.add("n1"))
    scenarios.add_guest(lab.hosts["n1"], 100)


def start(lab):
    lab.restore(one_host)
    return lab.hosts["n1"].boot()


def is_installed(host, package):
    return host(f"dpkg-query -W -f '${{Status}}' {package}", check=False).endswith(" installed")


def program(lab, host):
    return host(f"readlink /proc/{host.unit(lab.profile.unit, 'MainPID')}/exe")


def test_configure_the_daemon(lab):
    n1 = start(lab)
    previous = n1.unit(lab.profile.unit, "MainPID")
    follow(lab, "install.md#configure-the-daemon")
    assert n1.unit(lab.profile.unit, "MainPID") != previous
    assert program(lab, n1) == "/usr/bin/cfsgated"
    n1("sed -i '1i no-such-key = 1' /etc/cfsgate/cfsgate.conf")
    assert not n1.succeeds("cfsgated --check-start")


def test_restart_the_daemon(lab):
    n1 = start(lab)
    previous = n1.unit(lab.profile.unit, "MainPID")
    with outcomes.mount_is_kept(n1):
        follow(lab, "upgrade.md#restart-the-daemon")
    assert n1.unit(lab.profile.unit, "MainPID") != previous


def test_downgrade_a_node(lab):
    n1 = start(lab)
    lab.offer_upgrade([n1])
    n1(f"ln -s {SHARE}/packages previous")
    scenarios.upgrade(lab, n1)
    assert n1("dpkg-query -W -f '${Version}' cfsgate").endswith(UPGRADE_SUFFIX)
    scenarios.add_guest(n1, 101)
    follow(lab, "upgrade.md#downgrade-a-node")
    assert not n1("dpkg-query -W -f '${Version}' cfsgate").endswith(UPGRADE_SUFFIX)
    assert program(lab, n1) == "/usr/bin/cfsgated"
    assert outcomes.guests(n1) == {100: "n1", 101: "n1"}


def test_export_and_restore_a_config_db(proxmox):
    n1 = start(proxmox)
    follow(proxmox, "migrate.md#export-a-configdb")
    scenarios.add_guest(n1, 101)
    snapshots = follow(proxmox, "migrate.md#restore-a-configdb")[-1].split()
    assert outcomes.guests(n1) == {100: "n1"}
    previous, = (word for word in snapshots if word.startswith("before-config-db-"))
    assert "vm-101-disk-0" in n1(f"cfsgate show nodes/n1/qemu-server/101.conf@{previous}")


def test_choose_the_store_over_a_config_db(debian):
    n1 = start(debian)
    follow(debian, "migrate.md#export-a-configdb")
    scenarios.add_guest(n1, 101)
    n1("systemctl stop cfsgated; cp config.db /var/lib/pve-cluster/")
    assert not n1.succeeds("systemctl start cfsgated")
    follow(debian, "migrate.md#choose-between-the-store-and-configdb")
    assert outcomes.guests(n1) == {100: "n1", 101: "n1"}


def test_revert_and_migrate_a_cluster_node_by_node(proxmox):
    nodes = scenarios.start(proxmox, scenarios.two_nodes, "n1", "n2")
    for host in nodes:
        follow(proxmox, "migrate.md#revert-to-pmxcfs", {"n1": host.name})
        assert program(proxmox, host) != "/usr/bin/cfsgated"
        outcomes.await_cluster(nodes)
    scenarios.add_guest(nodes[1], 102)
    for host in nodes:
        host("rm -r pve.before pve-cluster.before")
        # pmxcfs has changed config.db, so the start replaces the state and posts a notice.
        follow(proxmox, "migrate.md#migrate-a-node",
               {"n1": host.name, "cfsgate status": "cfsgate acknowledge && cfsgate status"})
        assert program(proxmox, host) == "/usr/bin/cfsgated"
        outcomes.await_cluster(nodes)
        assert outcomes.guests(host) == {102: "n2"}
    outcomes.assert_manageable(proxmox, nodes)


# --- Install commands that the manual does not give ---

def released_host(lab):
    """Runs the packages of 56b277a."""
    shutil.copytree(released_build.second_packages(), lab.share / "released")
    n1, = lab.add("n1")
    n1(f"cd {SHARE}/released; apt install -y ./cfsgate_*.deb ./cfsgate-pmxcfs_*.deb")
    scenarios.add_guest(n1, 100)


def from_release(test):
    return pytest.mark.needs(released_build.missing_packages)(
        pytest.mark.seconds(released_build.BUILD_SECONDS + 900)(test))


def install_commands(test):
    # The hosts answer apt's questions with yes, so -y makes no difference.
    return pytest.mark.parametrize("command", [
        "apt install ./cfsgate_*.deb", "apt install ./cfsgate-pmxcfs_*.deb", "apt install ./*.deb",
        "dpkg -i cfsgate_*.deb", "dpkg -i cfsgate*.deb"])(test)


def check_upgrade(lab, setup, command):
    """Nothing is removed, also not by apt's later repairs, and the installed binary serves."""
    lab.restore(setup)
    n1 = lab.hosts["n1"].boot()
    lab.offer_upgrade([n1])
    pvecm = n1("sha256sum /usr/bin/pvecm")
    with outcomes.mount_is_kept(n1):
        n1(command)
        n1("apt-get check; apt-get --fix-broken install; apt-get dist-upgrade; apt-get autoremove")
    assert is_installed(n1, "cfsgate-pmxcfs") and is_installed(n1, "pve-cluster")
    assert "catch-up" in n1.unit("corosync", "ExecStartPre")
    assert program(lab, n1) == "/usr/bin/cfsgated"
    assert n1("sha256sum /usr/bin/pvecm") == pvecm
    assert outcomes.guests(n1) == {100: "n1"}
    return n1


@install_commands
def test_an_upgrade_does_not_revert_to_pmxcfs(proxmox, command):
    assert nfs_port(check_upgrade(proxmox, one_host, command)) == 12049


@from_release
@install_commands
def test_an_upgrade_from_the_release_does_not_revert_to_pmxcfs(proxmox, command):
    assert nfs_port(check_upgrade(proxmox, released_host, command)) == 2049


def test_downgrading_one_package_does_not_revert_to_pmxcfs(proxmox):
    n1 = start(proxmox)
    proxmox.offer_upgrade([n1])
    scenarios.upgrade(proxmox, n1)
    n1(f"apt install --allow-downgrades {SHARE}/packages/cfsgate_*.deb")
    assert is_installed(n1, "cfsgate-pmxcfs")
    assert program(proxmox, n1) == "/usr/bin/cfsgated"


def test_cfsgate_provides_pvecm_only_without_pve_cluster(proxmox):
    proxmox.clear()
    n1, = proxmox.add("n1")
    n1("apt install ./cfsgate*.deb; apt remove cfsgate-pvecm; apt install ./cfsgate-pvecm_*.deb")
    assert is_installed(n1, "pve-cluster") and n1("dpkg --verify pve-cluster") == ""
    assert n1.succeeds("test -f /usr/bin/pvecm -a ! -L /usr/bin/pvecm")
    n1("apt remove pve-cluster")
    assert n1("readlink /usr/bin/pvecm") == "cfsgate"
    n1("apt remove cfsgate-pvecm")
    assert not n1.succeeds("test -L /usr/bin/pvecm")


# --- The NFS port ---

def nfs_port(host):
    """The port of the export. The commands must find it without options."""
    host("cfsgate nfs ls")
    address = json.loads(host("cfsgate status --json"))["nfs"]["addresses"][0]
    return int(address.rpartition(":")[2])


def mount_unit_options(host):
    """What srv-pve.mount passes to mount.nfs. The hosts cannot mount NFS; test_package.py does."""
    host("cat >/sbin/mount.nfs; chmod +x /sbin/mount.nfs",
         '#!/bin/sh\necho "$4" >/run/mount-options\nexit 1\n')
    assert not host.succeeds("systemctl start srv-pve.mount")
    return set(host("cat /run/mount-options").split(","))


def test_a_mount_unit_of_an_export_that_is_off_is_to_be_disabled(debian):
    n1 = start(debian)
    for export, unit in (("nfs", "srv-pve.mount"), ("9p", "srv-pve9p.mount")):
        n1(f"sed -i '1i {export} = off' /etc/cfsgate/cfsgate.conf; systemctl restart cfsgated")
        n1(f"systemctl enable {unit}")
        findings.cure(n1, "mount-unit-stopped", "systemctl disable '.*'")


def test_an_installation_after_a_purge_leaves_port_2049_to_the_host(proxmox):
    n1 = start(proxmox)
    n1("apt remove cfsgate-pmxcfs; apt purge cfsgate")
    assert n1("ls /etc/cfsgate") == "cfsgate.conf.defaults"
    n1("apt install ./cfsgate_*.deb ./cfsgate-pmxcfs_*.deb")
    assert nfs_port(n1) == 12049
    n1("apt remove cfsgate-pmxcfs; apt purge cfsgate; dpkg --purge cfsgate-pmxcfs")
    assert not n1.succeeds("test -e /etc/cfsgate")


def test_a_migrated_node_leaves_port_2049_to_the_host(proxmox):
    n1 = start(proxmox)
    n1("ln -s /usr/lib/systemd/system/ssh.service "
       "/etc/systemd/system/multi-user.target.wants/nfs-server.service")
    assert n1("ss --listening --tcp --no-header sport = 2049") == ""
    assert {"port=12049", "mountport=12049"} <= mount_unit_options(n1)
    assert "NFS port" not in n1("cfsgate doctor")
    assert n1("dpkg --verify cfsgate") == "", "dpkg would ask about cfsgate.conf at each upgrade"

    n1("sed -i '1i nfs-port = 2049' /etc/cfsgate/cfsgate.conf; systemctl restart pve-cluster")
    assert nfs_port(n1) == 2049
    assert {"port=2049", "mountport=2049"} <= mount_unit_options(n1)
    assert "nfs-server.service both use TCP port 2049" in n1("cfsgate doctor")


def test_a_host_that_ran_cfsgated_keeps_its_nfs_port(debian):
    n1 = start(debian)
    n1("apt install ./cfsgate-pmxcfs_*.deb")
    assert n1.unit("pve-cluster") == "active"
    assert nfs_port(n1) == 2049


def test_the_audit_log_is_exempt_from_the_rate_limit(debian):
    n1 = start(debian)
    n1("printf 'RateLimitIntervalSec=1h\\nRateLimitBurst=10\\n' >>/etc/systemd/journald.conf; "
       "systemctl restart systemd-journald; systemctl restart cfsgated")
    n1("for i in $(seq 200); do echo x >/etc/pve/limited$i; done")
    cfs.wait_for(lambda: "limited200" in n1("journalctl -t cfsgate-audit"), "the last entry", 40, 1)
    assert n1("journalctl -t cfsgate-audit | grep -c limited") == "200"
