# SPDX-License-Identifier: Apache-2.0
"""A node is healthy only if its service has just worked, and would start again."""
import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import time

import pytest

import cfs
import disks
import machines
from harness import findings

on_hosts = pytest.mark.needs(machines.why_not)


@pytest.fixture(scope="module")
def host():
    with machines.Machines(1) as hosts:
        yield hosts[1]


@pytest.mark.ci
@on_hosts
@pytest.mark.parametrize("fault, cause, repair", [
    ("mount --bind /etc/pve /run/kept; umount -l /etc/pve", "unmounted",
     "mount --bind /run/kept /etc/pve; umount /run/kept"),
    ("mount -t tmpfs none /etc/pve", "covers it", "umount /etc/pve"),
    ("mount -io remount,bind,ro /etc/pve", "read-only", "mount -io remount,bind,rw /etc/pve"),
], ids=["unmounted", "covered", "read-only"])
def test_a_mount_that_users_cannot_use(host, fault, cause, repair):
    findings.run(host, f"mkdir -p /run/kept; {fault}")
    with findings.shown(host, "mount-failed") as finding:
        assert cause in finding["summary"]
        findings.run(host, repair)


@pytest.mark.ci
@on_hosts
def test_ipc_without_shared_memory(host):
    """The first `status` leaves rings behind, with which the later ones can still connect."""
    findings.run(host, "cfsgate status; mount -o remount,size=16m /dev/shm;"
                       "! cat /dev/zero >/dev/shm/filler")
    with findings.shown(host, "ipc-failed") as finding:
        assert "No space left" in finding["summary"]
        findings.run(host, "rm /dev/shm/filler")


@pytest.mark.ci
@on_hosts
def test_ipc_that_only_root_can_use(host):
    findings.run(host, "chmod 700 /dev/shm")
    with findings.shown(host, "ipc-failed") as finding:
        assert "as www-data" in finding["summary"]
        findings.run(host, "chmod 1777 /dev/shm")


@pytest.mark.ci
@on_hosts
@pytest.mark.parametrize("key, value", [("histroy-days", "9"), ("nfs-listen", "10.77.0.111")])
def test_a_setting_that_prevents_the_next_start(host, key, value):
    findings.run(host, f"mkdir -p /etc/cfsgate; echo '{key} = {value}' >/etc/cfsgate/cfsgate.conf")
    assert host.cfsgate("doctor", check=False).returncode == 1
    with findings.shown(host, "start-fails") as finding:
        assert key in finding["summary"]
        findings.run(host, "rm /etc/cfsgate/cfsgate.conf")


@pytest.mark.ci
@on_hosts
def test_a_host_name_that_changes_at_boot(host):
    findings.run(host, r"""mkdir -p /etc/pve/nodes/n1/lxc; touch /etc/pve/lxc/100.conf
        printf '# name\n\n n1.lab.test\r\n' >/etc/hostname; cfsgate doctor
        echo renamed >/etc/hostname; ! cfsgate doctor""")
    with findings.shown(host, "start-fails") as finding:
        assert "'renamed'" in finding["summary"]
        findings.run(host, "echo n1 >/etc/hostname")


@pytest.mark.ci
@on_hosts
def test_a_failed_delivery_is_retried(host):
    findings.run(host, "mkdir /run/mock; cat >/run/mock/sendmail; chmod +x /run/mock/sendmail",
                 "#!/bin/sh\ncat >>/run/mock/spool/$2\n")
    marker = "/var/lib/pve-cluster/backup-unfinished"

    def notify(runs, options=""):
        return findings.run(host, f"PATH=/run/mock:$PATH; for _ in $(seq {runs}); do "
                                  f"cfsgate notify {options} 2>/dev/null || echo failed; done")
    findings.run(host, f"touch {marker}")
    assert notify(3, "--mail-to off") == ""
    assert notify(4).split() == ["failed"] * 2
    with findings.shown(host, "mail-failed"):
        findings.run(host, "mkdir /run/mock/spool")
        assert notify(2) == ""
    findings.run(host, f"rm {marker}; echo corrupt >/run/cfsgate/control.mail-state")
    assert notify(4) == ""
    assert findings.run(host, "grep ^Subject /run/mock/spool/root").splitlines() == [
        "Subject: cfsgate on n1: backup-failed", "Subject: cfsgate on n1: resolved: backup-failed"]


@pytest.mark.ci
@on_hosts
def test_a_caller_in_a_sandbox_raises_no_alarm(host):
    findings.run(host, "unshare -m sh -ec 'umount -l /etc/pve; cfsgate status'")


