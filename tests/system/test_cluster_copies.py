# SPDX-License-Identifier: Apache-2.0
"""Backups and copies of config.db carry their lineage into a restored cluster member."""
import contextlib
import pathlib
import shutil
import sqlite3

import pytest

import cfs
import cluster
from harness.forks import await_forks, await_group, cfsgate, cluster_status, content, save

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

KEEP = "--config-db=keep"


@pytest.fixture(scope="module")
def ring():
    with cluster.Cluster(3, agents=False) as running:
        for node in running.nodes:
            node.start_daemon(KEEP)
        await_group(*running.nodes, ack_limit="none")
        cfs.wait_for(lambda: content(running[1], "cluster-id"), "the cluster ID", 30, every=0.1)
        yield running


def empty_state_directory(node):
    node.exec("sh", "-c", "rm -r /var/lib/pve-cluster/*", check=True)


def take_copy(ring, command, is_online):
    """Returns a copy of n3's state, which is outdated. n3's daemon is stopped."""
    file = pathlib.Path(ring.directory, "copy")
    file.unlink(missing_ok=True)
    save(ring[3], "copied.cfg", "old")
    await_group(*ring.nodes)
    if not is_online:
        ring[3].stop_daemon()
    if command == "cp":
        shutil.copy(f"{ring[3].disk()}/config.db", file)
    else:
        cfsgate(ring[3], command, file)
    if not is_online:
        ring[3].start_daemon(KEEP)
        await_group(*ring.nodes)
    save(ring[3], "copied.cfg", "new")
    ring[3].stop_daemon()
    return file


def restore(node, command, file):
    if command == "recover":
        cfsgate(node, "recover", "--replace", file)
        return
    if command != "cp over the store":
        empty_state_directory(node)
    if command == "import":
        cfsgate(node, "import", file)
    else:
        shutil.copy(file, f"{node.disk()}/config.db")


def own_forks(ring):
    await_group(*ring.nodes)
    return [node.name for node in ring.nodes if cluster_status(node)["lost_tree"]]


@pytest.mark.parametrize("copies, is_online, restores", [
    ("backup", True, "recover"), ("backup", False, "recover"), ("export", True, "import"),
    ("export", False, "cp"), ("cp", False, "cp over the store")])
def test_a_copy_that_is_only_behind_is_not_reported(ring, copies, is_online, restores):
    restore(ring[3], restores, take_copy(ring, copies, is_online))
    ring[3].start_daemon(KEEP)
    assert own_forks(ring) == []
    assert content(ring[3], "copied.cfg") == "new"


@pytest.mark.parametrize("edit", ["SET data = 'edited' WHERE name = 'copied.cfg'",
                                  "SET version = version + 1 WHERE inode = 0"])
def test_an_edited_config_db_has_no_lineage(ring, edit):
    file = take_copy(ring, "export", True)
    with contextlib.closing(sqlite3.connect(file)) as database, database:
        database.execute(f"UPDATE tree {edit}")
    restore(ring[3], "cp", file)
    ring[3].start_daemon(KEEP)
    assert own_forks(ring) == ["n3"]
    cfsgate(ring[3], "merge", "--discard")
    await_forks(ring.nodes, 0)


def test_a_restored_survivor_contains_the_changes_of_the_others(ring):
    save(ring[1], "survivor.cfg", "shared")
    await_group(*ring.nodes)
    for node in ring.nodes:
        node.stop_daemon()
    ring[3].start_daemon("--local")
    save(ring[3], "survivor.cfg", "alone")
    cfsgate(ring[3], "backup", f"{ring.directory}/survivor")
    ring[3].stop_daemon()
    restore(ring[3], "recover", f"{ring.directory}/survivor")
    for number in (3, 1, 2):
        ring[number].start_daemon()
    assert own_forks(ring) == []
    assert content(ring[1], "survivor.cfg") == "alone"


def test_copies_of_format_1_are_read():
    """A backup, and an export that is one change older, from the same cluster."""
    with cluster.Cluster(3, agents=False) as fresh:
        shutil.unpack_archive(f"{cfs.DATA}/formats/lineage-copy-1/copies.tar.xz", fresh.directory)
        for number in (1, 2):
            cfsgate(fresh[number], "recover", f"{fresh.directory}/newer.backup")
        cfsgate(fresh[3], "import", f"{fresh.directory}/older.db")
        for node in fresh.nodes:
            assert pathlib.Path(node.disk(), "lineage.copy").exists()
            node.start_daemon()
        assert own_forks(fresh) == []
        assert content(fresh[3], "copied.cfg") == "new"
