# SPDX-License-Identifier: Apache-2.0
"""Generates the store.tar.gz of a release, and reads a running daemon's state for comparison."""
import hashlib
import json
import os
import pathlib
import shutil
import tempfile

import cfs


def digest(content):
    return hashlib.sha256(content).hexdigest()


def tree_of(daemon):
    """Maps each stored path to "dir", or to the file's digest and modification time."""
    tree = {}
    for directory, directories, files in os.walk(daemon.mount):
        for name in directories + files:
            path = f"{directory}/{name}"
            if os.path.islink(path) or (directory == daemon.mount and name.startswith(".")):
                continue
            tree[os.path.relpath(path, daemon.mount)] = (
                "dir" if name in directories
                else [digest(cfs.read(path)), int(os.stat(path).st_mtime)])
    return tree


def log_of(daemon):
    records = daemon.request("log", oldest_first=True)["records"]
    return [[record.get(key) for key in ("sequence", "version", "time", "what", "path")]
            for record in records]


def named_snapshots_of(daemon):
    snapshots = daemon.request("snapshot-list")["snapshots"]
    return sorted(snapshot["name"] for snapshot in snapshots if snapshot["kind"] == "named")


def _make_history(daemon):
    """Performs each kind of change. Returns the store's part of expected.json."""
    past = {}

    def current(path):
        return f"{path}@{daemon.status()['tree']['version']}"

    def write(path, content):
        cfs.write(daemon.path(path), content)
        past[current(path)] = digest(content)

    for directory in ("fx/many", "priv", "nodes/n1/qemu-server"):
        os.makedirs(daemon.path(directory), exist_ok=True)
    for number in range(3):
        write("fx/a.cfg", b"round %d\n" % number)
    write("fx/gr\u00fc\u00df dich", bytes(range(256)))
    write("fx/empty", b"")
    write("fx/big", b"0123456789abcdef" * 65536)
    daemon.request("snapshot-create", name="first")
    past["fx/a.cfg@first"] = digest(b"round 2\n")
    cfs.write(daemon.path("priv/gone"), b"purge me\n")
    purged = current("priv/gone")
    os.unlink(daemon.path("priv/gone"))
    daemon.request("history-purge", path="priv/gone")
    cfs.replace(daemon.path("nodes/n1/qemu-server/9100.conf"), b"memory: 512\n")
    for number in range(5):
        write(f"fx/many/{number}", b"%d\n" % number)
    os.unlink(daemon.path("fx/many/3"))
    cfs.set_mtime(daemon.path("fx/empty"), 10**9)
    daemon.request("snapshot")
    daemon.put("fx/a.cfg", b"by the command\n")
    daemon.request("snapshot-create", name="second")
    daemon.client("restore", "fx/a.cfg@first")
    os.truncate(daemon.path("fx/big"), 10)
    daemon.request("mv", path="fx/many/1", target="fx/moved")
    write("fx/last", b"last\n")
    return {"tree": tree_of(daemon), "past": past, "purged": purged, "log": log_of(daemon),
            "named": named_snapshots_of(daemon)}


def _make_backups(daemon, directory):
    # Keeps the keys of the recording host out of the backups.
    no_host_files = ("--host-root", tempfile.mkdtemp(dir=daemon.base))
    daemon.client("backup", *no_host_files, f"{directory}/tree.backup")
    daemon.client("export", f"{directory}/exported.db")
    certificate = f"{daemon.base}/certificate.pem"
    cfs.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "36500", "-subj",
            "/CN=fixture", "-keyout", f"{directory}/test-only.key", "-out", certificate, check=True)
    daemon.client("backup-job", *no_host_files, "--certificate", certificate,
                  "--command", f"cat >{directory}/encrypted.backup")


def generate(archive):
    """Writes the archive with the build under test."""
    expected = {}
    with tempfile.TemporaryDirectory() as directory:
        for kind in ("clean", "killed"):
            daemon = cfs.Daemon(node_name="n1", state=f"{directory}/{kind}")
            try:
                daemon.client("import", shutil.copy(f"{cfs.ORIGINAL}/config.db", daemon.base))
                expected[kind] = _make_history(daemon.start())
                if kind == "clean":
                    _make_backups(daemon, directory)
                    daemon.stop()
                else:
                    daemon.kill()
            finally:
                daemon.remove()
        pathlib.Path(directory, "expected.json").write_text(json.dumps(expected, indent=1))
        cfs.run("tar", "-Sczf", archive, "-C", directory, ".", check=True)
