# SPDX-License-Identifier: Apache-2.0
"""The Debian packages on a clean Debian with systemd, in a guest kernel.

Takes the packages that scripts/package has made here, from the directory CFSGATE_PACKAGES or from
packages/ in the build directory.
"""
import json
import os
import re
import shutil
import sqlite3
import subprocess

import pytest

import cfs
import debian_guest
from harness import findings, manual, packages, prerequisites, released_build

APT = "apt-get install --yes --no-install-recommends"
STATE = "/var/lib/pve-cluster"
DIVERSIONS = "dpkg-divert --list '*pmxcfs*' '*pve*'"


def why_not():
    return packages.missing() or debian_guest.missing()


pytestmark = [pytest.mark.package, pytest.mark.needs(why_not), pytest.mark.lane("guest"),
              pytest.mark.seconds(900), pytest.mark.separately]


# --- Packages ---

def make_config_db(path, name, content):
    """A database of the original with one file."""
    with sqlite3.connect(path) as database:
        database.execute("CREATE TABLE tree (inode INTEGER PRIMARY KEY NOT NULL, parent INTEGER NOT NULL"
                         " CHECK(typeof(parent)=='integer'), version INTEGER NOT NULL, writer INTEGER"
                         " NOT NULL, mtime INTEGER NOT NULL, type INTEGER NOT NULL, name TEXT NOT NULL,"
                         " data BLOB)")
        database.execute("INSERT INTO tree VALUES (0,0,2,0,1700000000,8,'__version__',NULL)")
        database.execute("INSERT INTO tree VALUES (2,0,2,0,1700000000,8,?,?)", (name, content))
    database.close()


def files_of(path):
    database = sqlite3.connect(path)
    try:
        return dict(database.execute("SELECT name, data FROM tree WHERE inode != 0 AND name != 'cluster-id'").fetchall())
    finally:
        database.close()


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """What the guests see at /host: the packages, the same with a higher version, the stand-in."""
    assert why_not() is None, why_not()
    path = str(tmp_path_factory.mktemp("packages"))
    for name in ("cfsgate", "cfsgate-pmxcfs"):
        shutil.copy(packages.find(name), f"{path}/{name}.deb")
        packages.repack(f"{path}/{name}.deb", f"{path}/{name}-next.deb", "+next")
    for version in ("9.0", "9.1", "9.2"):
        packages.build_pve_cluster(f"{path}/original-{version}.deb", version)
    make_config_db(f"{path}/config.db", "datacenter.cfg", b"keyboard: de\n")
    return path


@pytest.fixture
def host(folder):
    """A clean system, booted."""
    with debian_guest.DebianGuest(debian_guest.disk(packages.find("cfsgate")), folder) as guest:
        yield Host(guest)
        # For whoever reads of a failure.
        if guest.process and guest.process.poll() is None:
            print(guest.run("journalctl -b --no-pager -u cfsgated -u pve-cluster -u srv-pve.mount"
                            " | tail -n 60").stdout)


class Host:
    """What the tests ask of the guest."""

    def __init__(self, guest):
        self.guest = guest

    def __call__(self, script, timeout=600):
        """Runs it; its output. Fails if it fails."""
        done = self.guest.run(f"set -e -o pipefail\n{script}", timeout=timeout)
        assert done.returncode == 0, f"{script}: exit {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def fails(self, script):
        return self.guest.run(script, timeout=600).returncode != 0

    def refuses(self, script):
        """What it says; it must fail."""
        done = self.guest.run(f"{script} 2>&1", timeout=600)
        assert done.returncode != 0, done.stdout
        return done.stdout

    def property(self, unit, name):
        return self(f"systemctl show --property {name} --value {unit}")

    def number(self, unit, name):
        return int(self.property(unit, name))

    def state(self, unit):
        return self.property(unit, "ActiveState")

    def await_state(self, unit, state, seconds=60):
        cfs.wait_for(lambda: self.state(unit) == state, f"{unit} is {state}", seconds)

    def main_pid(self, unit):
        return self.number(unit, "MainPID")

    def mounted(self, path="/etc/pve"):
        """The kind of what is mounted there, in the mount namespace of the whole host."""
        return self("awk -v at=" + path + """ '$5 == at { for (i = 7; i < NF; ++i) if ($i == "-") t = $(i + 1) }
            END { print t }' /proc/1/mountinfo""")


# --- Tests ---

def test_life_of_the_package(host):
    """Install, start, write, upgrade, still there, remove, install again, purge."""
    host(f"{APT} /host/cfsgate.deb")
    assert host.state("cfsgated") == "active"
    assert host("systemctl is-enabled cfsgated") == "enabled"
    assert host.fails("systemctl is-enabled srv-pve.mount")
    assert host.mounted() == "fuse"
    assert host("stat -c '%a %U:%G' /etc/pve") == "755 root:www-data"
    assert host("cfsgate check; cfsgated --version").endswith(host("cfsgate --version").split()[-1])
    host("mkdir -p /etc/pve/nodes/pve1 && echo first >/etc/pve/nodes/pve1/config")
    assert host("dpkg --verify cfsgate") == ""

    host("sed -i '1i deadline = 29' /etc/cfsgate/cfsgate.conf")
    before = host.main_pid("cfsgated")
    host(f"{APT} /host/cfsgate-next.deb")
    assert host("dpkg-query -W -f '${Version}' cfsgate").endswith("+next")
    assert "The version +next." in host("cat /usr/share/doc/cfsgate/copyright")
    assert host.state("cfsgated") == "active" and host.main_pid("cfsgated") != before
    assert host("cat /etc/pve/nodes/pve1/config") == "first"
    assert host("head -n 1 /etc/cfsgate/cfsgate.conf") == "deadline = 29"
    host("echo second >/etc/pve/nodes/pve1/config")

    assert host("apt-get remove --yes cfsgate").count("kept") == 0
    assert host.mounted() == "" and host.fails("pidof cfsgated")
    assert host("ls -A /run/pve-cluster") == "", "nobody waits for the daemon"
    assert host("ls /etc/cfsgate") == "cfsgate.conf"
    assert host(f"ls {STATE}") != ""

    host(f"{APT} /host/cfsgate.deb")
    assert host.state("cfsgated") == "active"
    assert host("cat /etc/pve/nodes/pve1/config") == "second"

    said = host("apt-get purge --yes cfsgate")
    assert f"kept {STATE}" in said and f"rm -r {STATE}" in said
    assert host.mounted() == "" and host(f"ls {STATE}") != ""
    assert host("ls -d /etc/cfsgate /run/cfsgate /run/pve-cluster 2>/dev/null || true") == ""
    assert host("find /etc/systemd /var/lib/systemd -name '*cfsgate*' -o -name 'srv-pve*'") == ""
    assert host.fails("systemctl --failed --no-legend | grep -E 'cfsgate|pve'")


