# SPDX-License-Identifier: Apache-2.0
"""Generates the samples of the formats that were added after 0.1, for released_samples.py.

Each function fills one directory of the archive. test_compat_formats.py asserts the contents.
"""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import signal

import cfs
import cluster
import nfs_rpc
import nfs_tree
from harness import forks, journald, stand_ins
from harness.git_exports import HIDDEN, SHOW_ALL, Export

TASK = "UPID:pve1:00001267:00000064:6B32F000:qmcreate:100:root@pam:"
AUDIT = ("--local", "--audit-log", "on")
GIT_EXPORT = "/var/lib/cfsgate-git"
GIT_REMOTE = "/var/lib/remote.git"
GIT_OUTCOMES = "/run/cfsgate/control.git-exports"
MIRRORS = "/var/lib/mirrors"
MIRROR_PROGRESS = "/run/cfsgate/control.mirrors"
DISPLACED_GUESTS = "/run/pve-cluster/displaced-guests"
MAIL_STATES = {"run": "/run/cfsgate/control.mail-state",
               "disk": "/var/lib/cfsgate-health/mail-state"}
# The mode, owner, group and content of each host file.
HOST_FILES = {"etc/corosync/authkey": (0o400, 0, 0, b"test key\n"),
              "etc/ssh/ssh_host_rsa_key": (0o600, 0, 0, b"test host key\n"),
              "srv/included": (0o640, 12, 34, bytes(range(256)))}


def _copy(source, target):
    os.makedirs(os.path.dirname(target), exist_ok=True)
    cfs.run("cp", "-a", source, target, check=True)


@contextlib.contextmanager
def single_node():
    """A node with its own /run and /var, so that recorded paths are the default ones."""
    with cluster.Cluster(1, agents=False) as ring:
        yield ring[1]


def start_daemon(node, *arguments):
    """Also waits for the control socket, which opens after the mount has appeared."""
    node.start_daemon(*arguments)
    cfs.wait_for(node.status_if_up,
                 "the daemon responds", 60, every=0.05)


def _save_with_hints(daemon):
    """Only the hints group these saves: the lock, the editor's backup and the PID."""
    def save(path, pid):
        cfs.write(daemon.path(f"{path}.tmp.{pid}"), b"new\n")
        os.rename(daemon.path(f"{path}.tmp.{pid}"), daemon.path(path))

    # Each save of a shell has its own mark, whereas those of a command share one.
    cfs.write("/proc/self/comm", b"sh")
    os.mkdir(daemon.path("priv/lock/file-storage_cfg"))
    save("locked.cfg", 10)
    save("storage.cfg", 10)
    os.rmdir(daemon.path("priv/lock/file-storage_cfg"))
    os.rename(daemon.path("edited.cfg"), daemon.path("edited.cfg~"))
    cfs.write(daemon.path("edited.cfg"), b"new\n")
    for node, pids in (("pve1", (11, 11)), ("pve2", (12, 13))):
        for suffix, pid in zip(("key", "pem"), pids):
            save(f"nodes/{node}/pveproxy-ssl.{suffix}", pid)


def _make_edits(daemon):
    for directory in ("ha", "priv/lock", "nodes/pve1", "nodes/pve2"):
        os.makedirs(daemon.path(directory))
    daemon.put("edited.cfg", b"old\n")
    daemon.request("snapshot-create", name="prepared")
    # Only the marks distinguish these two pairs.
    cfs.run("mkdir", "together1", "together2", cwd=daemon.mount, check=True)
    for name in ("apart1", "apart2"):
        cfs.run("mkdir", name, cwd=daemon.mount, check=True)
    cfs.run(f"task {TASK}", "-c", "echo 1 >task1; echo 2 >task2", executable="/bin/sh",
            cwd=daemon.mount, check=True)
    cfs.in_child(_save_with_hints, daemon)


def _marks(directory):
    """The same edits in the journal of one store, and in the condensed history of another."""
    with cfs.Daemon(state=f"{directory}/journal") as daemon:
        _make_edits(daemon)
    with cfs.Daemon(state=f"{directory}/condensed", arguments=["--history-mib", "1"]) as daemon:
        _make_edits(daemon)
        for beat in range(60):
            daemon.request("put", path="ha/manager_status", data=b"%d" % beat * 250000)
            if beat % 15 == 14:
                daemon.client("snapshot")
        assert "pveproxy-ssl" not in daemon.client("log", "-n", "1000").stdout


