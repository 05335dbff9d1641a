# SPDX-License-Identifier: Apache-2.0
"""Remedies that need systemd or OpenSSH, run unchanged on real hosts."""
import shutil

import pytest

import cfs
from harness import findings, outcomes, scenarios
from harness.clock import DAY
from harness.host import SHARE
from harness.lab import PREREQUISITES
from harness.manual import ANSWER_SSH_PROMPTS, follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]

CONF = "/etc/corosync/corosync.conf"
DATABASE = "/var/lib/pve-cluster/config.db"
SETTINGS = "/etc/cfsgate/cfsgate.conf"
# Replaces a certificate by one with the same subject and key that is valid for three days.
SHORTEN = """cd /etc/pve
openssl x509 -x509toreq -copy_extensions copy -in {0} -key {1} -out /run/request.pem
openssl x509 -req -copy_extensions copy -in /run/request.pem -days 3 -CA pve-root-ca.pem \\
    -CAkey priv/pve-root-ca.key -set_serial 7 -out /run/short.pem
cat /run/short.pem >{0}"""
NODE_CERTIFICATE = ("local/pve-ssl.pem", "local/pve-ssl.key")
CA_CERTIFICATE = ("pve-root-ca.pem", "priv/pve-root-ca.key")


def one_host(lab):
    scenarios.install_cfsgate(lab, lab.add("n1"))


@pytest.fixture
def n1(lab):
    lab.restore(one_host)
    return lab.boot("n1")[0]


def override(host, unit, *lines):
    host(f"mkdir -p /run/systemd/system/{unit}.service.d; "
         f"cat >/run/systemd/system/{unit}.service.d/test.conf; systemctl daemon-reload",
         "\n".join(["[Service]", *lines, ""]))


def test_an_edit_of_config_db(lab, n1):
    n1(f"""apt install sqlite3; sed -i '1i config-db = keep' {SETTINGS}; echo 1 >/etc/pve/edited
           systemctl restart {lab.profile.unit}""")
    sqlite = f"sqlite3 -cmd '.timeout 10000' {DATABASE}"
    cfs.wait_for(lambda: n1(sqlite, "SELECT data FROM tree WHERE name = 'edited';") == "1",
                 "config.db has the file", 60, every=0.5)
    n1(sqlite, "UPDATE tree SET data = '2' WHERE name = 'edited';")
    n1("date >/etc/pve/later")
    findings.cure(n1, "config-db-edited", "systemctl")
    assert n1("cat /etc/pve/edited") == "2"


def test_an_old_backup(lab, n1):
    shutil.copy(cfs.program("clock_shim.so"), lab.share)
    override(n1, lab.profile.unit, f"Environment=LD_PRELOAD={SHARE}/clock_shim.so",
             "Environment=CLOCK_BEHIND_FILE=/run/behind")
    n1(f"""apt install openssl; mkdir /srv/backups
           openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=backups -keyout backup.key \\
               -out backup.pem
           printf '%s\\n' 'certificate = /root/backup.pem' 'directory = /srv/backups' >>{SETTINGS}
           systemctl start cfsgate-backup; touch -d '3 days ago' /var/lib/pve-cluster/last-backup
           echo {DAY} >/run/behind; systemctl restart {lab.profile.unit}; rm /run/behind""")
    findings.cure(n1, "backup-old", "systemctl")


def test_a_mirror_that_has_stopped_or_hangs(n1):
    n1("""echo 1 >/etc/pve/mirrored; echo 'path = mirrored' >/etc/cfsgate/mirrors/web.conf
          systemctl start cfsgate-mirror@web; systemctl stop cfsgate-mirror@web""")
    findings.cure(n1, "mirror-behind", "systemctl start")
    n1("systemctl kill --signal STOP cfsgate-mirror@web; echo 2 >/etc/pve/mirrored")
    findings.cure(n1, "mirror-behind", "systemctl restart")
    assert n1("cat /run/cfsgate-mirrors/web/mirrored") == "2"
    n1("systemctl stop cfsgate-mirror@web")
    findings.cure(n1, "mirror-behind", "cfsgate mirror")
    n1("""echo 'pth = mirrored' >/etc/cfsgate/mirrors/typo.conf
          systemctl enable cfsgate-mirror@typo""")
    assert not n1.succeeds("systemctl start cfsgate-mirror@typo")
    n1("sed -i s/pth/path/ /etc/cfsgate/mirrors/typo.conf")
    findings.cure(n1, "mirror-behind", "systemctl start")