def test_a_purge_leaves_no_empty_directory(host):
    host(f"dpkg --unpack /host/cfsgate.deb && mkdir -p {STATE}")
    said = host("dpkg --purge cfsgate")
    assert "kept" not in said
    host(f"test ! -e {STATE} && test ! -e /etc/cfsgate")


def test_the_unit(host):
    """Readiness, sandbox, restart, watchdog; the mount is the host's at all times."""
    host(f"{APT} /host/cfsgate.deb")
    unit = "cfsgated.service"
    assert host(f"systemd-analyze verify --man=no {unit} srv-pve.mount srv-pve9p.mount cfsgate-backup.timer cfsgate-git-export.timer cfsgate-health.timer 2>&1") == ""
    assert "OK" in host(f"systemd-analyze security --threshold=50 {unit} | tail -n 1")
    assert host.property(unit, "Type") == "notify"
    assert host.property(unit, "WatchdogUSec") == "1min"
    assert STATE in host.property(unit, "RequiresMountsFor").split(), "without its disk it would make a new tree"
    pid = host.main_pid(unit)
    assert host(f"readlink /proc/{pid}/ns/mnt") == host("readlink /proc/1/ns/mnt")
    assert host(f"sed -n 's/^NoNewPrivs:\\t//p; s/^Seccomp:\\t//p' /proc/{pid}/status").split() == ["1", "2"]
    assert int(host(f"sed -n 's/^VmLck:[^0-9]*\\([0-9]*\\).*/\\1/p' /proc/{pid}/status")) > 0
    assert host.fails(f"journalctl -b -u {unit} -p warning | grep -i 'operation not permitted'")

    host("echo kept >/etc/pve/file")
    # It has a file and a directory open, and bind mounts, as containers have them.
    host("""mkdir /etc/pve/folder /mnt/folder; touch /mnt/file
        mount --bind /etc/pve/folder /mnt/folder; mount --bind /etc/pve/file /mnt/file
        systemd-run --unit holder bash -c 'cd /etc/pve/folder && exec 5<>/etc/pve/file
            while sleep 0.1; do stat -L /dev/fd/5 . /mnt/folder && cat /mnt/file && touch /mnt/folder/alive || exit 9; done'""")
    connection = host("stat -c %d /etc/pve")
    host(f"systemctl restart {unit}")
    assert (host.mounted(), host("cat /etc/pve/file"), host("stat -c %d /etc/pve")) == ("fuse", "kept", connection)

    host(f"kill -KILL {host.main_pid(unit)}")
    cfs.wait_for(lambda: not host.fails("cat /etc/pve/file"), "it comes back after a crash", 60)
    assert host.property(unit, "NRestarts") == "1"
    # systemd has kept tree.mdb open for it.
    assert json.loads(host("cfsgate status --json"))["store"]["start"] == "resumed"
    assert host("stat -c %d /etc/pve") == connection
    assert host.state("holder") == "active", "its files went on over restart and crash"
    host("systemctl stop holder; umount /mnt/folder /mnt/file")

    host(f"""mkdir -p /run/systemd/system/{unit}.d
        printf '[Service]\\nWatchdogSec=10\\n' >/run/systemd/system/{unit}.d/watchdog.conf
        systemctl daemon-reload && systemctl restart {unit}""")
    pid = host.main_pid(unit)
    cfs.wait_for(lambda: host.number(unit, "WatchdogTimestampMonotonic") >
                 host.number(unit, "ActiveEnterTimestampMonotonic"), "signs of the watchdog", 30)
    host(f"kill -STOP {pid}")
    cfs.wait_for(lambda: host.main_pid(unit) not in (0, pid) and host.state(unit) == "active",
                 "the watchdog replaces a daemon that hangs", 60)
    assert host("cat /etc/pve/file") == "kept"

    # A stop of a daemon that is killed leaves no mount.
    host(f"printf '[Service]\\nRestartSec=600\\nKillSignal=SIGKILL\\n' >/run/systemd/system/{unit}.d/watchdog.conf")
    host(f"systemctl daemon-reload; systemctl stop {unit}")
    assert host.mounted() == "" and host.property(unit, "Result") == "signal"
    # After a crash nobody writes below the mount: whoever tries waits for the next daemon.
    host(f"systemctl start {unit}")
    host(f"kill -KILL {host.main_pid(unit)}")
    cfs.wait_for(lambda: host.property(unit, "SubState") == "auto-restart", "it waits for the restart", 60)
    assert host("timeout 1 sh -c 'echo x >/etc/pve/new' || echo $?") == "124"
    host(f"systemctl stop {unit}")
    cfs.wait_for(lambda: host.mounted() == "", "the dead mount is detached", 60)
    assert "not permitted" in host.refuses("touch /etc/pve/new")
    assert host.state(unit) == "inactive"
    assert host("ls -A /etc/pve") == ""

    host(f"rm -r /run/systemd/system/{unit}.d; systemctl daemon-reload; systemctl restart {unit}")
    host(f"systemctl stop {unit}")
    assert host.mounted() == "" and host.property(unit, "Result") == "success"

    # A start that is refused is tried again, also after a while; then less often.
    assert host.fails(f"chmod o+w {STATE}; systemctl start {unit}")
    tries_on = f"journalctl -b -u {unit} | grep -E 'retrying in ([5-9]|[1-3][0-9]) s'"
    cfs.wait_for(lambda: not host.fails(tries_on), "it tries on", 120)
    host(f"chmod o-w {STATE}")
    host.await_state(unit, "active")
    assert host("cat /etc/pve/file") == "kept"


