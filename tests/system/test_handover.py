# SPDX-License-Identifier: Apache-2.0
"""A restart that hands tree.mdb over leaves the store open, takes few flushes and loses nothing."""
import glob
import os
import re
import shutil
import signal

import pytest

import cfs
import cluster
from harness import forks, released_build
from harness.kept_config_db import KeptDaemon, contents
from test_cluster import status
from test_succession import end_for_restart, new_program, patience, stumble  # noqa: F401

FLUSHES_MAX = 6
# config.db cannot have the temporary file, and hardly has the last save.
SAVED = {"early": "1", "late": "2", "only.tmp.7": "3"}
# Before the store is opened, after its descriptor is used up, and after it is open.
FAILED_STEPS = pytest.mark.parametrize("step", ["lock", "store", "pid-file"])


@pytest.fixture
def node(make_daemon):
    node = KeptDaemon(make_daemon())
    node.keep_descriptors()
    node.start()
    cfs.wait_for(lambda: os.path.exists(f"{node.state}/spare.journal"), "the spare segment", 30)
    node.save_and_wait(early="1")
    return node


def is_clean(node):
    return b"\nstate clean\n" in cfs.read(f"{node.state}/state")


def hand_over(node):
    node.save(**SAVED)
    end_for_restart(node)
    assert not is_clean(node)


def fail_start(node, step):
    stumble(node.daemon, cfs.program("cfsgated"), step, "fail")
    assert node.spawn().process.wait(30) == 255
    node.daemon.environment = {}


def revert(node):
    """Runs the package's prerm below a root of its own, and returns what pmxcfs would serve."""
    node.drop_kept()
    node.kill()
    root = f"{node.base}/root"
    os.makedirs(f"{root}/var/lib")
    os.symlink(node.state, f"{root}/var/lib/pve-cluster")
    os.makedirs(f"{root}/usr/bin")
    for name in ("cfsgate", "cfsgated"):
        os.symlink(cfs.program(name), f"{root}/usr/bin/{name}")
    cfs.write(f"{root}/usr/bin/pmxcfs.original", b"")
    script = cfs.read(f"{cfs.HERE}/../../etc/deb/cfsgate-pmxcfs/prerm").decode()
    script = re.sub(r"""(?<=[ ="'])/(?=(etc|lib|run|usr|var)/)""", f"{root}/", script)
    cfs.run("sh", "-c", script, "prerm", "remove", check=True,
            env={"PATH": f"{root}/usr/bin:{os.environ['PATH']}"})
    return contents(node.database)


def test_a_handover_keeps_the_files_and_a_stop_is_clean(node):
    kept = [f"{node.state}/{name}" for name in ("state", "spare.journal")]
    held = [os.open(name, os.O_PATH) for name in kept]  # so that no new file gets their numbers
    hand_over(node)
    node.start()
    assert node.report()["store"]["start"] == "resumed"
    assert node.served() == SAVED and node.report()["notices"] == []
    hand_over(node)  # waits for a spare segment that is being written
    for name, file in zip(kept, held):
        assert os.path.samestat(os.stat(name), os.fstat(file)), f"{name} was written again"
        os.close(file)
    node.start()
    node.stop()
    assert is_clean(node) and contents(node.database) == SAVED
    node.check()


@FAILED_STEPS
def test_a_fallback_has_every_save(node, new_program, step):  # noqa: F811
    hand_over(node)
    stumble(node.daemon, new_program, step, "fail")
    node.start(new_program)
    assert "falling back to the previous binary" in node.log()
    assert node.served() == SAVED and node.report()["notices"] == []
    node.stop()


@pytest.mark.long
@pytest.mark.needs(released_build.why_not, released_build.missing_fourth)
@pytest.mark.seconds(released_build.BUILD_SECONDS + 60)
@pytest.mark.parametrize("step", [None, "lock", "store", "pid-file"])
@pytest.mark.parametrize("release",
                         [released_build.FOURTH, released_build.FIFTH, released_build.LATEST])
def test_a_downgrade_has_every_save(node, release, step):
    released = released_build.daemon(release)
    hand_over(node)
    if step:
        fail_start(node, step)
    node.start(released)
    assert os.readlink(f"/proc/{node.pid}/exe") == os.path.realpath(released)
    assert node.served() == SAVED and node.report()["notices"] == []
    node.stop()
    assert contents(node.database) == SAVED


@FAILED_STEPS
def test_a_revert_has_every_save(node, step):
    hand_over(node)
    fail_start(node, step)
    assert revert(node) == SAVED


def edit_and_restart(node):
    node.save(**SAVED)
    node.save_and_wait(edited="old")
    node.sql("UPDATE tree SET data = CAST('new' AS BLOB) WHERE name = 'edited'")
    node.save(last="4")
    end_for_restart(node)
    return SAVED | {"edited": "new", "last": "4"}


def test_an_edit_of_config_db_is_merged(node):
    expected = edit_and_restart(node)
    node.start()
    assert node.served() == expected and node.report()["notices"] == []
    node.stop()


def test_an_edit_of_config_db_reaches_pmxcfs(node):
    expected = edit_and_restart(node)
    fail_start(node, "lock")
    assert revert(node) == expected


def test_a_revert_refuses_to_drop_an_edit_from_after_the_restart(node):
    node.save_and_wait(edited="old")
    hand_over(node)
    node.sql("UPDATE tree SET data = CAST('new' AS BLOB) WHERE name = 'edited'")
    with pytest.raises(AssertionError, match="was changed after the daemon ended"):
        revert(node)
    assert contents(node.database)["edited"] == "new"


