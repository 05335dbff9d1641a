# SPDX-License-Identifier: Apache-2.0
"""The procedures of install.md, migrate.md and upgrade.md, on real hosts."""
import pytest

from harness import outcomes, profiles, scenarios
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


def test_configure_the_daemon(debian):
    n1 = start(debian)
    previous = n1.unit("cfsgated", "MainPID")
    follow(debian, "install.md#configure-the-daemon")
    assert n1.unit("cfsgated", "MainPID") != previous
    assert program(debian, n1) == "/usr/bin/cfsgated"
    n1("sed -i '1i no-such-key = 1' /etc/cfsgate/cfsgate.conf")
    assert not n1.succeeds("cfsgated --check-start")


def test_restart_the_daemon(lab):
    n1 = start(lab)
    previous = n1.unit(lab.profile.unit, "MainPID")
    with outcomes.mount_is_kept(n1):
        follow(lab, "upgrade.md#restart-the-daemon", {"cfsgated": lab.profile.unit})
    assert n1.unit(lab.profile.unit, "MainPID") != previous


def test_downgrade_a_node(lab):
    n1 = start(lab)
    lab.offer_upgrade([n1])
    n1(f"ln -s {SHARE}/packages previous")
    scenarios.upgrade(lab, n1)
    assert n1("dpkg-query -W -f '${Version}' cfsgate").endswith(UPGRADE_SUFFIX)
    scenarios.add_guest(n1, 101)
    follow(lab, "upgrade.md#downgrade-a-node", None if lab.profile is profiles.DEBIAN else {
        "cfsgated": "pve-cluster",
        "./previous/cfsgate_*.deb": "./previous/cfsgate_*.deb ./previous/cfsgate-pmxcfs_*.deb"})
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
        follow(proxmox, "migrate.md#migrate-a-node", {"n1": host.name})
        assert program(proxmox, host) == "/usr/bin/cfsgated"
        outcomes.await_cluster(nodes)
        assert outcomes.guests(host) == {102: "n2"}
    outcomes.assert_manageable(proxmox, nodes)


@outcomes.known_defect("upgrading only the cfsgate package removes cfsgate-pmxcfs")
def test_upgrading_one_package_does_not_revert_to_pmxcfs(proxmox):
    n1 = start(proxmox)
    proxmox.offer_upgrade([n1])
    assert is_installed(n1, "cfsgate-pmxcfs")
    n1.run("apt install -y ./cfsgate_*.deb")  # A refusal is acceptable.
    outcomes.expect_fixed(is_installed(n1, "cfsgate-pmxcfs"))


@outcomes.known_defect("installing all packages removes pve-cluster, a conflict of cfsgate-pvecm")
def test_installing_all_packages_keeps_pve_cluster(proxmox):
    n1 = start(proxmox)
    assert is_installed(n1, "pve-cluster")
    n1.run("apt install -y ./cfsgate*.deb")  # A refusal is acceptable.
    outcomes.expect_fixed(is_installed(n1, "pve-cluster"))