def test_a_program_that_cannot_be_loaded(host):
    """Whoever uses the mount gets an error in time, and the tree as soon as the program is whole again."""
    host(f"{APT} /host/cfsgate.deb; echo kept >/etc/pve/file")
    library = host("ldd /usr/bin/cfsgated | awk '/liblmdb/ { print $3 }'")
    host(f"mv {library} /root/library")
    assert host.fails("systemctl restart cfsgated")
    # 124 would be that of timeout.
    assert host("timeout 120 ls /etc/pve >/dev/null 2>&1 || echo $?") == "2"
    cfs.wait_for(lambda: "@pve2" not in host("ss --listening --unix --no-header"), "IPC clients are refused", 60)
    assert host.fails("echo below >/etc/pve/file"), "nobody writes below the mount"
    host(f"mv /root/library {library}")
    cfs.wait_for(lambda: not host.fails("grep -qx kept /etc/pve/file"), "it serves again", 60)


# What runs in a container, which has the daemon's socket and the file {turns}. It mounts the tree by 9P, reads and writes
# there; then it writes to the file, and reads it, until something is wrong.
IN_CONTAINER = """mkdir -p /mnt/tree && mount -t 9p -o trans=unix,version=9p2000.L /run/cfsgate/9p /mnt/tree || exit 7
read -r found </mnt/tree/by-host && echo "$found to {name}" >/mnt/tree/by-{name} || exit 8
turn=0; while sleep 0.1; do
    turn=$((turn + 1)); echo $turn >{turns} && read -r found <{turns} && [ "$found" = $turn ] || exit 9
done"""


def start_containers(host):
    """One of systemd-nspawn with /etc/pve/folder, and one of LXC with /etc/pve/file alone. Of the host's files they
    have /usr."""
    # Their programs without what they depend on, which would install for minutes.
    host("""mkdir /root/boxes; for name in systemd-container_ lxc_ liblxc libapparmor1_ libdbus-1-3_; do
            for package in /var/cache/apt/archives/$name*.deb; do dpkg-deb -x $package /root/boxes; done
        done; cp -r /root/boxes/usr /; ldconfig; mkdir -p /var/lib/lxc""")
    host("""mkdir /etc/pve/folder; touch /etc/pve/folder/turn /etc/pve/file; echo hello >/etc/pve/by-host
        mkdir -p /root/box/dev /root/box/proc /root/box/usr; cp -P /bin /lib* /sbin /root/box; cat >/root/lxc.conf <<END
lxc.rootfs.path = dir:/root/box
lxc.mount.auto = proc
lxc.mount.entry = /usr usr none bind,ro 0 0
lxc.mount.entry = /etc/pve/file srv/shared none bind,create=file 0 0
lxc.mount.entry = /run/cfsgate/9p run/cfsgate/9p none bind,create=file 0 0
END""")
    host("systemd-run --unit nspawn systemd-nspawn --quiet --register=no --keep-unit --directory=/ --volatile=yes "
         "--bind=/etc/pve/folder:/shared --bind=/run/cfsgate/9p "
         f"bash -c '{IN_CONTAINER.format(name='nspawn', turns='/shared/turn')}'")
    host("systemd-run --unit box lxc-execute -n box -f /root/lxc.conf -- "
         f"bash -c '{IN_CONTAINER.format(name='lxc', turns='/srv/shared')}'")


def await_turns_of_containers(host):
    """Each writes from now on."""
    def has_written(unit, path, before):
        assert host.state(unit) == "active", host(f"journalctl -b --no-pager -u {unit} | tail -n 5")
        return host(f"cat {path}") not in ("", before)
    for unit, path in (("nspawn", "/etc/pve/folder/turn"), ("box", "/etc/pve/file")):
        before = host(f"cat {path}")
        cfs.wait_for(lambda: has_written(unit, path, before), f"the container of {unit} writes", 60)


def check_upgrade_under_containers(host):
    start_containers(host)
    await_turns_of_containers(host)
    assert host("cat /etc/pve/by-nspawn /etc/pve/by-lxc") == "hello to nspawn\nhello to lxc"
    before, connection = host.main_pid("cfsgated"), host("stat -c %d /etc/pve")
    host(f"{APT} /host/cfsgate-next.deb")
    assert host.main_pid("cfsgated") != before and host("stat -c %d /etc/pve") == connection
    await_turns_of_containers(host)


def test_containers_go_on_over_an_upgrade(host):
    """With their bind mounts. They also mount the tree by 9P before it (docs/exports.md)."""
    host(f"{APT} /host/cfsgate.deb")
    check_upgrade_under_containers(host)


@pytest.fixture
def first_release():
    return released_build.package(released_build.FIRST)


@pytest.mark.needs(lambda: released_build.missing_source(released_build.FIRST))
@pytest.mark.seconds(released_build.BUILD_SECONDS + 900)
def test_the_first_upgrade_that_keeps_the_mount(first_release, host, folder):
    """A daemon of before that must be stopped once more; from the next one on its mount stays."""
    packages.repack(first_release, f"{folder}/cfsgate-old.deb", "~old")
    host(f"{APT} /host/cfsgate-old.deb")
    host("echo kept >/etc/pve/kept; systemd-run --unit holder --working-directory=/etc/pve sleep infinity")
    host(f"{APT} /host/cfsgate.deb")
    assert (host.state("cfsgated"), host.mounted(), host("cat /etc/pve/kept")) == ("active", "fuse", "kept")
    holder = f"/proc/{host.main_pid('holder')}/cwd"
    assert "not connected" in host(f"ls {holder}/ 2>&1 || true"), "one last time"
    check_upgrade_under_containers(host)
    assert host("cat /etc/pve/kept") == "kept"


