# SPDX-License-Identifier: Apache-2.0
"""Shadow mode against real SQLite: it converges, and records only states that have existed."""
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import re
import shutil
import signal
import stat
import time

import pytest

import cfs
import disks
from harness import findings, recordings
from harness.shadows import STORE, Shadow
from harness.sqlite_writer import DIRECTORY, FILE, NODE_ID, Row, SqliteWriter, read_rows

pytestmark = pytest.mark.ci

FRAME_BYTES = 24 + 4096


@contextlib.contextmanager
def followed_writer(state=None):
    shadow = Shadow(state)
    writer = SqliteWriter(shadow.source)
    try:
        writer.save("first", b"1")
        shadow.start()
        yield shadow, writer
        assert not shadow.sanitizer_reports()
    finally:
        writer.kill()
        shadow.remove()


@pytest.fixture
def pair():
    with followed_writer() as both:
        yield both


@contextlib.contextmanager
def paused(shadow):
    shadow.process.send_signal(signal.SIGSTOP)
    cfs.wait_for(lambda: cfs.thread_states(shadow.pid) == {"T"}, "the shadow has stopped")
    try:
        yield
    finally:
        shadow.process.send_signal(signal.SIGCONT)


def summary(shadow):
    counts = shadow.counts()
    return {key: counts[key] for key in ("changes", "differences", "gaps", "transfers")
            if counts[key]}


def check_history(shadow, writer):
    assert shadow.current_state() == writer.state()
    for record in range(shadow.last_record()):
        assert shadow.state_at(f"#{record}") in writer.states, f"record {record}"


def wal_salt(writer):
    with open(f"{writer.path}-wal", "rb") as wal:
        return int.from_bytes(wal.read(20)[16:], "big")


def test_every_kind_of_change_is_compared_and_has_its_node_and_time(pair):
    shadow, writer = pair
    writer.create("priv", DIRECTORY)
    writer.save("priv/token", b"secret")
    writer.save("first", b"2" * 100_000)
    writer.write("first", b"3")
    writer.delete("priv/token")
    writer.rename("first", "priv/moved")
    assert summary(shadow) == {"changes": 10}
    check_history(shadow, writer)
    last = json.loads(shadow.client("log", "--json", "-n", "1").stdout)["records"][0]
    assert (last["version"], last["node"], last["time"]) == (
        writer.version, NODE_ID, writer.rows[0].mtime)
    report = cfs.cfsgate("shadow", "status", "--control", shadow.control).stdout
    assert "10 changes followed since" in report and "0 differences, 0 gaps" in report
    assert "does not test cfsgate's FUSE mount" in report
    assert "cfsgate_shadow_changes_total 10" in shadow.client("metrics").stdout
    assert stat.S_IMODE(os.stat(shadow.state).st_mode) == 0o700


def test_instance_finds_the_running_shadow(pair):
    shadow, writer = pair
    writer.save("first", b"2")
    assert "first" in cfs.cfsgate("log", "--instance", shadow.state, check=True).stdout


def test_automatic_checkpoints_and_resets_leave_no_gap(pair):
    shadow, writer = pair
    prng = random.Random(1)
    salt, version = wal_salt(writer), writer.version
    while wal_salt(writer) < salt + 3:
        for _ in range(10):
            writer.change_at_random(prng)
        shadow.request("sync")
    assert summary(shadow) == {"changes": writer.version - version}
    assert shadow.current_state() == writer.state()


def test_missed_resets_are_one_gap(pair):
    shadow, writer = pair
    salt = wal_salt(writer)
    with paused(shadow):
        missed = time.time()
        cfs.wait_for(lambda: time.time() > missed + 1.1, "the next second")
        while wal_salt(writer) < salt + 2:
            writer.write("large", os.urandom(500_000))
    assert summary(shadow)["gaps"] == 1
    check_history(shadow, writer)
    assert "the WAL was" in shadow.counts()["last_gaps"][0]["text"]
    assert "gap in history" in shadow.client("history", "large").stdout.splitlines()[0]
    assert "before the gap" in shadow.client("undo", "large", check=False).stderr
    moment = time.strftime("%F %T", time.localtime(missed))
    assert "may lie in a gap" in shadow.client("show", f"first@{moment}", check=False).stderr


