# SPDX-License-Identifier: Apache-2.0
"""One service with two names: with cfsgate-pmxcfs, cfsgated.service is pve-cluster.service."""
import shutil

import pytest

from harness import outcomes, released_build, scenarios
from harness.host import SHARE
from harness.lab import PREREQUISITES
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]

BOTH = "./cfsgate_*.deb ./cfsgate-pmxcfs_*.deb"
STAGE = "/run/cfsgate/alias-stage"
UNIT = "/etc/systemd/system/pve-cluster.service"
FAIL_STARTS = f"mkdir {UNIT}.d; printf '[Service]\\nExecStartPre=/bin/false\\n' >{UNIT}.d/fail.conf"


def from_release(test):
    return pytest.mark.needs(released_build.missing_fourth)(
        pytest.mark.seconds(released_build.BUILD_SECONDS + 900)(test))


def installed_host(lab):
    n1, = lab.add("n1")
    scenarios.install_cfsgate(lab, [n1])
    scenarios.add_guest(n1, 100)


def released_host(lab):
    """Runs the packages of 129cd1c5, which has two units."""
    shutil.copytree(released_build.fourth_packages(), lab.share / "fourth")
    n1, = lab.add("n1")
    n1(f"ln -s {SHARE}/fourth previous; cd previous; apt install {BOTH}")
    scenarios.add_guest(n1, 100)


def start(lab, setup=installed_host):
    lab.restore(setup)
    return lab.hosts["n1"].boot()


def assert_one_service(host):
    assert host.unit("cfsgated", "Id") == "pve-cluster.service"
    assert host.unit("pve-cluster") == "active"
    assert host("pidof -x cfsgated pmxcfs") == host.unit("pve-cluster", "MainPID")
    assert host(f"readlink /proc/{host.unit('cfsgated', 'MainPID')}/exe") == "/usr/bin/cfsgated"
    assert host("systemctl list-units --all --no-legend 'cfsgate-parked*'") == ""


def assert_config_db_follows(host, vmid):
    scenarios.add_guest(host, vmid)
    outcomes.wait_for(
        lambda: host.succeeds(f"grep -qs vm-{vmid}-disk /var/lib/pve-cluster/config.db*"),
        "config.db has the new guest", 30)


def assert_restart_is_a_handover(lab, host):
    previous = host.unit("pve-cluster", "MainPID")
    with outcomes.mount_is_kept(host):
        follow(lab, "upgrade.md#restart-the-daemon", {"pve-cluster": "cfsgated"})
    assert host.unit("pve-cluster", "MainPID") != previous
    assert_one_service(host)


def assert_reverted(host, guests):
    """pmxcfs serves the current files, and no command for cfsgated has an effect."""
    assert host.unit("cfsgated", "Id") == "cfsgated.service"
    assert outcomes.guests(host) == guests
    pmxcfs = host.unit("pve-cluster", "MainPID")
    assert host(f"readlink /proc/{pmxcfs}/exe") == "/usr/bin/bash"
    for verb in ("start", "restart", "stop"):
        host(f"systemctl {verb} cfsgated")
        assert (host.unit("cfsgated"), host.unit("pve-cluster", "MainPID")) == ("inactive", pmxcfs)
    host("systemctl stop pve-cluster; systemctl start cfsgated")
    assert host.unit("cfsgated") == "inactive"
    assert "apt install cfsgate-pmxcfs" in host("journalctl -u cfsgated")


def test_restarting_cfsgated_keeps_pve_cluster_the_mount_and_config_db(proxmox):
    n1 = start(proxmox)
    with outcomes.mount_is_kept(n1):
        follow(proxmox, "upgrade.md#restart-the-daemon", {"pve-cluster": "cfsgated"})
        assert n1.unit("pve-cluster") == "active"
    assert_config_db_follows(n1, 101)
    assert_one_service(n1)


def test_either_name_controls_the_service(proxmox):
    n1 = start(proxmox)
    assert n1("systemd-analyze verify --generators --man=no pve-cluster.service 2>&1") == ""
    n1("systemctl stop cfsgated")
    assert n1.unit("pve-cluster") == "inactive" and not n1.succeeds("findmnt /etc/pve")
    n1("systemctl disable cfsgated")
    assert n1("systemctl is-enabled cfsgated pve-cluster").split() == ["alias", "indirect"]
    n1("systemctl enable --now cfsgated")
    assert n1("systemctl is-enabled pve-cluster") == "enabled"
    assert_one_service(n1)

    n1("""mkdir /etc/systemd/system/cfsgated.service.d
        printf '[Service]\\nNice=3\\n' >/etc/systemd/system/cfsgated.service.d/nice.conf
        systemctl daemon-reload""")
    assert n1.unit("pve-cluster", "Nice") == "3"