def test_a_night_with_the_backup_timer(host, folder):
    """docs/backup.md on a real systemd. The private key comes to a new host only when it is needed."""
    key = f"{folder}/backup.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "100", "-subj", "/CN=backups",
                    "-keyout", key, "-out", f"{folder}/backup.pem"], check=True, capture_output=True)
    host(f"{APT} /host/cfsgate.deb")
    assert host.fails("systemctl is-enabled cfsgate-backup.timer")
    host("""echo kept >/etc/pve/file; mkdir /root/backups; cp /host/backup.pem /etc/cfsgate
        printf 'certificate = /etc/cfsgate/backup.pem\ndirectory = /root/backups\n' >>/etc/cfsgate/cfsgate.conf
        mkdir -p /run/systemd/system/cfsgate-backup.timer.d
        printf '[Timer]\nRandomizedDelaySec=0\n' >/run/systemd/system/cfsgate-backup.timer.d/now.conf
        systemctl daemon-reload; systemctl restart cfsgated; systemctl enable --now cfsgate-backup.timer
        date -s '23:59:58'""")
    cfs.wait_for(lambda: host("ls /root/backups").endswith(".cfsgate"), "midnight has its backup", 120)
    host.await_state("cfsgate-backup.service", "inactive")
    assert host.property("cfsgate-backup.service", "Result") == "success"
    assert "cfsgate_backup_time_seconds" in host("cfsgate metrics")

    host("rm -r /root/backups")
    assert host.fails("systemctl start cfsgate-backup")
    host("mkdir /root/backups")
    findings.cure(host.guest, "backup-failed", "cfsgate backup-job")

    host(f"""systemctl stop cfsgated; rm -r {STATE}
        cfsgate recover --key /host/backup.key /root/backups/*.cfsgate; systemctl start cfsgated""")
    assert host("cat /etc/pve/file") == "kept"


def install_mount_helper(host):
    # No more than mount.nfs and what it reads, which is of netbase; all that it depends on would
    # install for minutes.
    host("dpkg-deb -x /var/cache/apt/archives/nfs-common_*.deb /root/nfs")
    host("find /root/nfs -name '*mount.nfs' -exec cp -P {} /sbin/ ';'; echo 'tcp 6 TCP' >>/etc/protocols")


def test_the_mount_by_nfs(host):
    """srv-pve.mount is stopped and started with the daemon; open mounts of others outlive an upgrade."""
    host(f"{APT} /host/cfsgate.deb")
    install_mount_helper(host)
    host("sed -i '1i nfs-port = 12049' /etc/cfsgate/cfsgate.conf; systemctl restart cfsgated")
    host("echo first >/etc/pve/file; systemctl enable --now srv-pve.mount")
    assert host.mounted("/srv/pve") == "nfs"
    assert host("cat /srv/pve/file") == "first"
    host("systemctl restart cfsgated")
    host.await_state("srv-pve.mount", "active")
    host("systemctl stop cfsgated")
    assert host.mounted("/srv/pve") == "" and host.mounted() == ""
    host("systemctl start cfsgated")
    host.await_state("srv-pve.mount", "active")

    # A mount that does not belong to the unit, with an open file. For reading: Linux keeps what it has
    # cached of a file as long as the same client has it open for writing (docs/exports.md).
    host("mkdir /mnt/other && cfsgate mount-nfs /mnt/other")
    host("""systemd-run --unit holder bash -c 'exec 5</mnt/other/file 6>/run/said
        while sleep 0.2; do date +%s%N >/mnt/other/alive || exit 9; stat -L /dev/fd/5 || exit 8
        read -r word </mnt/other/file; echo "$word" >&6; done'""")
    cfs.wait_for(lambda: host("tail -n 1 /run/said 2>/dev/null || true") == "first", "it reads", 30)
    host(f"{APT} /host/cfsgate-next.deb")
    host("echo second >/etc/pve/file")
    cfs.wait_for(lambda: host("tail -n 1 /run/said") == "second", "it goes on by NFS", 60)
    assert host.state("holder") == "active"
    host("systemctl stop holder; cfsgate mount-nfs --unmount /mnt/other")

    host("apt-get remove --yes cfsgate")
    assert host.mounted("/srv/pve") == "" and host.mounted() == ""


# Saves numbered files in the directory $1 until /run/enough exists. Stops at the first error.
SAVER = """for ((n = 1; ; ++n)); do
    echo $n >$1/$n.tmp.1 && mv $1/$n.tmp.1 $1/$n || exit 9
    echo $n >>/run/saved
    [ ! -e /run/enough ] || exit 0
    sleep 0.05
done"""


def test_the_nfs_mount_of_the_debian_page(host):
    host(f"{APT} /host/cfsgate.deb; mkdir /etc/pve/app; echo 'workers = 4' >/etc/pve/app/settings")
    # The guest has no network for recommended packages, and lacks the installer's netbase.
    host("echo 'APT::Install-Recommends false;' >/etc/apt/apt.conf.d/99recommends")
    host("echo 'tcp 6 TCP' >>/etc/protocols")
    for command in manual.procedures("debian.md")["debian.md#mount-it-over-nfs"]:
        output = host(command.text)
    assert [output] == command.lines and host.mounted("/srv/pve") == "nfs"


def mount_over_nfs(host, place, port=None):
    """Installs the package, and mounts the tree at /srv/pve or, without FUSE, at /etc/pve."""
    host(f"{APT} /host/cfsgate.deb")
    if place == "/srv/pve":
        install_mount_helper(host)
        if port:
            host(f"sed -i '1i nfs-port = {port}' /etc/cfsgate/cfsgate.conf")
            host("systemctl restart cfsgated")
        host("systemctl enable --now srv-pve.mount")
    else:
        host("sed -i '1i mount-type = nfs' /etc/cfsgate/cfsgate.conf; rm /dev/fuse")
        host("systemctl restart cfsgated")
        assert host.fails("grep ' - fuse ' /proc/1/mountinfo")
        assert "@pve2" in host("ss --listening --unix --no-header")
        host("cfsgate status; cfsgate check")
    assert host.mounted(place) == "nfs"