def test_a_restart_of_either_side_leaves_no_gap(pair):
    shadow, writer = pair
    shadow.stop()
    writer.save("while-stopped", b"1")
    shadow.start()
    assert summary(shadow) == {"changes": 3}
    writer.stop()
    assert os.listdir(shadow.source) == ["config.db"], "the final checkpoint was prevented"
    assert read_rows(shutil.copy(writer.path, shadow.base)) == writer.rows
    shadow.counts()
    writer.start()
    writer.save("after-restart", b"2")
    assert summary(shadow) == {"changes": 6}
    check_history(shadow, writer)


def dump(writer):
    """A backup as many scripts take it."""
    cfs.run("sqlite3", writer.path, ".dump", check=True)
    assert not os.path.exists(f"{writer.path}-wal")


def test_a_deleted_wal_is_followed_until_the_writer_restarts(pair):
    shadow, writer = pair
    version = writer.version
    for _ in range(2):
        dump(writer)
        writer.save("first", os.urandom(10))
        assert shadow.current_state() == writer.state()
    for _ in range(12):  # past an automatic checkpoint
        writer.write("large", os.urandom(500_000))
        shadow.request("sync")
    assert "pmxcfs writes to a deleted WAL" in shadow.log()
    for command in (["status"], ["shadow", "status"]):
        printed = cfs.cfsgate(*command, "--control", shadow.control).stdout
        assert "Warning: pmxcfs writes to a deleted WAL" in printed
    with findings.shown(shadow, "pmxcfs-wal-deleted") as finding:
        assert findings.command(finding, "systemctl") == "systemctl restart pve-cluster"
        writer.stop()
        shadow.counts()
        writer.start()
        writer.save("after-restart", b"2")
    assert not shadow.counts()["is_wal_deleted"]
    assert summary(shadow) == {"changes": writer.version - version}
    assert shadow.current_state() == writer.state()


def test_a_wal_that_was_deleted_before_the_start_is_found(pair):
    shadow, writer = pair
    shadow.stop()
    dump(writer)
    writer.save("first", b"2")
    shadow.start()
    writer.save("later", b"3")
    assert summary(shadow) == {"changes": 6}
    check_history(shadow, writer)


def test_a_wal_that_is_created_and_deleted_between_two_polls_is_found(pair):
    shadow, writer = pair
    writer.stop()
    shadow.counts()
    with paused(shadow):
        writer.start()
        dump(writer)
    writer.save("first", b"2")
    assert shadow.current_state() == writer.state()


def test_changes_that_a_crash_loses_with_the_deleted_wal_are_a_gap(pair):
    shadow, writer = pair
    dump(writer)
    writer.save("first", b"lost")
    shadow.counts()
    writer.kill()
    writer.reload()
    assert summary(shadow) == {"changes": 3, "gaps": 1}
    check_history(shadow, writer)


def test_the_private_copy_has_no_name(pair):
    shadow, _ = pair
    shadow.kill()
    assert not [name for name in os.listdir(shadow.state) if name.endswith(".db")]


@pytest.mark.parametrize("name", ["redirect-several-writes", "nano", "sed-in-place",
                                  "qm-set-one-option", "storage-add"])
def test_a_recorded_save_is_one_edit(pair, name):
    shadow, writer = pair
    recording = recordings.load(name)
    (path, saved), = recordings.differences(recording.before, recording.after).items()
    writer.prepare({other: value for other, value in recording.before.items()
                    if value == recordings.DIRECTORY or other == path})

    def edits():
        shadow.counts()
        listed = shadow.client("history", "--json", path, check=False).stdout
        return len(json.loads(listed)["edits"]) if path in dict(writer.state()) else 0
    before = edits()
    writer.rows[0] = dataclasses.replace(writer.rows[0], mtime=writer.rows[0].mtime + 60)
    writer.play(recording.calls)
    assert edits() == before + 1
    assert summary(shadow).keys() == {"changes"}
    assert (path, saved) in shadow.current_state()


def test_an_overwrite_and_a_truncation_are_one_edit(pair):
    shadow, writer = pair
    writer.save("first", b"old 1\nold 2\nold 3\n")
    writer.rows[0] = dataclasses.replace(writer.rows[0], mtime=writer.rows[0].mtime + 60)
    for content in (b"new 1\nold 2\nold 3\n", b"new 1\nnew 2\nold 3\n", b"new 1\nnew 2\n"):
        writer.write("first", content)
    assert "differences" not in summary(shadow)
    last = shadow.client("history", "-n", "1", "-p", "first").stdout.splitlines()
    assert {"-old 1", "-old 2", "-old 3"} <= set(last), last
    check_history(shadow, writer)