def test_a_stop_cleans_up_if_systemd_loaded_the_unit_by_its_alias(debian):
    """systemd expands %n to the name that it loads first, but lists jobs by the main name."""
    n1 = start(debian)
    n1(f"""apt install {BOTH}; systemctl disable --now pve-cluster
        for unit in cfsgate-refuse-nfs cfsgate-shadow; do systemctl mask $unit; done
        mkdir /etc/systemd/system/cfsgated.service.d
        printf '[Service]\\nKillSignal=SIGKILL\\n' >/etc/systemd/system/cfsgated.service.d/kill.conf
        systemctl daemon-reload""")
    # cfsgate-limit-wait runs briefly after a stop, and its Before= keeps the unit loaded.
    outcomes.wait_for(
        lambda: n1("systemctl list-units --all --no-legend pve-cluster.service") == "",
        "systemd has unloaded pve-cluster")
    n1("systemctl start cfsgated; systemctl stop cfsgated")
    assert n1.unit("pve-cluster", "Result") == "signal"
    assert " /etc/pve " not in n1("cat /proc/1/mountinfo")


def test_journalctl_needs_the_main_name(proxmox):
    n1 = start(proxmox)
    n1("systemctl restart cfsgated; journalctl --sync")
    assert n1("journalctl --quiet -u cfsgated") == ""
    log = n1("journalctl -u cfsgated -u pve-cluster")
    assert f"[{n1.unit('cfsgated', 'MainPID')}]: " in log and "systemd[1]: Started" in log


def test_a_revert_removes_the_alias_and_keeps_cfsgated_from_starting(proxmox):
    n1 = start(proxmox)
    scenarios.add_guest(n1, 101)
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert_reverted(n1, {100: "n1", 101: "n1"})
    n1(f"systemctl start pve-cluster; apt install {BOTH}")
    assert_one_service(n1)


def test_a_revert_says_that_a_masked_pmxcfs_was_not_started(proxmox):
    n1 = start(proxmox)
    said = n1("systemctl mask pve-cluster; apt remove cfsgate-pmxcfs 2>&1")
    assert "no daemon serves /etc/pve now" in said
    n1("systemctl unmask pve-cluster; systemctl start pve-cluster")
    assert_reverted(n1, {100: "n1"})


def test_the_alias_outlives_the_pve_cluster_package(proxmox):
    n1 = start(proxmox)
    n1("apt remove pve-cluster")
    assert_one_service(n1)


def test_creating_the_alias_never_loses_the_state_of_the_running_service(proxmox):
    """Without the stage `parked`, each round has an even chance to make the service inactive."""
    n1 = start(proxmox)
    with outcomes.mount_is_kept(n1):
        for _ in range(8):
            # The order in which systemd saves units changes only when it is executed again.
            n1(f"echo separate >{STAGE}; systemctl daemon-reexec")
            assert n1.unit("cfsgated", "Id") == "cfsgated.service"
            n1("dpkg-reconfigure cfsgate-pmxcfs")
            assert_one_service(n1)


def test_unmasking_never_loses_the_state_of_the_running_service(proxmox):
    """Unless the alias is parked meanwhile, each round has an even chance to lose it."""
    n1 = start(proxmox)
    # An active unit that names the alias keeps it loaded.
    n1("systemd-run --property After=cfsgated.service sleep infinity")
    for _ in range(8):
        n1("systemctl daemon-reexec; systemctl mask pve-cluster")
        assert not n1.succeeds("systemctl start cfsgated")
        n1("systemctl unmask pve-cluster")
        assert_one_service(n1)


def test_a_masked_service_keeps_feeding_its_watchdog(proxmox):
    n1 = start(proxmox)
    n1("systemctl mask pve-cluster")
    last = n1.unit("pve-cluster", "WatchdogTimestampMonotonic")
    outcomes.wait_for(lambda: n1.unit("pve-cluster", "WatchdogTimestampMonotonic") != last,
                      "systemd accepts a notification", 70)
    assert n1.unit("pve-cluster") == "active"


