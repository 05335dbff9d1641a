# SPDX-License-Identifier: Apache-2.0
"""The state directory is restored while its daemon runs, as restore scripts do."""
import os
import shutil

import pytest

import cfs
from harness.kept_config_db import KeptDaemon

pytestmark = pytest.mark.ci


def unpack(backup, state):
    cfs.run("sh", "-ec", 'tar -C "$0" -cf - . | tar -C "$1" -xf -', backup, state, check=True)


def empty_and_unpack(backup, state):
    for entry in os.scandir(state):
        os.unlink(entry.path)
    unpack(backup, state)


def roll_back(backup, state):
    """Like a rollback of the file system, this keeps the inode numbers."""
    for entry in os.scandir(backup):
        target = f"{state}/{entry.name}"
        with open(target, "r+b" if os.path.exists(target) else "wb") as file:
            content = cfs.read(entry.path)
            file.write(content)
            # The daemon has tree.mdb mapped.
            if entry.name != "tree.mdb":
                file.truncate(len(content))
        shutil.copystat(entry.path, target)


def contents(state):
    return {entry.name: cfs.read(entry.path) for entry in os.scandir(state) if entry.is_file()}


def start(make_daemon, **files):
    node = KeptDaemon(make_daemon())
    node.start()
    node.save_and_wait(**files)
    cfs.wait_for(lambda: os.path.exists(f"{node.state}/spare.journal"), "the spare segment")
    node.wait_for_checkpoint()
    return node


@pytest.mark.parametrize("restore, source, first", [
    (unpack, "running", "write"), (unpack, "running", "stop"), (unpack, "stopped", "status"),
    (unpack, "other host", "write"), (empty_and_unpack, "other host", "stop"),
    (roll_back, "running", "write"), (roll_back, "stopped", "stop"),
])
def test_the_next_start_serves_the_restored_state(make_daemon, tmp_path, restore, source, first):
    node = start(make_daemon, archived="1")
    if source != "running":
        node.stop()
    backup = shutil.copytree(node.state, tmp_path / "backup")
    if source == "other host":
        node = start(make_daemon, installed="2")
    elif source == "stopped":
        node.start()
    node.save_and_wait(newer="3")
    node.wait_for_checkpoint()

    with cfs.stopped(node.daemon):
        restore(backup, node.state)
        restored = contents(node.state)
    if first == "write":
        assert cfs.errno_of(cfs.write, node.path("lost"), b"4") == "EROFS"
        assert node.client("snapshot", check=False).returncode != 0
    if first != "stop":
        status = node.client("status", check=False)
        assert status.returncode == 1 and "restart the daemon" in status.stdout, status.stdout
    node.stop()
    assert "store files replaced" in node.log()
    assert contents(node.state) == restored

    node.start()
    assert cfs.read(node.path("archived")) == b"1"
    assert not {"installed", "newer", "lost"} & set(os.listdir(node.mount))
    node.save(after="5")
    node.stop()
    node.check()


def test_a_backup_by_hard_links_or_a_change_of_mode_is_no_restore(make_daemon):
    node = start(make_daemon, before="1")
    cfs.run("cp", "-al", node.state, f"{node.state}.linked", check=True)
    cfs.run("chmod", "-R", "go-rwx", node.state, check=True)
    node.save(after="2")
    assert node.status()["store"]["failure"] is None
