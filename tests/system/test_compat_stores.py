# SPDX-License-Identifier: Apache-2.0
"""Stores and backups written by each release open intact. See tests/data/releases/README.md."""
import base64
import json
import os

import pytest

import cfs
from harness import released_store, releases

pytestmark = pytest.mark.ci

BACKUPS = [(release, name) for release in releases.NAMES
           for name in ("tree.backup", "exported.db", "encrypted.backup")
           if (release, name) != ("455f11f", "encrypted.backup")]  # it had no encryption


def unpack(release, directory, *members):
    """Returns expected.json."""
    cfs.run("tar", "-xf", releases.DIRECTORY / release / "store.tar.gz", "-C", directory,
            "./expected.json", *(f"./{member}" for member in members), check=True)
    return json.loads(cfs.read(f"{directory}/expected.json"))


def unpacked_daemon(make_daemon, release, kind):
    """A daemon, not started, on one of the release's stores; and what that store contains."""
    daemon = make_daemon(node_name="n1")
    expected = unpack(release, daemon.base, kind)[kind]
    os.rename(f"{daemon.base}/{kind}", daemon.state)
    return daemon, expected


def assert_tree(daemon, expected):
    tree = released_store.tree_of(daemon)
    if cfs.CLUSTER_ID not in expected:  # the daemon adds it to older stores
        tree.pop(cfs.CLUSTER_ID, None)
    assert tree == expected


def assert_history(daemon, expected):
    assert released_store.log_of(daemon)[:len(expected["log"])] == expected["log"]
    assert released_store.named_snapshots_of(daemon) == expected["named"]
    for position, digest in expected["past"].items():
        path, at = position.split("@")
        content = base64.b64decode(daemon.request("show", path=path, at=at)["data"])
        assert released_store.digest(content) == digest, position
    path, at = expected["purged"].split("@")
    change, = daemon.request("diff", path=path, at=at)["changes"]
    assert change["before"]["purged"] and "data" not in change["before"]


@pytest.mark.parametrize("kind", ["clean", "killed"])
@pytest.mark.parametrize("release", releases.NAMES)
def test_a_store_opens_intact(make_daemon, release, kind):
    daemon, expected = unpacked_daemon(make_daemon, release, kind)
    assert daemon.client("cat", "fx/last").stdout == "last\n"
    daemon.client("check")
    daemon.start()
    assert_tree(daemon, expected["tree"])
    assert_history(daemon, expected)
    daemon.client("restore", "--all", "--version", "first")
    assert cfs.read(daemon.path("fx/big")) == b"0123456789abcdef" * 65536
    daemon.stop()
    daemon.check()


@pytest.mark.parametrize("release, name", BACKUPS)
def test_a_backup_restores_the_tree(make_daemon, tmp_path, release, name):
    is_encrypted = name == "encrypted.backup"
    expected = unpack(release, tmp_path, name, *(["test-only.key"] if is_encrypted else []))
    daemon = make_daemon(node_name="n1")
    daemon.client("import" if name == "exported.db" else "recover", tmp_path / name,
                  *(["--key", tmp_path / "test-only.key"] if is_encrypted else []))
    assert_tree(daemon.start(), expected["clean"]["tree"])
    daemon.stop()


@pytest.mark.parametrize("marker", ["format 1\nexchange out new.store damaged.1\n",
                                    "format 1\nexchange in new.store damaged.1\n",
                                    "format 1\nexchange in new.store -\n"])
def test_an_interrupted_exchange_is_completed(make_daemon, marker):
    """The state directory as an import, recovery or repair leaves it when it is killed."""
    daemon, expected = unpacked_daemon(make_daemon, "56b277a", "clean")
    staged = f"{daemon.state}/new.store"
    os.rename(daemon.state, f"{daemon.base}/staged")
    os.mkdir(daemon.state, 0o700)
    os.rename(f"{daemon.base}/staged", staged)
    os.unlink(f"{staged}/.pmxcfs.lockfile")
    cfs.write(f"{daemon.state}/state", marker.encode())
    moves_out = " out " in marker
    if moves_out:
        os.mkdir(f"{staged}/aside")
        cfs.write(f"{staged}/move-out", b"tree.mdb\n")
        cfs.write(f"{daemon.state}/tree.mdb", b"previous")
    daemon.start()
    assert_tree(daemon, expected["tree"])
    assert_history(daemon, expected)
    assert not os.path.exists(staged)
    assert not moves_out or cfs.read(f"{daemon.state}/damaged.1/tree.mdb") == b"previous"
    daemon.stop()