@pytest.mark.parametrize("place", ["/srv/pve", "/etc/pve"])
def test_saves_over_nfs_wait_through_restarts_crashes_and_upgrades(host, place):
    def saved():
        assert host.state("saver") == "active", host("journalctl -b --no-pager -u saver")
        return int(host("tail -n 1 /run/saved"))

    mount_over_nfs(host, place)
    host(f"mkdir {place}/saves; echo 0 >/run/saved; cat >/run/saver <<'END'\n{SAVER}\nEND")
    host(f"systemd-run --unit saver --remain-after-exit bash /run/saver {place}/saves")
    mount = host(f"grep ' {place} ' /proc/1/mountinfo")
    restart, crash = "systemctl restart cfsgated", "systemctl kill -s KILL --kill-whom=main cfsgated"
    for interruption in ([restart, crash] * 3 + ["dpkg -i /host/cfsgate-next.deb"]) * 2:
        previous = host.main_pid("cfsgated")
        host(interruption)
        cfs.wait_for(lambda: host.main_pid("cfsgated") not in (0, previous), "a new daemon", 60,
                     every=0.5)
        before = saved()
        cfs.wait_for(lambda: saved() > before + 1, "saves continue", 60, every=0.5)
    host("touch /run/enough")
    cfs.wait_for(lambda: host.property("saver", "SubState") == "exited", "the last save", 60)
    assert host(f"grep ' {place} ' /proc/1/mountinfo") == mount
    count = saved()
    host("systemctl stop cfsgated")
    assert (host.mounted(place), host(f"ls -A {place}")) == ("", "")
    host("systemctl start cfsgated")
    assert host("cat /etc/pve/saves/* | sort -n").split() == [str(n + 1) for n in range(count)]


def test_a_write_to_an_unmounted_mount_point_fails_and_doctor_reports_earlier_ones(host):
    places = ("/etc/pve", "/srv/pve", "/srv/pve9p")
    for place in places:
        host(f"mkdir {place}; touch {place}/earlier")
    mount_over_nfs(host, "/srv/pve")
    host("systemctl enable --now srv-pve9p.mount")
    hidden = re.findall(r"the mount at (\S+) hides earlier;.* run: (.*)", host("cfsgate doctor"))
    assert tuple(place for place, _ in hidden) == places
    for _, command in hidden:
        assert host(command).endswith(" earlier")
    for unit in ("cfsgated.service", "srv-pve.mount", "srv-pve9p.mount"):
        assert "docker.service" in host.property(unit, "Before").split()
    host("systemctl stop cfsgated")
    for place in places:
        assert host.mounted(place) == ""
        assert "not permitted" in host.refuses(f"touch {place}/lost")
        assert "not permitted" in host.refuses(f"mkdir {place}/nodes")
    host("systemctl start cfsgated; apt-get remove --yes cfsgate")
    for place in places:
        host(f"touch {place}/free")
    host("test ! -e /var/lib/cfsgate-mount-points")


@pytest.mark.parametrize("place", ["/srv/pve", "/etc/pve"])
def test_a_writer_over_nfs_does_not_hang_after_the_package_is_removed(host, place):
    mount_over_nfs(host, place)
    host(f"""cat >/run/late <<'END'
exec 3>{place}/state
until [ -e /run/removed ]; do sleep 0.2; done
echo bye >&3; exec 3>&-; sync; touch /run/closed
END
        systemd-run --unit late bash /run/late""")
    cfs.wait_for(lambda: not host.fails(f"test -e {place}/state"), "the file is open", 60)
    host("apt-get purge --yes cfsgate; touch /run/removed")
    cfs.wait_for(lambda: not host.fails("test -e /run/closed"), "the writer has ended", 60)
    cfs.wait_for(lambda: "cfsgate" not in host("systemctl list-units --state=active,failed"),
                 "no unit is left", 60)


@pytest.mark.parametrize("place", ["/srv/pve", "/etc/pve"])
def test_an_nfs_mount_does_not_hang_after_a_configuration_error(host, place):
    mount_over_nfs(host, place, port=12049)
    host(f"echo kept >{place}/state; sed -i '1i durability = typo' /etc/cfsgate/cfsgate.conf")
    assert host.fails("systemctl restart cfsgated")
    assert "Input/output error" in host(f"timeout -s KILL 60 cat {place}/state 2>&1 || true")
    host("sed -i 1d /etc/cfsgate/cfsgate.conf; cfsgated --check-start; systemctl start cfsgated")
    assert host(f"cat {place}/state") == "kept"


@pytest.mark.parametrize("place", ["/etc/pve", "/srv/pve"])
def test_a_write_over_nfs_fails_if_it_is_refused_or_the_service_is_stopped(host, place):
    mount_over_nfs(host, place)
    host("sed -i '1i tree-bytes-max = 1200000' /etc/cfsgate/cfsgate.conf; systemctl restart cfsgated")
    host(f"head -c 1M /dev/zero >{place}/large")
    assert host.fails(f"printf %200000s x >{place}/refused")
    host(f"rm {place}/large; echo stored >>{place}/refused")
    assert "Input/output error" in host(f"""exec 3>{place}/state; systemctl stop cfsgated
        timeout -s KILL 60 bash -c 'echo late >&3' 2>&1 || true; timeout -s KILL 60 sync
        systemctl start cfsgated; exec 3>&-; echo again >/etc/pve/state""")


def test_an_nfs_mount_does_not_hang_after_the_export_has_left_its_port(host):
    mount_over_nfs(host, "/srv/pve", port=12049)
    host("echo kept >/srv/pve/state")
    host("sed -i '1i nfs-listen = 127.0.0.2' /etc/cfsgate/cfsgate.conf; systemctl restart cfsgated")
    assert "Input/output error" in read_error(host, "/srv/pve/state", 60)
    host("sed -i '1i nfs-listen = 127.0.0.1' /etc/cfsgate/cfsgate.conf")
    findings.cure(host.guest, "nfs-mount-stale", "systemctl")
    for setting, mounted in (("nfs-port = 700", "nfs"), ("nfs = off", "")):
        assert host("cat /srv/pve/state") == "kept"
        host(f"sed -i '/^nfs-port/d' /etc/cfsgate/cfsgate.conf; sed -i '1i {setting}' "
             "/etc/cfsgate/cfsgate.conf")
        for _ in range(2):
            host("systemctl restart cfsgated")
            assert "Input/output error" in read_error(host, "/srv/pve/state", 60)
        findings.cure(host.guest, "nfs-mount-stale", "systemctl")
        assert host.mounted("/srv/pve") == mounted


