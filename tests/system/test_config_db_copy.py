# SPDX-License-Identifier: Apache-2.0
"""config.db as the live database that administrators take it for: copied, edited with sqlite3,
replaced and deleted."""
import contextlib
import json
import os
import shutil

import pytest

import cfs
import cluster
from harness import findings, released_build
from harness.forks import cfsgate
from harness.kept_config_db import KeptDaemon, contents, sqlite3

pytestmark = [pytest.mark.ci, pytest.mark.lane("cluster")]  # mostly waits for the next update


@pytest.fixture
def node(make_daemon):
    """Running, with the files `a` and `b` in config.db."""
    kept = KeptDaemon(make_daemon())
    kept.start()
    kept.save(a="1", b="1")
    kept.restart()
    return kept


def end(node, how):
    node.stop() if how == "stop" else node.kill()


def state_files(node):
    return {entry.name: (entry.inode(), entry.stat().st_mtime_ns)
            for entry in os.scandir(node.state) if entry.name.startswith("config.db")}


# --- Copying ---

def test_the_bare_file_follows_changes_without_temporary_files(node, tmp_path):
    node.save_and_wait(c="1")
    inodes = {name: os.stat(f"{node.state}/{name}").st_ino
              for name in ("config.db", "config.db.imported")}
    os.unlink(node.path("a"))
    node.save_and_wait(b="2")
    assert inodes == {name: os.stat(f"{node.state}/{name}").st_ino for name in inodes}
    shutil.copy(node.database, tmp_path / "bare.db")
    assert contents(tmp_path / "bare.db") == {"b": "2", "c": "1"}


def test_a_long_reader_delays_only_the_copy(node, tmp_path):
    with contextlib.ExitStack() as reader:
        reader.enter_context(node.long_reader())
        node.save(c="1")
        node.wait_for_failure("reader")
        node.save(d="1")
        shutil.copy(node.database, tmp_path / "bare.db")
        assert contents(tmp_path / "bare.db") == {"a": "1", "b": "1"}
        with findings.shown(node, "config-db-outdated"):
            reader.close()
    node.save_and_wait(e="1")
    assert contents(node.database) == node.served()


def test_a_purge_erases_the_content_from_the_file_and_its_wal(node):
    node.save_and_wait(secret="password-" * 1000)
    node.sql("UPDATE tree SET data = 'edited' WHERE name = 'a'")
    os.unlink(node.path("secret"))
    node.request("history-purge", path="secret")
    assert not [name for name in state_files(node)
                if b"password-" in cfs.read(f"{node.state}/{name}")]
    node.restart()
    assert node.served() == {"a": "edited", "b": "1"}


# --- Editing ---

@pytest.mark.parametrize("how", ["stop", "kill"])
def test_edits_merge_with_later_changes(node, how):
    node.sql("DELETE FROM tree WHERE name = 'a'", "UPDATE tree SET data = '2' WHERE name = 'b'",
             "INSERT INTO tree VALUES (9000, 0, 1, 0, 1, 8, 'inserted', 'x')", "VACUUM")
    node.save_and_wait(copied="1")
    cfs.wait_for(lambda: node.report()["config_db"]["edited"], "status reports the edits")
    assert node.served()["a"] == "1"
    node.save(last="1")
    end(node, how)
    assert node.decision() == "merge"
    node.start()
    expected = {"b": "2", "inserted": "x", "copied": "1", "last": "1"}
    assert node.served() == contents(node.database) == expected
    node.client("status")
    node.save(a="1")
    node.restart()
    assert node.served()["a"] == "1", "an edit applies once"


def test_vacuum_changes_nothing(node):
    node.sql("VACUUM")
    node.save(c="1")
    node.kill()
    assert node.decision() == "serve"
    node.start()
    assert node.served() == {"a": "1", "b": "1", "c": "1"}
    node.client("status")


