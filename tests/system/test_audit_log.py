# SPDX-License-Identifier: Apache-2.0
"""The audit log has the edits that history has, in a real journald."""
import glob
import json
import os
import pathlib
import shutil
import signal
import time

import pytest

import cfs
import cluster
from harness import findings, forks, journald, logins, planted, recordings, replay
from harness.shadows import Shadow
from harness.sqlite_writer import SqliteWriter

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not),
              pytest.mark.needs(journald.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(400)]

SECRET = "planted-secret"
ON = ("--local", "--audit-log", "on")


@pytest.fixture(name="node")
def fixture_node():
    """These tests choose whether the log is on, and whether journald runs."""
    with cluster.Cluster(1, agents=False, settings={}) as ring:
        yield ring[1]


def ask(node, *words):
    """The control socket opens after the mount has appeared."""
    def answered():
        done = node.exec(cfs.program("cfsgate"), *words, "--json")
        return done.returncode != 3 and done
    return json.loads(cfs.wait_for(answered, "the daemon responds", 60, every=0.1).stdout)


def reported(node):
    return {one["id"] for one in ask(node, "status")["findings"] if one["id"].startswith("audit")}


def listed(history):
    """The version and the paths of each edit."""
    edits = {}
    for file in history["edits"]:
        edits.setdefault(file["version"], set()).update(
            file[key] for key in ("path", "moved_from", "moved_to") if key in file)
    return sorted((version, sorted(paths)) for version, paths in edits.items())


def logged(entries):
    return sorted((int(entry["CFSGATE_VERSION"][0]), sorted(set(entry["CFSGATE_PATH"])))
                  for entry in entries)


def paths(journal):
    return [path for entry in journal.entries() for path in entry.get("CFSGATE_PATH", [])]


def test_recorded_operations_are_logged_as_history_lists_them(node):
    logins.log_out()
    journal = journald.Journald(node)
    node.start_daemon(*ON)
    first = ask(node, "status")["tree"]["version"]
    os.makedirs(f"{node.tree}/priv", exist_ok=True)
    cfs.replace(f"{node.tree}/priv/token.cfg", SECRET.encode())
    planted.plant(node.tree)
    with replay.Player(node.tree, node.init.pid) as player:
        for recording in map(recordings.load, recordings.names()):
            replay.prepare(node.tree, recording.before)
            player.play(recording)
    history = listed(ask(node, "history", "-n", "10000"))
    node.stop_daemon()
    entries = journal.entries()
    assert logged(entries) == [edit for edit in history if edit[0] > first]
    assert SECRET not in json.dumps(entries)
    assert not planted.is_in(json.dumps(entries).encode())
    assert not journal.entries("CFSGATE_USER=root")
    by_service = journal.entries("CFSGATE_USER=unknown user", "CFSGATE_PATH=user.cfg")
    assert any(" by unknown user with 'pvedaemon worker'" in entry["MESSAGE"][0]
               for entry in by_service)
    (created,) = journal.entries("CFSGATE_PROGRAM=task qmcreate", "CFSGATE_USER=kim@pve")
    assert created["CFSGATE_TASK"][0].startswith("UPID:")


def test_names_stay_text_and_a_huge_edit_has_every_path(node):
    journal = journald.Journald(node)
    node.start_daemon(*ON, "--durability", "relaxed")
    os.mkdir(f"{node.tree}/many")
    names = [f"many/{number}" for number in range(450)]
    node.exec("sh", "-c", 'mkdir "$@"', "-", *(f"/etc/pve/{name}" for name in names), check=True)
    cfs.replace(f"{node.tree}/a\nMESSAGE=\x1b[2J", b"x")
    node.stop_daemon()
    node.start_daemon(*ON)
    cfs.wait_for(lambda: len(paths(journal)) == len(names) + 2, "all are logged", 30, 0.2)
    parts = journal.entries("CFSGATE_FILES=450")
    assert [part["CFSGATE_PART"] for part in parts] == [["1/3"], ["2/3"], ["3/3"]]
    assert journal.entries("CFSGATE_PATH=many/449") == parts[-1:]
    for entry in journal.entries():
        (line,) = entry["MESSAGE"]
        assert line.isprintable() and len(line) < 1000


def test_a_restart_flushes_no_position_and_loses_no_edit(node):
    journal = journald.Journald(node)
    node.start_daemon(*ON)
    os.makedirs(f"{node.tree}/nodes/n1")
    forks.restart_daemon(node, *ON)
    position = cfs.read(f"{node.disk()}/audit-position")
    cfs.replace(f"{node.tree}/nodes/n1/lrm_status", b"{}")
    forks.hand_over(node, *ON)
    assert cfs.read(f"{node.disk()}/audit-position") == position
    cfs.replace(f"{node.tree}/last.cfg", b"just before the restart")
    forks.hand_over(node, *ON)
    ask(node, "status")
    node.stop_daemon()
    assert paths(journal).count("last.cfg") == 1


def test_the_longest_paths_fit_into_entries(node):
    journal = journald.Journald(node)
    node.start_daemon(*ON, "--durability", "relaxed")
    deep = "/".join(["\x01" * 250] * 15)
    os.makedirs(f"{node.tree}/{deep}")
    node.exec("mkdir", *(f"/etc/pve/{deep}/{number}" for number in range(20)), check=True)
    node.stop_daemon()
    assert len(paths(journal)) == 15 + 20