def test_a_running_cfsgated_is_replaced_and_comes_back_after_a_revert(debian):
    n1 = start(debian)
    n1(f"apt install {BOTH}")
    assert_one_service(n1)
    assert_restart_is_a_handover(debian, n1)
    assert "systemctl enable --now cfsgated" in n1("apt remove cfsgate-pmxcfs")
    n1("systemctl enable --now cfsgated")
    assert n1.unit("cfsgated", "Id") == "cfsgated.service"
    assert outcomes.guests(n1) == {100: "n1"}


@pytest.mark.parametrize("obstacle", [FAIL_STARTS, f"ln -s /dev/null {UNIT}"],
                         ids=["failing", "masked"])
def test_cfsgated_keeps_serving_until_pve_cluster_can_start(debian, obstacle):
    n1 = start(debian)
    said = n1(f"{obstacle}; apt install {BOTH} 2>&1")
    assert "dpkg-reconfigure cfsgate-pmxcfs" in said
    assert (n1.unit("cfsgated", "Id"), n1.unit("cfsgated")) == ("cfsgated.service", "active")
    scenarios.add_guest(n1, 101)
    n1(f"rm -r {UNIT}*; dpkg-reconfigure cfsgate-pmxcfs")
    assert_one_service(n1)
    assert outcomes.guests(n1) == {100: "n1", 101: "n1"}


# --- From and to the release with two units ---

def run_as_cfsgated(host):
    """The outage of that release: the other unit takes over, and does not update config.db."""
    host("systemctl restart cfsgated")
    assert (host.unit("cfsgated"), host.unit("pve-cluster")) == ("active", "inactive")
    scenarios.add_guest(host, 101)


@from_release
@pytest.mark.parametrize("command", [
    f"apt install {BOTH}", "dpkg -i cfsgate_*.deb; dpkg -i cfsgate-pmxcfs_*.deb",
    "dpkg -i cfsgate-pmxcfs_*.deb; dpkg -i cfsgate_*.deb",
    f"dpkg --unpack {BOTH}; systemctl daemon-reload; dpkg --configure --pending"])
def test_an_upgrade_creates_the_alias_under_the_mount(proxmox, command):
    n1 = start(proxmox, released_host)
    with outcomes.mount_is_kept(n1):
        n1(command)
    assert_one_service(n1)
    assert_restart_is_a_handover(proxmox, n1)


@from_release
def test_an_upgrade_moves_the_daemon_from_cfsgated_to_pve_cluster(proxmox):
    n1 = start(proxmox, released_host)
    run_as_cfsgated(n1)
    scenarios.upgrade(proxmox, n1)
    assert_one_service(n1)
    assert_config_db_follows(n1, 102)
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert_reverted(n1, {100: "n1", 101: "n1", 102: "n1"})


@from_release
def test_a_revert_stops_a_cfsgated_that_is_still_a_unit_of_its_own(proxmox):
    n1 = start(proxmox, released_host)
    run_as_cfsgated(n1)
    n1(f"{FAIL_STARTS}; apt install {BOTH}; rm -r {UNIT}.d")
    assert (n1.unit("cfsgated", "Id"), n1.unit("cfsgated")) == ("cfsgated.service", "active")
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert not n1.succeeds(f"test -e {STAGE}")
    assert_reverted(n1, {100: "n1", 101: "n1"})


@from_release
def test_removing_the_unpacked_package_does_not_start_pmxcfs_beside_cfsgated(proxmox):
    n1 = start(proxmox, released_host)
    run_as_cfsgated(n1)
    said = n1("dpkg --unpack cfsgate-pmxcfs_*.deb; dpkg --remove cfsgate-pmxcfs 2>&1")
    assert "install cfsgate-pmxcfs again" in said
    assert (n1.unit("cfsgated"), n1.unit("pve-cluster")) == ("active", "inactive")
    n1(f"apt install {BOTH}")
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert_reverted(n1, {100: "n1", 101: "n1"})


@from_release
@pytest.mark.parametrize("is_stopped", [True, False], ids=["stopped", "running"])
def test_a_downgrade_removes_the_alias(proxmox, is_stopped):
    n1 = start(proxmox, released_host)
    scenarios.upgrade(proxmox, n1)
    scenarios.add_guest(n1, 101)
    if is_stopped:
        follow(proxmox, "upgrade.md#downgrade-a-node")
    else:
        n1(f"cd previous; apt install --allow-downgrades {BOTH}")
    assert (n1.unit("pve-cluster"), n1.unit("cfsgated")) == ("active", "inactive")
    assert_config_db_follows(n1, 102)
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert_reverted(n1, {100: "n1", 101: "n1", 102: "n1"})