def test_nothing_is_written_if_the_mount_differs_from_the_view(pair, make_daemon):
    shadow, writer = pair
    writer.save("second", b"1")
    before = writer.version
    for name in ("first", "second"):
        writer.save(name, b"2")
    shadow.stop()
    # The mount of a daemon whose latest change the shadow cannot see.
    served = make_daemon().start()
    cfs.write(served.path("first"), b"2")
    cfs.write(served.path("second"), b"3")
    own_mount, shadow.mount = shadow.mount, served.mount
    try:
        shadow.start()
        for command in (["restore", "--yes", "--all", "--version", before],
                        ["undo", "--yes", "second"], ["rm", "second"], ["mv", "first", "second"]):
            refused = shadow.client(*command, check=False)
            assert refused.returncode == 1 and "second in pmxcfs's mount differs" in refused.stderr
    finally:
        shadow.mount = own_mount
    assert [cfs.read(served.path(name)) for name in ("first", "second")] == [b"2", b"3"]
    assert "second in pmxcfs's mount" in shadow.counts()["last_gaps"][-1]["text"]


def test_an_open_transaction_is_not_recorded(pair):
    shadow, writer = pair
    before = os.path.getsize(f"{writer.path}-wal")
    writer.execute(("PRAGMA cache_size = 2",), ("BEGIN",),
                   ("UPDATE tree SET data = randomblob(500000) WHERE name = 'first'",))
    assert os.path.getsize(f"{writer.path}-wal") > before, "no frames were spilled"
    assert summary(shadow) == {}
    writer.execute(("ROLLBACK",))
    writer.write("first", b"2")
    assert summary(shadow) == {"changes": 1}
    check_history(shadow, writer)


@pytest.mark.parametrize("tear", ["truncated", "corrupt page", "corrupt header"])
def test_a_torn_commit_is_not_recorded(pair, tear):
    shadow, writer = pair
    before = writer.state()
    with paused(shadow):
        writer.write("first", b"torn" * 5000)
        writer.kill()
        writer.states.remove(writer.state())
        with open(f"{writer.path}-wal", "r+b") as wal:
            end = wal.seek(0, os.SEEK_END)
            if tear == "truncated":
                wal.truncate(end - 100)
            else:
                wal.seek(end - (100 if tear == "corrupt page" else FRAME_BYTES - 7))
                wal.write(b"\x55")
    assert shadow.current_state() == before
    writer.reload()
    assert writer.state() == before
    writer.write("first", b"whole")
    assert summary(shadow) == {"changes": 1}
    check_history(shadow, writer)


@pytest.mark.parametrize("put_back", [shutil.copy, os.replace])
def test_a_replaced_database_is_a_gap(pair, put_back):
    shadow, writer = pair
    writer.stop()
    older = shutil.copy(writer.path, shadow.base)
    writer.start()
    writer.save("later", b"2")
    gaps = summary(shadow).get("gaps", 0)
    writer.stop()
    put_back(older, writer.path)
    writer.reload()
    assert summary(shadow)["gaps"] == gaps + 1
    writer.save("again", b"3")
    check_history(shadow, writer)
    assert "later" in shadow.client("history").stdout


@pytest.mark.parametrize("is_running", [True, False])
def test_a_database_that_is_replaced_under_the_writer_stops_the_recording(pair, is_running):
    shadow, writer = pair
    archive, backup = f"{shadow.base}/archive.tar", f"{shadow.base}/backup"
    cfs.run("tar", "-C", shadow.source, "-cf", archive, ".", check=True)
    writer.save("first", b"2")
    shadow.counts()
    if not is_running:
        shadow.stop()
    cfs.run("tar", "-C", shadow.source, "-xf", archive, check=True)
    writer.save("first", b"3")
    if not is_running:
        shadow.answers = lambda: "shadow" in shadow.client("status", check=False).stdout
        shadow.start()
    cfs.wait_for(lambda: "was replaced or deleted while pmxcfs"
                 in shadow.client("status", check=False).stdout, "the status reports it", every=0.1)
    assert shadow.client("status", check=False).returncode != 0
    assert shadow.client("backup", backup, check=False).returncode == 1
    assert not os.path.exists(backup)
    assert shadow.client("cat", "first", check=False).returncode == 5
    writer.kill()
    writer.reload()
    check_history(shadow, writer)
    shadow.client("backup", backup)


def test_a_replaced_database_in_another_directory_is_ignored(pair, tmp_path):
    shadow, writer = pair
    shadow.stop()
    other = SqliteWriter(tmp_path)
    try:
        os.unlink(other.path)
        writer.save("first", b"2")
        shadow.start()
        assert shadow.current_state() == writer.state()
    finally:
        other.kill()