def test_a_stopped_mount_unit_is_reported(host):
    mount_over_nfs(host, "/srv/pve")
    host("umount /srv/pve")
    host.await_state("srv-pve.mount", "inactive")
    cfs.wait_for(lambda: 'id="mount-unit-stopped"' in host("cfsgate metrics"),
                 "the timer brings it into the metric", 120, every=2)
    assert host("journalctl --quiet --unit cfsgate-health.service") == ""
    assert "nfs-listen" not in host.guest.shell("cfsgate status").stdout
    findings.cure(host.guest, "mount-unit-stopped", "systemctl start '.*'")
    assert host.mounted("/srv/pve") == "nfs"
    host("systemctl stop cfsgated; sed -i '1i nfs-listen = 127.0.0.2' /etc/cfsgate/cfsgate.conf")
    host("systemctl start cfsgated")
    host.await_state("srv-pve.mount", "failed")
    assert "nfs-listen" in host.guest.shell("cfsgate status").stdout


def test_no_unit_outlives_a_revert_or_a_purge(host):
    def left():
        return host("systemctl list-units --plain --no-legend --state=active,activating,failed "
                    "--type=service,timer,mount 'cfsgate*' 'srv-pve*'")

    def enable_units():
        host("""mkdir -p /etc/cfsgate/mirrors; echo 'path = datacenter.cfg' >/etc/cfsgate/mirrors/web.conf
            systemctl enable --now cfsgate-mirror@web cfsgate-backup.timer srv-pve.mount""")
        assert host.fails("systemctl start cfsgate-mirror@undeclared")

    host(f"{APT} /host/original-9.2.deb /host/cfsgate.deb /host/cfsgate-pmxcfs.deb")
    install_mount_helper(host)
    assert "pve-cluster: version 9.2 is installed" in host("cfsgate doctor | grep ^warning")
    enable_units()
    assert "enable --now cfsgate-mirror@web" in host("apt-get remove --yes cfsgate-pmxcfs")
    assert left() == ""
    assert host("find /etc/systemd/system/*.target.wants -name 'cfsgate*'") == ""

    host("apt-get purge --yes pve-cluster; systemctl enable --now cfsgated")
    enable_units()
    host("apt-get purge --yes cfsgate")
    cfs.wait_for(lambda: left() == "", "no unit is left", 30, every=0.5)
    assert host("find /etc/systemd /var/lib/systemd -name '*cfsgate*' -o -name 'srv-pve*'") == ""


NFS_PLACES = ("/etc/pve", "/srv/pve")


def mount_both_over_nfs(host):
    mount_over_nfs(host, "/srv/pve", port=12049)
    host("sed -i '1i mount-type = nfs' /etc/cfsgate/cfsgate.conf; systemctl restart cfsgated")
    host("echo kept >/etc/pve/state")
    assert [host.mounted(place) for place in NFS_PLACES] == ["nfs", "nfs"]


def read_error(host, path, seconds):
    """The message of a read that must fail within this time."""
    *message, status = host(f"timeout -s KILL {seconds} cat {path} 2>&1 || echo $?").splitlines()
    assert status == "1", f"reading {path} did not fail within {seconds} s"
    return message[0]


def keep_in_use(host, place):
    """Returns a path to this mount that also works once it is detached."""
    # Not WorkingDirectory=, with which systemd stops the process before the mount unit.
    host(f"systemd-run --unit holder env --chdir={place} sleep infinity")
    path = f"/proc/{host.main_pid('holder')}/cwd"
    cfs.wait_for(lambda: host(f"readlink {path}") == place, "the mount is in use", 60)
    return path


def test_nfs_calls_fail_while_systemd_retries_a_failing_start(host):
    mount_both_over_nfs(host)
    held = keep_in_use(host, "/srv/pve")
    assert host.fails(f"chmod o+w {STATE}; systemctl restart cfsgated")
    assert "Input/output error" in read_error(host, "/etc/pve/state", 55)
    read_error(host, "/srv/pve/state", 15)
    host(f"chmod o-w {STATE}")
    host.await_state("cfsgated", "active")
    assert host("cat /etc/pve/state /srv/pve/state") == "kept\nkept"

    # A stop ends the retries, and must leave no call waiting either.
    assert host.fails(f"chmod o+w {STATE}; systemctl restart cfsgated")
    long_backoff = re.compile(r"retrying in ([5-9]|\d\d) s")
    cfs.wait_for(lambda: long_backoff.search(host("journalctl -u cfsgated -n 3")),
                 "a long backoff", 60, every=0.5)
    host("systemctl stop cfsgated")
    assert [host.mounted(place) for place in NFS_PLACES] == ["", ""]
    assert "Input/output error" in read_error(host, f"{held}/state", 30)
    host(f"chmod o-w {STATE}; systemctl start cfsgated")
    host.await_state("srv-pve.mount", "active")
    assert host("cat /etc/pve/state /srv/pve/state") == "kept\nkept"


def test_nfs_calls_fail_while_the_daemon_cannot_be_loaded(host):
    mount_both_over_nfs(host)
    library = host("ldd /usr/bin/cfsgated | awk '/liblmdb/ { print $3 }'")
    assert host.fails(f"mv {library} /root/library; systemctl restart cfsgated")
    read_error(host, "/etc/pve/state", 120)
    read_error(host, "/srv/pve/state", 30)
    assert [host.mounted(place) for place in NFS_PLACES] == ["nfs", "nfs"]
    host(f"mv /root/library {library}")
    host.await_state("cfsgated", "active")
    assert host("cat /etc/pve/state /srv/pve/state") == "kept\nkept"


def test_a_start_hook_that_waits_for_the_nfs_mount_does_not_prevent_the_start(host):
    mount_both_over_nfs(host)
    host(r"""mkdir /run/systemd/system/cfsgated.service.d; cd /run/systemd/system/cfsgated.service.d
        printf '[Service]\nExecStartPre=/bin/mkdir -p /etc/pve\n' >hook.conf
        systemctl daemon-reload; systemctl --no-block restart cfsgated""")
    cfs.wait_for(lambda: "handover timed out" in host("journalctl -u cfsgate-limit-wait"),
                 "the wait ends", 120, every=1)
    host.await_state("cfsgated", "active")
    assert host("cat /etc/pve/state /srv/pve/state") == "kept\nkept"