def _lineage(directory):
    """The stores of n1 and n3 in a split-brain, and copies of n3's state from before it.

    `reverted` is n3's store after it has saved the common content again.
    """
    os.mkdir(directory)
    with cluster.Cluster(3, agents=False) as ring:
        first, second, third = ring.nodes
        ring.start_daemons()
        forks.await_group(*ring.nodes, ack_limit="none")
        cfs.wait_for(lambda: forks.content(third, "cluster-id"), "the cluster ID", 30, every=0.1)
        for name in ("local.cfg", "cluster.cfg"):
            forks.save(first, name, "common")
        forks.await_group(*ring.nodes)
        empty = pathlib.Path(ring.directory, "empty")
        empty.mkdir()
        forks.cfsgate(third, "backup", "--host-root", empty, f"{ring.directory}/behind.backup")
        forks.cfsgate(third, "export", f"{ring.directory}/behind.db")
        third.stop_daemon()
        _copy(third.disk(), f"{directory}/behind")
        forks.await_group(first, second)
        forks.save(first, "cluster.cfg", "cluster")
        start_daemon(third, "--local")
        # n3 gets the higher version, so only the lineage lets n1 win.
        for number in range(10):
            forks.save(third, "local.cfg", f"local {number}")
        # Now only the file `ancestor` knows the common content.
        forks.cfsgate(third, "history", "purge", "local.cfg")
        for node in (first, third):
            node.stop_daemon()
            _copy(node.disk(), f"{directory}/{node.name}")
        start_daemon(third, "--local")
        forks.save(third, "local.cfg", "common")
        third.stop_daemon()
        _copy(third.disk(), f"{directory}/reverted")
        for name in ("behind.backup", "behind.db"):
            _copy(f"{ring.directory}/{name}", f"{directory}/{name}")


def _host_files(directory):
    os.mkdir(directory)
    with cfs.Daemon() as daemon:
        root = pathlib.Path(daemon.base, "host")
        for name, (mode, owner, group, content) in HOST_FILES.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(content)
            (root / name).chmod(mode)
            os.chown(root / name, owner, group)
        (root / "etc/corosync/link").symlink_to("authkey")
        daemon.put("storage.cfg", b"backed up\n")
        daemon.client("backup", "--host-root", root, "--include", "/srv/included",
                      f"{directory}/host.backup")


def _git_export(directory):
    """An export whose push has failed, and a store that is one edit ahead of it."""
    with single_node() as node:
        start_daemon(node, "--local", *SHOW_ALL)
        forks.cfsgate(node, "git-export", GIT_EXPORT)
        node.exec("git", "--git-dir", GIT_EXPORT, "remote", "add", "origin", GIT_REMOTE, check=True)
        forks.save(node, "priv/secret", "withheld")
        # The position lists the inode of this former credential.
        os.rename(f"{node.tree}/priv/secret", f"{node.tree}/moved.cfg")
        forks.save(node, "storage.cfg", "exported")

        def is_exported():
            forks.cfsgate(node, "git-export", "--push", GIT_EXPORT, code=1)
            shown = node.exec("git", "--git-dir", GIT_EXPORT, "show", "main:storage.cfg")
            return shown.stdout == "exported"
        cfs.wait_for(is_exported, "the edit is exported", 30, every=0.2)
        forks.save(node, "storage.cfg", "not exported")
        node.stop_daemon()
        _copy(node.disk(), f"{directory}/store")
        _copy(node.root + GIT_EXPORT, f"{directory}/repository")
        for record in glob.glob(f"{node.root}/run/cfsgate/control.git-*-findings"):
            _copy(record, f"{directory}/records/{os.path.basename(record)}")


def _export_key(directory):
    """An export with a hidden file, and the store that has the key for its hash."""
    os.mkdir(directory)
    with cfs.Daemon(state=f"{directory}/store") as daemon:
        export = Export(daemon, f"{directory}/repository")
        daemon.put("hook.sh", b"first\n")
        export.update()
        assert export.files()["hook.sh"].startswith(HIDDEN)


def _mirrors(directory):
    """The progress of two killed mirrors. One has missed a save."""
    with single_node() as node:
        start_daemon(node, "--local")
        os.mkdir(node.root + MIRRORS)
        for name in ("behind", "current"):
            forks.save(node, f"{name}.cfg", "copied")
            declaration = f"{MIRRORS}/{name}.conf"
            cfs.write(node.root + declaration,
                      f"target = {MIRRORS}/{name}\npath = {name}.cfg\n".encode())
            mirror = node.spawn(cfs.program("cfsgate"), "mirror", "--file", declaration, name)
            progress = pathlib.Path(node.root + MIRROR_PROGRESS, name)
            cfs.wait_for(lambda: progress.exists() and json.loads(progress.read_bytes())["cursor"],
                         "the first copy is complete", 30, every=0.1)
            mirror.send(signal.SIGKILL)
            mirror.wait(30)
        forks.save(node, "behind.cfg", "missed")
        node.stop_daemon()
        _copy(node.disk(), f"{directory}/store")
        _copy(node.root + MIRRORS, f"{directory}/copies")
        _copy(node.root + MIRROR_PROGRESS, f"{directory}/progress")