def test_a_conflict_keeps_both_versions_until_it_is_acknowledged(node):
    node.sql("UPDATE tree SET data = 'edited' WHERE name IN ('a', 'b')")
    node.save(a="saved", c="1")
    node.restart()
    assert node.served() == {"a": "saved", "b": "edited", "c": "1"}
    node.restart()
    notice = node.notice()
    assert notice["kind"] == "edit-conflict" and notice["message"].endswith(": a")
    assert contents(notice["location"])["a"] == "edited"
    assert os.stat(notice["location"]).st_mode & 0o777 == 0o600
    status = node.client("status", check=False)
    assert status.returncode == 1
    for part in (notice["location"], "secrets", f"cfsgate acknowledge {notice['id']}"):
        assert part in status.stdout
    assert "\ncfsgate_notices 1\n" in node.client("metrics").stdout
    assert node.client("acknowledge", "../state", check=False).returncode == 1
    findings.cure(node, "data-set-aside", "cfsgate acknowledge")
    assert node.status()["notices"] == [] and os.path.exists(notice["location"])


def test_a_renamed_node_directory_takes_its_guests_along(node):
    os.makedirs(node.path("nodes/old/lxc"))
    cfs.write(node.path("nodes/old/lxc/100.conf"), b"guest")
    node.stop()
    node.sql("UPDATE tree SET name = 'pve1' WHERE name = 'old'")
    node.start()
    assert os.listdir(node.path("nodes")) == ["pve1"]
    assert json.loads(cfs.read(node.path(".vmlist")))["ids"]["100"]["node"] == "pve1"
    node.client("status")


def test_an_invalid_edit_is_refused_until_the_administrator_chooses(node):
    assert node.client("choose", "store", check=False).returncode == 4
    node.sql("UPDATE tree SET parent = 999 WHERE name = 'a'")
    node.save(c="1")
    node.stop()
    before = state_files(node)
    assert f"cfsgate choose store --state {node.state}" in node.refusal()
    assert state_files(node) == before
    for impossible, code in (("config.db", 1), ("empty", 1), ("both", 2)):
        assert node.client("choose", impossible, check=False).returncode == code
    node.client("choose", "store")
    node.start()
    assert node.served() == {"a": "1", "b": "1", "c": "1"}
    assert sqlite3(node.notice()["location"], "SELECT parent FROM tree WHERE name = 'a'") == "999"


# --- Replacing ---

def put_in_place(node, backup, method):
    if method == "restore":
        node.sql(f".restore {backup}")
    else:
        cfs.run(method, backup, node.database, check=True)


def assert_backup_is_served(node):
    assert node.decision() == "replace"
    node.start()
    assert node.served() == contents(node.database) == {"a": "1", "b": "1"}
    notice = node.notice()
    assert notice["kind"] == "state-replaced"
    assert node.client("show", "c" + notice["location"]).stdout == "1"


@pytest.mark.parametrize("method", ["cp", "mv", "restore"])
def test_an_older_copy_replaces_the_state_and_gets_no_increments(node, method):
    backup = node.backup()
    node.save_and_wait(c="1")
    put_in_place(node, backup, method)
    node.save(d="1")
    node.wait_for_failure("was replaced")
    node.stop()
    assert contents(node.database) == {"a": "1", "b": "1"}
    assert_backup_is_served(node)


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_a_replacement_does_not_get_the_wal_that_continued_it(node, how):
    backup = node.backup()
    with node.long_reader():
        node.save(c="1")
        node.wait_for_failure("reader")
        end(node, how)
    assert node.wal_bytes() > 0 and node.decision() == "serve"
    put_in_place(node, backup, "cp")
    assert_backup_is_served(node)


def test_an_archive_of_the_database_and_its_wal_is_served_whole(node, tmp_path):
    with node.long_reader():
        node.save(c="1")
        node.wait_for_failure("reader")
        cfs.run("tar", "-C", node.state, "-cf", tmp_path / "a.tar", "config.db", "config.db-wal",
                check=True)
    node.save(d="1")
    node.stop()
    cfs.run("tar", "-C", node.state, "-xf", tmp_path / "a.tar", check=True)
    node.start()
    assert node.served() == {"a": "1", "b": "1", "c": "1"}
    assert node.notice()["kind"] == "state-replaced"