@pytest.mark.parametrize("place", NFS_PLACES)
def test_local_mode_starts_by_hand_after_a_failed_start(host, place):
    """Proxmox VE's recovery procedures stop only pve-cluster and corosync before `pmxcfs -l`."""
    def repair_in_local_mode(text):
        assert "Input/output error" in read_error(host, f"{held}/state", 60)
        assert host.state("cfsgate-refuse-nfs") == "active"
        host(f"pmxcfs -l; echo {text} >/etc/pve/state")
        assert host.mounted() == ("nfs" if place == "/etc/pve" else "fuse")
        host.await_state("cfsgate-refuse-nfs", "inactive")
        assert host(f"timeout -s KILL 60 cat {held}/state") == text
        host("kill $(cat /run/pve-cluster.pid); systemctl start pve-cluster")
        await_mount()
        assert host(f"cat {place}/state") == text

    def await_mount():
        cfs.wait_for(lambda: host.mounted(place) == "nfs", f"{place} is mounted", 60, every=0.5)

    mount_over_nfs(host, place)
    host(f"{APT} /host/cfsgate-pmxcfs.deb; echo first >/etc/pve/state")
    await_mount()
    held = keep_in_use(host, place)  # so that cfsgate-refuse-nfs.service stays on the port

    # systemd does not retry this failure.
    host("sed -i '1i durability = typo' /etc/cfsgate/cfsgate.conf")
    assert host.fails("systemctl restart pve-cluster")
    host("sed -i 1d /etc/cfsgate/cfsgate.conf")
    repair_in_local_mode("second")

    # It retries this one until the unit is stopped.
    assert host.fails(f"chmod o+w {STATE}; systemctl restart pve-cluster")
    host(f"systemctl stop pve-cluster; chmod o-w {STATE}")
    repair_in_local_mode("third")


def test_a_reinstallation_warns_of_hidden_files_and_starts_enabled_mirrors(host):
    mount_over_nfs(host, "/srv/pve")
    host("""echo kept >/etc/pve/storage.cfg
        echo 'path = storage.cfg' >/etc/cfsgate/mirrors/web.conf
        systemctl enable --now cfsgate-mirror@web; dpkg -r cfsgate
        touch /etc/pve/stray /srv/pve/stray""")
    said = host("dpkg -i /host/cfsgate.deb 2>&1")
    hidden = re.findall(r"the mount at (\S+) hides files.*\n.* run: (.*)", said)
    assert tuple(place for place, _ in hidden) == NFS_PLACES, said
    host.await_state("srv-pve.mount", "active")
    for _, command in hidden:
        assert host(command).endswith(" stray")
    host.await_state("cfsgate-mirror@web", "active")


@pytest.mark.parametrize("place", ["/srv/pve", "/etc/pve"])
def test_a_late_writer_over_nfs_does_not_delay_the_shutdown(host, place):
    mount_over_nfs(host, place)
    # It writes once the daemon has stopped. The guest ends as soon as the shutdown is complete.
    host(f"""cat >/run/late <<'END'
trap 'while [ -e /run/pve-cluster.pid ]; do sleep 0.2; done; echo bye >&3; exec 3>&-
    touch /host/late-{place.split("/")[1]}; exit' TERM
exec 3>{place}/state
sleep infinity & wait
END
        systemd-run --unit late --property RequiresMountsFor=/host bash /run/late""")
    cfs.wait_for(lambda: not host.fails(f"test -e {place}/state"), "the file is open", 60)
    host("systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl poweroff")
    cfs.wait_for(lambda: host.guest.process.poll() is not None, "the host is off", 45, every=0.2)
    assert os.path.exists(f"{host.guest.folder}/late-{place.split('/')[1]}")


def test_the_nfs_mount_outlives_services_that_stop_before_the_daemon(host):
    mount_over_nfs(host, "/etc/pve")
    # It saves once systemd has no job left that would unmount /etc/pve.
    host("""cat >/run/guests <<'END'
while systemctl list-jobs | grep -q etc-pve.mount; do sleep 0.2; done
echo stopped >/etc/pve/state && touch /host/saved-at-shutdown
END
        systemd-run --unit guests --remain-after-exit --property RequiresMountsFor=/host \
            --property After=cfsgated.service --property 'ExecStop=/bin/sh /run/guests' true""")
    host("systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl poweroff")
    cfs.wait_for(lambda: host.guest.process.poll() is not None, "the host is off", 120, every=0.2)
    assert os.path.exists(f"{host.guest.folder}/saved-at-shutdown")