def test_an_edit_between_the_processes_is_merged(node):
    node.save_and_wait(edited="old")
    hand_over(node)
    node.sql("UPDATE tree SET data = CAST('new' AS BLOB) WHERE name = 'edited'")
    node.start()
    assert node.served() == SAVED | {"edited": "new"}
    node.stop()


def test_a_copy_that_is_renamed_into_place_replaces_the_state(node):
    backup = shutil.copy(node.database, f"{node.state}/backup")
    node.save(**SAVED)
    os.rename(backup, node.database)
    end_for_restart(node)
    node.start()
    assert node.served() == {"early": "1"} and node.notice()["kind"] == "state-replaced"
    node.stop()


@pytest.mark.parametrize("name", ["config.db", "state", "journal.000000000001", "tree.mdb"])
def test_a_file_that_was_deleted_before_the_restart_costs_no_save(node, name):
    node.save(**SAVED)
    os.unlink(f"{node.state}/{name}")
    end_for_restart(node)
    node.start()
    assert node.served() == SAVED
    kinds = {notice["kind"] for notice in node.report()["notices"]}
    assert kinds - {"deletion-ignored"} == ({"history-gap"} if "journal" in name else set())
    node.stop()


# --- A member of a cluster ---

def start_counted(node, keeper):
    """While /run/flushes exists, only FLUSHES_MAX flushes return, in all processes together.
    Background updates of config.db could use them up, and do not count."""
    environment = os.environ | {
        "LD_PRELOAD": cfs.program("stall_shim.so"), "ASAN_OPTIONS": "verify_asan_link_order=0",
        "STALL_FILE": "/run/flushes", "STALL_AFTER": str(FLUSHES_MAX), "STALL_EXEMPT": "config.db"}
    command, files = keeper.pass_to(list(node.cluster.daemon_command), environment)
    node.daemon = node.spawn(*command, log="daemon", env=environment, pass_fds=files)


def lock_of(node):
    return f"{node.tree}/priv/lock/ha_agent_{node.name}_lock"


def renew(node):
    cfs.set_mtime(lock_of(node), int(os.stat(lock_of(node)).st_mtime) + 1)


def await_idle_disk(node, text):
    """Until config.db has the save, and its record names that update."""
    database = f"{node.disk()}/config.db"

    def is_idle():
        record = cfs.read(f"{database}.imported").decode()
        return (f" {os.stat(database).st_mtime_ns} " in record
                and text.encode() in cfs.read(database)
                and os.path.exists(f"{node.disk()}/spare.journal"))
    cfs.wait_for(is_idle, "config.db is up to date", 30, every=0.1)


def await_audit_log(node, record):
    """Until no entry up to this journal record is due. Otherwise the next daemon logs it, and the
    audit log's two flushes, for which no lock waits, can use up those of the restart."""
    def is_logged():
        position = cfs.read(f"{node.disk()}/audit-position").decode()
        after, *held = map(int, re.findall(r"^(?:after|held) (\d+)$", position, re.MULTILINE))
        return after >= record and all(one > record for one in held)
    cfs.wait_for(is_logged, "the audit log has the save", 30, every=0.1)


@pytest.mark.ci
@pytest.mark.needs(cluster.why_not)
@pytest.mark.lane("cluster")
@pytest.mark.seconds(300)
def test_a_lock_waits_for_few_flushes_and_no_fork_is_reported():
    with cluster.Cluster(3, agents=False) as ring:
        other, node, _ = ring.nodes
        keeper = cfs.Keeper(node.disk("ring") + "/notify", "/var/lib/corosync/notify")
        start_counted(node, keeper)
        for one in (ring[1], ring[3]):
            one.start_daemon()
        forks.await_group(*ring.nodes)
        for one in (other, node):
            os.makedirs(lock_of(one))
        joined = glob.glob(f"{node.disk()}/lost.*")  # a new store has nothing in common
        for meanwhile in ("nothing", "heartbeats", "saves"):
            forks.save(node, "storage.cfg", f"before {meanwhile}")
            record = status(node)["store"]["journal"]["appended"]
            # An open lineage counts the repeated save as a change too.
            forks.save(node, "storage.cfg", f"before {meanwhile}")
            await_audit_log(node, record)
            await_idle_disk(node, f"before {meanwhile}")
            version = status(node)["tree"]["version"]
            cfs.write(f"{node.root}/run/flushes", b"")
            node.daemon.end(signal.SIGUSR1)
            assert "forced exit" not in node.log("daemon"), "the shutdown needed too many flushes"
            if meanwhile != "nothing":
                renew(other)
            if meanwhile == "saves":
                forks.save(other, "storage.cfg", "overwritten")
            start_counted(node, keeper)
            cfs.in_child(renew, node, seconds=60)
            assert os.path.getsize(f"{node.root}/run/flushes") > 0, "the flushes were counted"
            os.unlink(f"{node.root}/run/flushes")
            forks.await_group(*ring.nodes)
        assert forks.content(node, "storage.cfg") == "overwritten"
        assert [forks.cluster_status(one)["forks"] for one in ring.nodes] == [[]] * 3
        assert "has no rank" not in node.log("daemon", 1 << 20)
        assert glob.glob(f"{node.disk()}/lost.*") == joined
        assert forks.cfsgate(node, "cat", f"storage.cfg@{version}") == "before saves"
        node.stop_daemon()
        keeper.close()