def test_guests_under_a_former_host_name(n1):
    n1("""mkdir -p /etc/pve/nodes/former/qemu-server
          echo 'memory: 512' >/etc/pve/nodes/former/qemu-server/100.conf""")
    findings.cure(n1, "guests-unowned", "cfsgate cluster")
    assert outcomes.guests(n1) == {100: "n1"}


@pytest.mark.long
def test_probes_that_no_timer_runs(n1):
    # A directory in the record's place keeps the checks of this test from renewing it.
    n1("""systemctl stop cfsgate-health.timer cfsgate-health.service
          rm -f /run/cfsgate/control.host-findings; mkdir /run/cfsgate/control.host-findings""")
    cfs.wait_for(lambda: "probes-outdated" in n1("cfsgate metrics"), "the probes age", 300, every=5)
    with findings.shown(n1, "probes-outdated"):
        n1("rmdir /run/cfsgate/control.host-findings; systemctl start cfsgate-health.timer")


def check_failing_start(host, fault, cause, repair):
    """The first `status` after the fault reports it, although the one before has just passed."""
    host(f"cfsgate status; {fault}; systemctl daemon-reload")
    done = host.run("cfsgate status")
    assert done.returncode == 1 and "would not start" in done.stdout and cause in done.stdout, done
    assert 'id="start-fails"' in host("cfsgate metrics")
    host(f"{repair}; systemctl daemon-reload; cfsgate status")


def test_status_checks_the_next_start_of_the_daemon(lab, n1):
    unit = lab.profile.unit.removesuffix(".service")
    program = "/usr/bin/" + ("pmxcfs" if unit == "pve-cluster" else "cfsgated")
    drop_in = f"/run/systemd/system/{unit}.service.d/test.conf"
    pid = n1.unit(unit, "MainPID")
    override(n1, unit)
    typo = (f"echo 'histroy-days = 9' >>{SETTINGS}", "histroy-days", f"sed -i '$d' {SETTINGS}")
    for fault in [
        typo,
        ("chmod o+w /var/lib/pve-cluster", "insecure", "chmod o-w /var/lib/pve-cluster"),
        ("mv /usr/bin/cfsgated .", f"{program}: No such file", "mv cfsgated /usr/bin"),
        (f"systemctl mask {unit}", "(masked)", f"systemctl unmask {unit}"),
        *((f"printf '%s\\n' {lines} >>{drop_in}", cause, f"sed -i '2,$d' {drop_in}")
          for lines, cause in [
              (f"ExecStart= 'ExecStart={program} -f --debgu'", "debgu"),
              (f"'Environment=\"A=-f --debgu\"' ExecStart= 'ExecStart={program} $A'", "debgu"),
              (f"ExecStart={program}", "(bad-setting)")]),
    ]:
        check_failing_start(n1, *fault)

    # A wrapper could start a second daemon, so it is not run.
    override(n1, unit, "ExecStart=", "ExecStart=/bin/sh -c 'touch /run/started'")
    with findings.shown(n1, "start-unchecked") as finding:
        assert "wrapper" in finding["summary"]
        check_failing_start(n1, *typo)
        n1("test ! -e /run/started")
        override(n1, unit)
    assert "cannot query systemd" in n1(
        "mkdir bin; ln -s /bin/false bin/systemctl; PATH=$PWD/bin:$PATH cfsgate status")
    # dpkg calls this script while the program is missing.
    n1("""mkdir -p p/DEBIAN
          printf '%s\\n' 'Package: p1' 'Version: 1' 'Architecture: all' >p/DEBIAN/control
          printf '#!/bin/sh\\ncfsgate status\\n' >p/DEBIAN/preinst; chmod 755 p/DEBIAN/preinst
          dpkg-deb --build p; mv /usr/bin/cfsgated .; dpkg -i p.deb; mv cfsgated /usr/bin""")
    assert n1.unit(unit, "MainPID") == pid


def test_status_checks_the_next_start_of_corosync(debian):
    _, n2 = scenarios.start(debian, scenarios.two_nodes, "n1", "n2")
    cfs.wait_for(lambda: n2.succeeds("cfsgate status"), "n2 is healthy", 60, every=0.5)
    since = n2("date +@%s.%6N")
    defaults = "/etc/default/corosync"
    for fault in [
        (f"echo 'COROSYNC_OPTIONS=\"-d\"' >>{defaults}", "usage", f"sed -i '$d' {defaults}"),
        ("systemctl mask corosync", "(masked)", "systemctl unmask corosync"),
        ("mv /var/lib/corosync .", "/var/lib/corosync", "mv corosync /var/lib"),
    ]:
        check_failing_start(n2, *fault)
    n2(f"cat >>{defaults}", 'COROSYNC_OPTIONS="-f \\\n  -d"\n')
    with findings.shown(n2, "start-unchecked"):
        n2(f"sed -i '/^COROSYNC_OPTIONS/,$d' {defaults}")
    n2("rm /etc/corosync/authkey; ! cfsgate status")
    assert "only if" in findings.cure(n2, "start-fails", "cfsgate cluster")["summary"]
    assert "exiting" not in n2(f"journalctl --sync; journalctl -t corosync --since {since}")