@pytest.mark.parametrize("setting, level", [("", "ok"), ("MaxLevelStore=warning", "warning"),
                                            ("Storage=none", "warning")])
def test_doctor_reads_the_last_entry_back(node, setting, level):
    journald.Journald(node, setting)
    node.start_daemon(*ON)
    cfs.replace(f"{node.tree}/edited", b"x")
    cfs.wait_for(lambda: ask(node, "status")["audit_log"]["entries"], "it is sent", 30, 0.5)
    (check,) = [one for one in ask(node, "doctor")["findings"] if one["check"] == "audit log"]
    assert (check["level"], check["id"]) == (level, "audit-log-discarded" if setting else None)


def test_heartbeats_do_not_wake_it(node):
    def wake_ups():
        (task,) = [name for name in glob.glob(f"{node.root}/proc/[0-9]*/task/*")
                   if cfs.read(f"{name}/comm") == b"audit log\n"]
        status = pathlib.Path(task, "status").read_text(encoding="ascii")
        return int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])

    def sleeps_through_heartbeats():
        before = wake_ups()
        for _ in range(12):
            cfs.replace(f"{node.tree}/nodes/n1/lrm_status", b"{}")
            time.sleep(0.2)
        return wake_ups() == before

    journal = journald.Journald(node)
    node.start_daemon(*ON)
    os.makedirs(f"{node.tree}/nodes/n1", exist_ok=True)
    cfs.wait_for(sleeps_through_heartbeats, "it sleeps", 30)
    cfs.replace(f"{node.tree}/edited", b"x")
    cfs.wait_for(lambda: "edited" in paths(journal), "an edit wakes it", 30, 0.5)


@pytest.mark.long
def test_edits_wait_for_an_absent_or_hung_journal_and_survive_a_crash(node):
    node.start_daemon(*ON)
    cfs.replace(f"{node.tree}/absent", b"x")
    with findings.shown(node, "audit-log-stalled"):
        node.kill_daemon()
        node.exec("umount", "-l", "/etc/pve")
        journal = journald.Journald(node)
        node.start_daemon(*ON, "--durability", "relaxed")
    cfs.wait_for(lambda: paths(journal) == ["absent"], "it is logged late", 30, 0.2)

    journal.process.send(signal.SIGSTOP)
    names = [f"hung{number}" for number in range(700)]  # more than the socket holds
    for name in names:
        cfs.replace(f"{node.tree}/{name}", b"x")
    cfs.wait_for(lambda: reported(node) == {"audit-log-stalled"}, "it is reported", 60, 0.2)
    with cfs.faster_than(5, "the shutdown"):
        node.stop_daemon()
    journal.process.send(signal.SIGCONT)
    node.start_daemon(*ON)
    cfs.wait_for(lambda: names[-1] in paths(journal), "the rest is logged", 60, 0.2)
    assert paths(journal) == ["absent", *names]
    assert not reported(node)


def test_a_lost_position_is_reported_and_off_forgets_it(node):
    journal = journald.Journald(node)
    shutil.copy(f"{cfs.DATA}/formats/audit-position-1/audit-position", node.disk())
    node.start_daemon(*ON)
    assert ask(node, "status")["audit_log"]["dropped"] == 2
    with findings.shown(node, "audit-log-incomplete"):
        node.stop_daemon()
        node.start_daemon(*ON)
    node.stop_daemon()
    assert [entry["CFSGATE_ACTION"] for entry in journal.entries()] == [["gap"]]

    node.start_daemon("--local", "--audit-log", "off")
    cfs.replace(f"{node.tree}/unlogged", b"x")
    assert ask(node, "status")["audit_log"] is None
    node.stop_daemon()
    node.start_daemon(*ON)
    node.stop_daemon()
    assert not paths(journal)


@pytest.mark.long
def test_only_the_originating_node_logs():
    with cluster.Cluster(2, daemon=["--audit-log", "on"], agents=False) as ring:
        journals = [journald.Journald(node) for node in ring.nodes]
        ring.start_daemons()
        forks.await_group(*ring.nodes, ack_limit="none")
        for node in ring.nodes:
            cfs.replace(f"{node.tree}/by-{node.name}", b"x")
        for node, journal in zip(ring.nodes, journals):
            node.stop_daemon()
            assert [path for path in paths(journal) if "by-" in path] == [f"by-{node.name}"]


def test_the_shadow_logs_what_pmxcfs_does(node):
    class LoggingShadow(Shadow):
        def command(self, name=None):
            return ["nsenter", "-t", str(node.init.pid), "-m", *super().command(name),
                    "--audit-log", "on"]
    journal = journald.Journald(node)
    shadow = LoggingShadow()
    writer = SqliteWriter(shadow.source)
    try:
        shadow.start()
        writer.save("storage.cfg", SECRET.encode())
        shadow.counts()
        history = listed(shadow.request("history"))
        shadow.stop()
        assert logged(journal.entries()) == history != []
        assert SECRET not in json.dumps(journal.entries())
    finally:
        writer.kill()
        shadow.remove()