def _audit(directory):
    """A store with a logged edit, an undelivered one, and one that the audit log has not read."""
    with single_node() as node:
        journal = journald.Journald(node)
        start_daemon(node, *AUDIT)
        forks.save(node, "logged.cfg", "1")
        node.stop_daemon()
        assert journal.entries("CFSGATE_PATH=logged.cfg")
        journal.process.end()
        start_daemon(node, *AUDIT)
        forks.save(node, "held.cfg", "2")
        node.stop_daemon()
        position = cfs.read(f"{node.disk()}/audit-position")
        start_daemon(node, *AUDIT)
        forks.save(node, "unread.cfg", "3")
        node.kill_daemon()
        assert b"held" in position and cfs.read(f"{node.disk()}/audit-position") == position
        _copy(node.disk(), directory)


def _trial_notice(directory):
    """The store of n1 while a trial is pending on n2."""
    with cluster.Cluster(2, agents=False) as ring:
        ring.start_daemons()
        forks.await_group(*ring.nodes)
        forks.save(ring[2], "datacenter.cfg", "before")
        forks.cfsgate(ring[2], "try", "--for", "1h", "datacenter.cfg")
        forks.save(ring[2], "datacenter.cfg", "unconfirmed")
        assert forks.content(ring[1], "datacenter.cfg") == "unconfirmed"
        ring[1].stop_daemon()
        _copy(ring[1].disk(), directory)


def create_and_look_up(daemon, name):
    """Creates a file that contains its name. Returns its NFS handle and its inode number."""
    cfs.write(daemon.path(name), name.encode())
    with nfs_rpc.as_root(nfs_tree.nfs_port(daemon)) as connection:
        return {"handle": connection.walk(name).hex(), "inode": os.stat(daemon.path(name)).st_ino}


def _nfs_handles(directory):
    """A store after two rollbacks. `nfs-handles` has recorded only the first one."""
    files = {}
    daemon = cfs.Daemon(state=f"{directory}/store", nfs=True)
    try:
        for kept, lost in (("kept", "lost"), ("reused", "newest")):
            files[kept] = create_and_look_up(daemon.start(), kept)
            daemon.stop()
            _copy(daemon.state, f"{daemon.base}/copy")
            files[lost] = create_and_look_up(daemon.start(), lost)
            daemon.stop()
            shutil.rmtree(daemon.state)
            shutil.move(f"{daemon.base}/copy", daemon.state)
        assert files["reused"]["inode"] == files["lost"]["inode"]
        _copy(f"{daemon.base}/nfs-handles", f"{directory}/nfs-handles")
    finally:
        daemon.remove()
    pathlib.Path(directory, "files.json").write_text(json.dumps(files, indent=1), encoding="ascii")


def delete_many_files(node, directory):
    """Causes the notice of a mass deletion."""
    os.mkdir(f"{node.tree}/{directory}")
    for number in range(60):
        cfs.write(f"{node.tree}/{directory}/{number}", b"content")
    for number in range(60):
        os.unlink(f"{node.tree}/{directory}/{number}")
    cfs.wait_for(lambda: node.status()["notices"], "the notice", 30, every=0.1)


def _mass_deletion(directory):
    """A store with the notice of a mass deletion, and the state after it has been mailed."""
    with single_node() as node:
        start_daemon(node)
        forks.await_group(node)
        mail = stand_ins.install_sendmail(node)
        delete_many_files(node, "emptied")
        stand_ins.notify(node)
        assert "Subject: cfsgate on n1: mass-deletion\n" in mail.read_text()
        node.stop_daemon()
        _copy(node.disk(), f"{directory}/store")
        for name, path in MAIL_STATES.items():
            _copy(node.root + path, f"{directory}/{name}/{os.path.basename(path)}")


def _displaced_guests(directory):
    """The store and the record of n3, after a state sync has taken its running HA container."""
    with cluster.Cluster(3, agents=False) as ring:
        first, second, third = ring.nodes
        ring.start_daemons()
        forks.await_group(*ring.nodes)
        forks.save(third, "ha/resources.cfg", "ct: 100\n")
        forks.save(third, "nodes/n3/lxc/100.conf", "cores: 1\n")
        stand_ins.start_container(third, 100)
        third.stop_daemon()
        forks.await_group(first, second)
        os.renames(f"{first.tree}/nodes/n3/lxc/100.conf", f"{first.tree}/nodes/n1/lxc/100.conf")
        third.start_daemon()
        forks.await_group(*ring.nodes)
        third.stop_daemon()
        _copy(third.disk(), f"{directory}/store")
        _copy(third.root + DISPLACED_GUESTS, f"{directory}/run/displaced-guests")


SAMPLES = {"marks": _marks, "lineage": _lineage, "host-files": _host_files,
           "git-export": _git_export, "audit": _audit, "trial-notice": _trial_notice,
           "nfs-handles": _nfs_handles, "export-key": _export_key, "mirrors": _mirrors,
           "mass-deletion": _mass_deletion, "displaced-guests": _displaced_guests}