def test_in_the_place_of_the_original(host, folder):
    """And back: nothing of the original is lost, its database is taken over and handed back."""
    host(f"mkdir -p {STATE} && cp /host/config.db {STATE}/ && dpkg -i /host/original-9.0.deb")
    assert host("head -n 2 /usr/bin/pmxcfs | tail -n 1") == "# the original 9.0"
    original = host.main_pid("pve-cluster")

    said = host(f"{APT} /host/cfsgate.deb")
    assert "pve-cluster.service serves /etc/pve" in said
    assert host.main_pid("pve-cluster") == original, "installing cfsgate alone changes nothing"
    assert (host.state("cfsgated"), host.mounted()) == ("inactive", "")
    assert host.fails("systemctl is-enabled cfsgated")

    # Beside the original cfsgated does not start, also if that one does not run now: it would after the next boot.
    host("systemctl start cfsgated || true")
    assert (host.state("cfsgated"), host.main_pid("pve-cluster")) == ("inactive", original)
    assert "apt install cfsgate-pmxcfs" in host("journalctl -b -u cfsgated")
    host("systemctl stop pve-cluster; systemctl start cfsgated || true")
    assert (host.state("cfsgated"), host.mounted()) == ("inactive", "")
    host("systemctl start pve-cluster")
    original = host.main_pid("pve-cluster")

    # A database that would be refused: the original has the tree in its memory, and keeps its place.
    make_config_db(f"{folder}/refused.db", "no/name", b"")
    host(f"cp /host/refused.db {STATE}/config.db")
    said = host.refuses(f"{APT} /host/cfsgate-pmxcfs.deb")
    assert "no/name" in said and "installation aborted" in said, said
    assert host.main_pid("pve-cluster") == original
    assert host("sed -n 2p /usr/lib/systemd/system/pve-cluster.service").endswith("original 9.0")
    assert host(DIVERSIONS) == ""
    host(f"cp /host/config.db {STATE}/config.db; {APT} /host/cfsgate-pmxcfs.deb")
    assert host.state("pve-cluster") == "active" and host.fails(f"kill -0 {original}")
    assert host("readlink -f /proc/$(cat /run/pve-cluster.pid)/exe") == "/usr/bin/cfsgated"
    assert "pmxcfs" in host(f"tr '\\0' ' ' </proc/{host.main_pid('pve-cluster')}/cmdline")
    assert host.mounted() == "fuse" and host("cat /etc/pve/datacenter.cfg") == "keyboard: de"
    assert host("systemctl is-enabled pve-cluster") == "enabled"
    assert "page of the original 9.0" in host("cat /usr/share/man/man8/pmxcfs.8.gz.original")
    host("echo 'keyboard: fr' >/etc/pve/datacenter.cfg")

    # Upgrades of both sides do not disturb each other.
    host("dpkg -i /host/original-9.1.deb")
    assert host("sed -n 2p /usr/bin/pmxcfs.original") == "# the original 9.1"
    assert host("readlink /usr/bin/pmxcfs") == "cfsgated"
    assert "cfsgate" in host("sed -n 2p /usr/lib/systemd/system/pve-cluster.service")
    host(f"{APT} /host/cfsgate-next.deb /host/cfsgate-pmxcfs-next.deb")
    assert (host.state("pve-cluster"), host.property("cfsgated", "Id")) == ("active", "pve-cluster.service")
    assert host("cat /etc/pve/datacenter.cfg") == "keyboard: fr"

    said = host("apt-get remove --yes cfsgate-pmxcfs")
    assert "config.db is up to date" in said
    assert host("sed -n 2p /usr/bin/pmxcfs") == "# the original 9.1"
    assert host("sed -n 2p /usr/lib/systemd/system/pve-cluster.service").endswith("original 9.1")
    assert "page of the original 9.1" in host("cat /usr/share/man/man8/pmxcfs.8.gz")
    assert host(DIVERSIONS) == ""
    assert host("find /usr -name '*.original' -o -name '*.original-lib'") == ""
    assert (host.state("pve-cluster"), host.mounted()) == ("active", "")
    host(f"cp {STATE}/config.db /host/returned.db; cp {STATE}/config.db.replaced-* /host/replaced.db")
    assert files_of(f"{folder}/returned.db") == {"datacenter.cfg": b"keyboard: fr\n"}
    assert files_of(f"{folder}/replaced.db") == {"datacenter.cfg": b"keyboard: de\n"}
    assert host("dpkg --verify pve-cluster") == ""

    # Forth again, as docs/migrate.md says, after the original has changed its database.
    os.unlink(f"{folder}/returned.db")
    make_config_db(f"{folder}/returned.db", "datacenter.cfg", b"keyboard: it\n")
    host(f"cp /host/returned.db {STATE}/config.db")
    host(f"{APT} /host/cfsgate-pmxcfs-next.deb")
    assert host("cat /etc/pve/datacenter.cfg") == "keyboard: it"
    kept = host("cfsgate snapshot list | grep -o 'before-config-db-[0-9-]*'")
    assert host(f"cfsgate show datacenter.cfg@{kept}") == "keyboard: fr"

    # The original's package stops the unit of its name, and masks it.
    host("apt-get remove --yes pve-cluster")
    assert (host.state("pve-cluster"), host("systemctl is-enabled pve-cluster")) == ("active", "enabled")
    assert host("cat /etc/pve/datacenter.cfg") == "keyboard: it"


def test_without_the_original(host):
    """cfsgate-pmxcfs beside a running cfsgated: the same tree under the other unit's name."""
    host(f"{APT} /host/cfsgate.deb && echo there >/etc/pve/file; systemctl enable --now srv-pve9p.mount")

    # Nobody knows whether this node is to join, so a start under the other name would be refused.
    host("""sed -i 's/^127.0.1.1/192.0.2.1/' /etc/hosts; mkdir -p /etc/corosync
        echo 'totem { version: 2 }' >/etc/corosync/corosync.conf""")
    assert "belongs to a standalone node" in host.refuses(f"{APT} /host/cfsgate-pmxcfs.deb")
    assert (host.state("cfsgated"), host("systemctl is-enabled cfsgated")) == ("active", "enabled")
    host("rm /etc/corosync/corosync.conf")

    assert "disabled cfsgated.service" in host(f"{APT} /host/cfsgate-pmxcfs.deb")
    assert (host.state("pve-cluster"), host.property("cfsgated", "Id")) == ("active", "pve-cluster.service")
    host.await_state("srv-pve9p.mount", "active")
    assert host("cat /srv/pve9p/file") == "there" and host.state("pve-cluster") == "active"
    assert host("cat /etc/pve/file; pmxcfs --help | head -n 1") == "there\nUsage: pmxcfs [OPTION...]"
    assert host("systemd-analyze verify --man=no pve-cluster.service 2>&1") == ""
    said = host("apt-get purge --yes cfsgate-pmxcfs")
    assert "systemctl enable --now cfsgated" in said and host.mounted() == ""
    assert host("find /etc/systemd /var/lib/systemd -name 'pve-cluster*'") == ""
    host("systemctl enable --now cfsgated")
    assert host("cat /etc/pve/file") == "there"
    host.await_state("srv-pve9p.mount", "active")


@pytest.mark.needs(prerequisites.program("lintian"))
def test_lintian_finds_no_errors():
    assert why_not() is None, why_not()
    # The address is whoever's who builds packages for others (CFSGATE_MAINTAINER).
    done = cfs.run("lintian", "--fail-on", "error", "--suppress-tags",
                   "bogus-mail-host,bogus-mail-host-in-debian-changelog",
                   *map(packages.find, packages.NAMES), timeout=600)
    assert done.returncode == 0, done.stdout