@pytest.mark.long
def test_the_timer_checks_the_next_start(n1):
    n1("cfsgate status; chmod o+w /var/lib/pve-cluster")
    cfs.wait_for(lambda: 'id="start-fails"' in n1("cfsgate metrics"), "the timer checks it", 330,
                 every=5)


def test_units_that_are_disabled_or_unchecked(lab, n1):
    n1(f"systemctl disable {lab.profile.unit}")
    findings.cure(n1, "unit-disabled", "systemctl enable")
    n1("systemctl enable cfsgate-mirror@web; ln -s /bin/false /usr/local/bin/systemctl")
    with findings.shown(n1, "unit-unchecked"):
        n1("rm /usr/local/bin/systemctl")


def test_a_restart_mounts_a_detached_mount_again(n1):
    n1("systemd-run --working-directory /etc/pve --service-type exec sleep 600; umount -l /etc/pve")
    findings.cure(n1, "mount-failed", "systemctl restart")


def test_expiring_certificates(n1):
    n1("apt install openssl; cfsgate cluster updatecerts")
    for files in (NODE_CERTIFICATE, CA_CERTIFICATE):
        n1(SHORTEN.format(*files))
        findings.cure(n1, "certificate-expiring", "cfsgate cluster")


def test_a_local_corosync_conf_that_is_missing_or_edited(lab):
    _, n2 = scenarios.start(lab, scenarios.two_nodes, "n1", "n2")
    good = n2(f"cat {CONF}")
    n2(f"rm {CONF}")
    findings.cure(n2, "corosync-conf-unreadable", "systemctl")
    assert n2(f"cat {CONF}") == good
    for edit in (r"s/^totem {/&\n  token: 4000/", "s/config_version: .*/config_version: 1/"):
        n2(f"sed -i '{edit}' {CONF}")
        findings.cure(n2, "corosync-conf-differs", "systemctl")
        assert n2(f"cat {CONF}") == good


def test_a_corosync_that_hangs(debian):
    _, n2 = scenarios.start(debian, scenarios.two_nodes, "n1", "n2")
    n2("systemctl kill -s STOP corosync")
    findings.cure(n2, "corosync-unresponsive", "systemctl kill")
    cfs.wait_for(lambda: n2.succeeds("cfsgate status"), "n2 is healthy again", 90, every=0.5)


def test_a_failed_login_between_debian_hosts(debian):
    n1, n2 = scenarios.start(debian, scenarios.two_nodes, "n1", "n2")
    n2("rm .ssh/authorized_keys")
    n1("cfsgate doctor", check=False)
    with findings.shown(n1, "ssh-failed") as finding:
        copy = ANSWER_SSH_PROMPTS + findings.command(finding, "ssh-copy-id")
        assert not n1.succeeds(copy), "Debian's sshd does not accept root's password"
        assert "authorized_keys" in finding["remedy"]
        n2("echo 'PermitRootLogin yes' >/etc/ssh/sshd_config.d/root.conf; systemctl reload ssh")
        n1(copy)
        n1(findings.command(finding, "cfsgate doctor"), check=False)


def test_a_failed_login_between_proxmox_ve_hosts(proxmox):
    n1, n2 = scenarios.start(proxmox, scenarios.two_nodes, "n1", "n2")
    n1("rm /etc/pve/nodes/n2/ssh_known_hosts; cfsgate doctor", check=False)
    with findings.shown(n1, "ssh-failed") as finding:
        for host in (n1, n2):
            host(findings.command(finding, "pvecm"))
        n1(findings.command(finding, "cfsgate doctor"), check=False)


def test_an_expiring_certificate_in_shadow_mode(proxmox):
    n1, = proxmox.add("n1")
    n1("systemctl restart pve-cluster")
    follow(proxmox, "shadow.md#enable-shadow-mode", output_varies=True)

    # The stand-in for pmxcfs writes config.db only when it stops.
    n1(SHORTEN.format(*NODE_CERTIFICATE) + "; systemctl restart pve-cluster")
    with findings.shown(n1, "certificate-expiring") as finding:
        n1(findings.command(finding, "pvecm"))
        n1("systemctl restart pve-cluster")