def test_a_state_transfer_is_copied_whole(pair):
    shadow, writer = pair
    writer.rows[0] = dataclasses.replace(writer.rows[0], version=200)
    writer.commit([Row(100 + i, 0, 100 + i, 1, 5, FILE, f"new{i}", b"x") for i in range(3)],
                  [writer.find("first")])
    assert summary(shadow) == {"transfers": 1}
    check_history(shadow, writer)


def test_another_result_than_ours_is_reported_without_its_content(pair):
    shadow, writer = pair
    stamp = writer.stamp() | {"writer": NODE_ID + 1}
    writer.commit([dataclasses.replace(writer.find("first"), data=b"secret", **stamp)])
    assert summary(shadow) == {"changes": 1, "differences": 1}
    check_history(shadow, writer)
    shadow.kill()
    shadow.start()
    report = cfs.cfsgate("shadow", "status", "--control", shadow.control)
    assert report.returncode == 1
    assert "write first" in report.stdout and f"writer {NODE_ID + 1}" in report.stdout
    assert "secret" not in report.stdout + shadow.log()
    with findings.shown(shadow, "shadow-differs") as finding:
        shadow.stop()
        os.unlink(re.search(r"delete (/\S+)", finding["remedy"])[1])
        shadow.start()
    check_history(shadow, writer)


@pytest.mark.seconds(300)
@pytest.mark.parametrize("seed", range(5 if cfs.LONG else 1))
def test_random_faults_on_both_sides(pair, seed):
    shadow, writer = pair
    prng = random.Random(seed)
    saved = []

    def kill_writer():
        writer.write("a", prng.randbytes(900_000), wait=False)
        time.sleep(prng.random() / 200)  # picks a moment of the commit
        writer.kill()
        writer.reload()

    def replace_database():
        writer.stop()
        saved.append(pathlib.Path(writer.path).read_bytes())
        pathlib.Path(writer.path).write_bytes(prng.choice(saved))
        writer.reload()

    def kill_shadow():
        shadow.kill()
        writer.change_at_random(prng)
        shadow.spawn()

    def fall_behind():
        with paused(shadow):
            for _ in range(prng.randrange(8)):
                writer.write("a", prng.randbytes(900_000))

    def checkpoint():
        mode = prng.choice(["PASSIVE", "RESTART", "TRUNCATE"])
        writer.execute((f"PRAGMA wal_checkpoint({mode})",))

    for _ in range(25):
        for _ in range(prng.randrange(4)):
            writer.change_at_random(prng)
        prng.choice([kill_writer, replace_database, kill_shadow, fall_behind, checkpoint,
                     lambda: writer.execute(("VACUUM",)), shadow.counts])()
    check_history(shadow, writer)
    assert shadow.counts()["differences"] == 0


def test_recording_stops_before_the_disk_is_full():
    with disks.tmpfs(200) as disk, followed_writer(f"{disk}/store") as (shadow, writer):
        writer.save("recorded", b"")
        shadow.counts()
        with open(f"{disk}/filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - 15 * cfs.MIB)
        cfs.wait_for(lambda: "low on space" in shadow.client("status", check=False).stdout,
                     "the status reports the disk", every=0.1)
        free = shutil.disk_usage(disk).free
        writer.save("unrecorded", os.urandom(cfs.MIB))
        assert "not recording" in shadow.client("sync", check=False).stderr
        assert shutil.disk_usage(disk).free >= free
        for reader in (["cat", "first"], ["show", "first@now"], ["ls"], ["history"]):
            outdated = shadow.client(*reader, check=False)
            assert outdated.returncode == 5 and "may lack changes after" in outdated.stderr, reader
        assert shadow.client("cat", "first", check=False).stdout == "1"
        with findings.shown(shadow, "shadow-not-recording"):
            os.unlink(f"{disk}/filler")
        check_history(shadow, writer)
        assert [one["id"] for one in shadow.status()["findings"]
                if one["severity"] == "problem"] == ["pmxcfs-unavailable"], "nothing is mounted"


def test_commands_that_cannot_work_say_why(pair):
    shadow, writer = pair
    writer.save("first", b"2")
    refused = shadow.client("undo", "--yes", "first", check=False)
    assert refused.returncode == 1 and "pmxcfs is not serving" in refused.stderr
    assert os.listdir(shadow.mount) == [], "pmxcfs cannot mount on a directory with files"
    assert "not available in shadow mode" in shadow.client("verify", check=False).stderr


def test_a_backup_has_the_latest_change(pair):
    shadow, writer = pair
    writer.save("first", b"2")
    shadow.client("backup", f"{shadow.base}/backup")
    cfs.cfsgate("recover", f"{shadow.base}/backup", "--state", f"{shadow.base}/recovered",
                check=True)
    daemon = cfs.Daemon(state=f"{shadow.base}/recovered")
    try:
        assert daemon.start().get("first") == b"2"
    finally:
        daemon.remove()


def test_a_stopped_shadow_does_not_pass_its_state_off_as_current(pair, tmp_path):
    shadow, writer = pair
    shadow.counts()
    shadow.stop()
    writer.save("first", b"2")
    for reader in (["cat", "first"], ["ls"], ["export", tmp_path / "config.db"]):
        outdated = shadow.client(*reader, check=False)
        assert outdated.returncode == 5 and outdated.stdout, reader
        assert "the shadow is not running; its store may lack changes after" in outdated.stderr
    backups = tmp_path / "backups"
    backups.mkdir()
    cfs.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=t",
            "-keyout", tmp_path / "key", "-out", tmp_path / "pem", check=True)
    for backup in (["backup", backups / "file"],
                   ["backup-job", "--directory", backups, "--certificate", tmp_path / "pem"]):
        refused = shadow.client(*backup, check=False)
        assert refused.returncode == 1 and "the shadow is not running" in refused.stderr
    assert not list(backups.iterdir())
    shadow.start()
    assert "The last backup job failed" in shadow.client("status", check=False).stdout


