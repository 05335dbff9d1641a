# SPDX-License-Identifier: Apache-2.0
"""Stores and backups from another architecture open intact. scripts/arm64 runs this on both.

As a program, it writes an archive of stores and backups to the path in its argument. Under pytest,
it opens the archives in CFSGATE_FOREIGN_STORES, a colon-separated list.
"""
import json
import os
import sys

import pytest

import cfs
from harness import released_store
from test_compat_stores import assert_history, assert_tree


def pytest_generate_tests(metafunc):
    archives = os.environ["CFSGATE_FOREIGN_STORES"].split(":")
    metafunc.parametrize("archive", archives, ids=os.path.basename)


def unpack(archive, directory):
    """Returns expected.json."""
    cfs.run("tar", "-xf", archive, "-C", directory, check=True)
    return json.loads(cfs.read(f"{directory}/expected.json"))


@pytest.mark.parametrize("kind", ["clean", "killed"])
def test_a_store_opens_with_its_history(make_daemon, tmp_path, archive, kind):
    expected = unpack(archive, tmp_path)[kind]
    daemon = make_daemon(node_name="n1", state=str(tmp_path / kind))
    assert daemon.client("cat", "fx/last").stdout == "last\n"
    daemon.client("check")
    daemon.start()
    assert_tree(daemon, expected["tree"])
    assert_history(daemon, expected)
    daemon.client("restore", "--all", "--version", "first")
    daemon.restart()
    assert cfs.read(daemon.path("fx/big")) == b"0123456789abcdef" * 65536
    daemon.stop()
    daemon.check()


@pytest.mark.parametrize("name", ["tree.backup", "encrypted.backup", "exported.db"])
def test_a_backup_restores_the_tree(make_daemon, tmp_path, archive, name):
    expected = unpack(archive, tmp_path)["clean"]
    daemon = make_daemon(node_name="n1")
    key = ["--key", tmp_path / "test-only.key"] if name == "encrypted.backup" else []
    daemon.client("import" if name == "exported.db" else "recover", tmp_path / name, *key)
    assert_tree(daemon.start(), expected["tree"])
    daemon.stop()


if __name__ == "__main__":
    released_store.generate(sys.argv[1])