@pytest.mark.parametrize("option, value, message, fails", [
    ("--control", "{base}/" + "s" * 108, "socket path is too long", True),
    ("--control", "{base}/file", "is not a socket", True),
    ("--pid-file", "{base}/file/pid", "Not a directory", True),
    ("--mount", "{base}/file", "unusable: mount: ", False),
], ids=["long-socket", "socket-is-file", "pid-below-file", "mount-is-file"])
def test_the_start_check_covers_paths(daemon, option, value, message, fails):
    cfs.write(f"{daemon.base}/file", b"")
    command = daemon.command()
    command[command.index(option) + 1] = value.format(base=daemon.base)
    done = cfs.run(*command, "--check-start")
    assert message in done.stdout + done.stderr and (done.returncode != 0) == fails, done


def test_a_tls_key_of_another_certificate(daemon):
    directory = daemon.path(f"nodes/{daemon.node_name}")
    os.makedirs(directory)
    for name, code in (("pve-ssl", 0), ("other", 1)):
        cfs.run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=n",
                "-keyout", "pve-ssl.key", "-out", f"{name}.pem", cwd=directory, check=True)
        done = daemon.client("doctor", "--json", check=False)
        assert done.stdout.count("tls-key-mismatch") == code


def test_a_store_in_memory(make_daemon, tmp_path):
    with disks.tmpfs(400) as disk:
        daemon = make_daemon(state=f"{disk}/s").start()
        with findings.shown(daemon, "store-in-memory"):
            assert "durable" not in daemon.client("status").stdout
            daemon.stop()
            cfs.run("cp", "-a", daemon.state, tmp_path, check=True)
            shutil.rmtree(daemon.state)
            os.symlink(tmp_path / "s", daemon.state)
            daemon.start()
        daemon.stop()


def test_a_state_directory_without_inodes(make_daemon):
    with disks.tmpfs(400) as disk:
        daemon = make_daemon(state=f"{disk}/s").start()
        space = os.statvfs(disk)
        cfs.run("mount", "-o", f"remount,nr_inodes={space.f_files - space.f_ffree + 1}", disk,
                check=True)
        filler = pathlib.Path(disk, "filler")
        filler.touch()
        with findings.shown(daemon, "directory-unwritable"):
            filler.unlink()
        daemon.stop()


@pytest.mark.parametrize("has_record, name", [(True, "directory-unwritable"),
                                              (False, "record-unreadable")])
def test_the_metric_shows_a_full_run_directory(make_daemon, has_record, name):
    with disks.tmpfs(1) as disk:
        daemon = make_daemon()
        daemon.control = f"{disk}/control"
        daemon.start()
        daemon.client("status")
        if not has_record:
            os.unlink(f"{daemon.control}.host-findings")
        assert "No space left" in cfs.run("cp", "/dev/zero", f"{disk}/filler").stderr
        daemon.client("status", "--json")
        assert f'cfsgate_finding{{id="{name}",severity="problem"' in daemon.client("metrics").stdout
        os.unlink(f"{disk}/filler")
        daemon.client("status")
        assert "cfsgate_finding{" not in daemon.client("metrics").stdout
        daemon.stop()


def test_a_daemon_that_runs_out_of_descriptors(make_daemon):
    """The probes still pass."""
    daemon = make_daemon().start()
    limits = resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE)
    used = len(os.listdir(f"/proc/{daemon.pid}/fd"))
    resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE, (used + 20, limits[1]))
    with findings.shown(daemon, "descriptors-low"):
        resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE, limits)
    daemon.stop()


def test_a_record_of_a_newer_format(daemon):
    cfs.write(f"{daemon.control}.git-push-1-findings", b'{"format":2,"findings":[]}')
    assert findings.cure(daemon, "record-unreadable", "rm '.*'")["severity"] == "problem"


def test_probes_change_nothing(daemon):
    def state():
        status = daemon.status()
        assert status["findings"] == []
        return status["tree"]["version"], status["store"]["journal"]["appended"]
    before = state()
    daemon.wait_for_checkpoint()
    modified = os.stat(daemon.state).st_mtime_ns
    assert state() == before and os.stat(daemon.state).st_mtime_ns == modified


@pytest.mark.ci
def test_a_frozen_daemon(daemon):
    def start(*words):
        return subprocess.Popen([cfs.program("cfsgate"), *words, "--control", daemon.control],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    os.kill(daemon.pid, signal.SIGSTOP)
    try:
        began = time.monotonic()
        for process in [start("status"), start("doctor"), start("status", "--state", daemon.state)]:
            output = process.communicate(timeout=60)[0]
            assert process.returncode in (1, 3) and "frozen" in output, output
        assert time.monotonic() - began < 16, "a command has waited twice"
    finally:
        os.kill(daemon.pid, signal.SIGCONT)


def test_commands_are_listed_apart_from_the_remedy(daemon):
    daemon.client("try", "--for", "1h", "storage.cfg")
    (finding,) = json.loads(daemon.client("status", "--json").stdout)["findings"]
    assert finding["remedy"] == "To keep them, run cfsgate confirm"
    assert finding["commands"] == ["cfsgate confirm"]