def test_a_stopped_shadow_states_when_it_stopped(pair):
    shadow, writer = pair
    writer.rows[0] = dataclasses.replace(writer.rows[0], mtime=writer.rows[0].mtime + 3600)
    writer.write("first", b"from a node whose clock is wrong")
    shadow.counts()
    before = int(time.time())
    shadow.stop()
    stated = re.search("changes after (.*?);", shadow.client("ls", check=False).stderr)[1]
    assert before <= time.mktime(time.strptime(stated, "%Y-%m-%d %H:%M:%S")) <= time.time()


def test_a_stopped_shadow_is_found_without_its_unit(pair, tmp_path):
    shadow, _ = pair
    shadow.stop()
    host = f"""mount -t tmpfs none /var/lib && mount -t tmpfs none /run &&
        mkdir /var/lib/pve-cluster {STORE} && mount --bind {shadow.state} {STORE} && exec "$@" """
    for words, code in ((["cat", "first"], 5), (["backup", tmp_path / "backup"], 1)):
        done = cfs.run("unshare", "-m", "sh", "-c", host, "sh", cfs.program("cfsgate"), *words)
        assert done.returncode == code and "the shadow is not running" in done.stderr


def test_only_the_first_start_requires_a_database(pair, tmp_path):
    shadow, writer = pair
    shadow.stop()
    writer.stop()
    os.rename(writer.path, tmp_path / "config.db")
    first = cfs.run(*(word if word != shadow.state else tmp_path / "new"
                      for word in shadow.command()))
    assert first.returncode == 255 and writer.path in first.stderr
    shadow.answers = lambda: "not recording" in shadow.client("status", check=False).stdout
    shadow.start()
    shutil.move(tmp_path / "config.db", writer.path)
    assert shadow.current_state() == writer.state()


def test_the_history_survives_the_switch(pair, make_daemon):
    shadow, writer = pair
    writer.save("first", b"2")
    writer.stop()
    shadow.counts()
    adopt = ("shadow", "adopt", "--from", shadow.state, "--state", shadow.source)
    assert cfs.cfsgate(*adopt).returncode == 1, "the shadow is running"
    shadow.stop()
    cfs.cfsgate(*adopt, check=True)
    assert not os.path.exists(shadow.state)
    daemon = make_daemon(state=shadow.source, arguments=["--config-db", "keep"]).start()
    assert daemon.client("status").returncode == 0
    daemon.client("undo", "--yes", "first")
    assert cfs.read(daemon.path("first")) == b"1"
    daemon.stop()


def test_counts_of_format_1_are_read(pair):
    shadow, writer = pair
    shadow.stop()
    shutil.copy(f"{cfs.DATA}/formats/shadow-1/shadow.json", shadow.state)
    shadow.start()
    writer.write("first", b"2")
    assert summary(shadow) == {"changes": 4712, "differences": 1, "gaps": 2, "transfers": 3}
    assert shadow.counts()["since"] == 1798250000
