# SPDX-License-Identifier: Apache-2.0
"""`mount-type = none`: the daemon serves its exports and the control socket, and mounts nothing."""
import json
import os
import re
import socket
import struct

import pytest

import cfs
import cluster
import nfs_rpc
from harness import mirrors
from harness.containers import RESTRICTED, UnmountedDaemon


@pytest.fixture
def daemon():
    with UnmountedDaemon() as instance:
        yield instance
        assert not cfs.mounts_at(instance.mount) and not os.listdir(instance.mount)


def test_changes_over_nfs_survive_a_crash(daemon):
    data = os.urandom(cfs.MIB)
    daemon.cfsgate("nfs", "put", "first", data=data)
    daemon.cfsgate("nfs", "put", "second", data=b"2")
    daemon.cfsgate("nfs", "mv", "first", "moved")
    daemon.cfsgate("nfs", "rm", "second")
    daemon.kill()
    daemon.start()
    names = set(daemon.cfsgate("nfs", "ls").stdout.split())
    assert names & {"first", "second", "moved"} == {"moved"}
    assert daemon.get("moved") == data


def test_nfs_denies_private_files_to_www_data(daemon):
    daemon.cfsgate("mkdir", "priv")
    port = int(daemon.status()["nfs"]["addresses"][0].rpartition(":")[2])
    with nfs_rpc.as_root(port) as connection:
        for path, status in (("public", nfs_rpc.OK), ("priv/secret", nfs_rpc.ACCES)):
            daemon.put(path, b"x")
            reply = connection.ask("read", connection.walk(path), 0, 1,
                                   credential=nfs_rpc.auth_sys(cfs.WWW_DATA))
            assert reply["status"] == status


def test_9p_is_served(daemon):
    def version(kind):
        return struct.pack("<IBHIH8s", 21, kind, 0xFFFF, 4096, 8, b"9P2000.L")

    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(30)
        connection.connect(daemon.status()["9p"]["socket"])
        connection.sendall(version(100))
        assert connection.makefile("rb").read(21) == version(101)


def test_history_undo_backups_and_mirrors_work(daemon):
    backup = f"{daemon.base}/backup"
    daemon.put("datacenter.cfg", b"keyboard: de\n")
    mirror = mirrors.Mirror(daemon).declare("path = datacenter.cfg")
    try:
        mirror.start()
        daemon.cfsgate("nfs", "put", "datacenter.cfg", data=b"keyboard: fr\n")
        mirror.await_files({"datacenter.cfg": b"keyboard: fr\n"})
        daemon.cfsgate("backup", backup)
        history = daemon.cfsgate("history", "-p", "datacenter.cfg").stdout
        assert "-keyboard: de\n+keyboard: fr\n" in history
        daemon.cfsgate("undo", "datacenter.cfg")
        mirror.await_files({"datacenter.cfg": b"keyboard: de\n"})
        daemon.cfsgate("restore", "--from", backup, "datacenter.cfg")
        mirror.await_files({"datacenter.cfg": b"keyboard: fr\n"})
    finally:
        mirror.kill()


def test_status_and_doctor_do_not_miss_the_mount(daemon):
    assert "no mount, NFS 127.0.0.1:" in daemon.cfsgate("status").stdout
    findings = json.loads(daemon.cfsgate("doctor", "--json").stdout)["findings"]
    assert [one for one in findings if one["level"] != "ok" and one["check"] != "disk"] == []


@pytest.mark.parametrize("command", ["abort", "cluster updatecerts"])
def test_a_command_that_needs_the_mount_says_so(daemon, command):
    done = daemon.cfsgate(*command.split(), check=False)
    assert done.returncode == 1 and "needs the mount" in done.stderr, done.stderr


def test_the_systemd_watchdog_is_notified(tmp_path):
    environment = {"NOTIFY_SOCKET": str(tmp_path / "notify"), "WATCHDOG_USEC": "2000000"}
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(environment["NOTIFY_SOCKET"])
        systemd.settimeout(30)
        with UnmountedDaemon(environment=environment):
            cfs.wait_for(lambda: systemd.recv(4096) == b"WATCHDOG=1", "a notification", 30)


@pytest.mark.parametrize("mount_type", ["fuse", "nfs"])
def test_a_configured_mount_that_fails_is_an_error(make_daemon, mount_type):
    done = cfs.run(*RESTRICTED, *make_daemon().command(), "--mount-type", mount_type)
    assert done.returncode != 0
    assert re.search(r"critical: .*(mount |/dev/fuse)", done.stderr), done.stderr


def test_a_restart_with_the_new_setting_removes_the_inherited_mount(make_daemon):
    daemon = make_daemon()
    daemon.keep_descriptors()
    daemon.start()
    cfs.write(daemon.path("file"), b"kept")
    daemon.arguments += ["--mount-type", "none"]
    daemon.replace()
    cfs.wait_for(lambda: "serves without a mount" in daemon.log(), "the start", 30)
    assert not cfs.mounts_at(daemon.mount) and daemon.get("file") == b"kept"
    daemon.stop()


@pytest.mark.long
def test_a_member_without_a_mount_replicates():
    with cluster.Cluster(2, agents=False) as ring:
        def client(*words, **options):
            return ring[2].exec(cfs.program("cfsgate"), *words, **options)

        ring[1].start_daemon()
        ring[2].start_daemon("--mount-type", "none", wait=False)
        cfs.wait_for(lambda: client("nfs", "put", "file", input="x").returncode == 0, "a save", 60)
        cfs.wait_for(lambda: ring[1].exec("cat", "/etc/pve/file").stdout == "x", "replication", 30)
        for command in (["votes", "n1", "2"], ["leave"]):
            done = client("cluster", *command)
            assert done.returncode == 1 and "needs the mount" in done.stdout, done.stdout
        assert os.listdir(ring[2].tree) == []