def test_a_database_that_continued_from_the_store_is_only_a_warning(node):
    node.stop()
    node.sql("UPDATE tree SET version = version + 5 WHERE inode = 0")
    node.start()
    assert node.notice()["kind"] == "state-continued"
    assert node.client("status").returncode == 0


# --- Deleting ---

@pytest.mark.parametrize("how", ["stop", "kill"])
def test_deleting_it_starts_empty_and_sets_the_store_aside(node, how):
    end(node, how)
    for name in state_files(node):
        os.unlink(f"{node.state}/{name}")
    assert node.decision() == "start empty"
    node.start()
    assert node.served() == {}
    assert node.client("log", "a", check=False).stdout == ""
    notice = node.notice()
    assert notice["kind"] == "started-empty"
    assert cfs.cfsgate("cat", "a", "--state", notice["location"], check=True).stdout == "1"


def test_a_store_that_did_not_write_it_is_served(node):
    node.stop()
    node.daemon.arguments = ["--config-db", "import"]
    node.start().stop()
    os.unlink(node.database)
    node.daemon.arguments = ["--config-db", "keep"]
    node.start()
    assert node.served() == {"a": "1", "b": "1"}
    node.client("status")


# --- Other programs ---

@pytest.mark.long
@pytest.mark.seconds(released_build.BUILD_SECONDS + 120)
@pytest.mark.needs(lambda: released_build.missing_source(released_build.SECOND))
@pytest.mark.parametrize("how", ["stop", "kill"])
def test_the_released_binary_recognizes_the_copy(node, how):
    node.save_and_wait(c="1")
    node.save(**{"d.tmp.7": "only in the store"})
    end(node, how)
    node.start(released_build.daemon(released_build.SECOND))
    node.save(e="1")
    node.stop()
    node.start()
    assert sorted(node.served()) == ["a", "b", "c", "d.tmp.7", "e"]
    assert "before-config-db" not in node.log()
    node.client("status")


@pytest.mark.needs(cluster.why_not)
def test_an_edit_on_a_member_reaches_the_other_node():
    with cluster.Cluster(2, agents=False) as ring:
        ring.start_daemons()
        ring.wait_quorate()
        first, second = (f"{member.tree}/" for member in ring.nodes)
        cfs.wait_for(lambda: os.lstat(first + "local").st_mode & 0o200, "it can write", 30)
        cfs.write(first + "edited", b"1")
        cfs.wait_for(lambda: os.lstat(second + "local").st_mode & 0o200
                     and os.path.exists(second + "edited"), "both are in sync", 30)
        ring[1].stop_daemon()
        sqlite3(ring[1].disk() + "/config.db", "UPDATE tree SET data = '2' WHERE name = 'edited'")
        cfs.write(second + "later", b"1")
        ring[1].kill_corosync()
        ring[1].start_daemon()
        with findings.shown(ring[1], "config-db-unmerged"):
            ring[1].start_corosync()
        cfs.wait_for(lambda: cfs.read(second + "edited") == b"2", "the edit is replicated", 30)
        assert cfs.read(first + "later") == cfs.read(second + "later") == b"1"

        for name in ("n1", "n2"):
            os.makedirs(f"{first}nodes/{name}/qemu-server", exist_ok=True)
        cfs.write(first + "nodes/n2/lrm_status", b"{}")
        cfs.write(first + "nodes/n2/qemu-server/100.conf", b"cores: 1\n")
        ring[1].stop_daemon()
        sqlite3(ring[1].disk() + "/config.db",
                "UPDATE tree SET parent = (SELECT q.inode FROM tree q JOIN tree n ON "
                "q.parent = n.inode WHERE q.name = 'qemu-server' AND n.name = 'n1') "
                "WHERE name = '100.conf'")
        ring[1].start_daemon()
        cfs.wait_for(lambda: "would move guest 100" in cfsgate(ring[1], "status", code=None),
                     "the move is refused", 30, every=0.2)
        assert os.listdir(second + "nodes/n2/qemu-server") == ["100.conf"]
