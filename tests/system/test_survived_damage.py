# SPDX-License-Identifier: Apache-2.0
"""Damage that the daemon has survived is a warning until it is acknowledged."""
import pathlib

import cfs
from harness import findings


def kinds(daemon):
    return [notice["kind"] for notice in daemon.status()["notices"]]


def overwrite(daemon, text):
    """Corrupts the journal where it has `text`. Returns the segment."""
    segment, = (path for path in pathlib.Path(daemon.state).glob("journal.*")
                if text in path.read_bytes())
    with open(segment, "r+b") as file:
        file.seek(segment.read_bytes().index(text))
        file.write(b"X" * len(text))
    return segment


def lose_history(daemon):
    cfs.write(daemon.path("note"), b"MARKER")
    cfs.write(daemon.path("later"), b"content")
    daemon.stop()
    segment = overwrite(daemon, b"MARKER")
    daemon.start()
    return segment


def test_a_start_that_loses_history(make_daemon):
    daemon = make_daemon().start()
    lose_history(daemon)
    daemon.restart()
    assert cfs.read(daemon.path("note")) == b"MARKER"
    findings.cure(daemon, "history-gap", "cfsgate acknowledge")
    daemon.restart()
    assert kinds(daemon) == []


def test_an_older_segment_without_a_header_is_reported_once(make_daemon):
    daemon = make_daemon().start()
    segment = lose_history(daemon)
    daemon.client("acknowledge")
    daemon.stop()
    with open(segment, "r+b") as file:
        file.write(b"X" * 40)
    daemon.start()
    assert str(segment) in findings.cure(daemon, "history-gap", "cfsgate acknowledge")["summary"]
    daemon.restart()
    assert kinds(daemon) == []


def test_a_torn_end_of_the_journal_raises_nothing(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("note"), b"content")
    daemon.kill()
    segment = max(pathlib.Path(daemon.state).glob("journal.*"))
    with open(segment, "r+b") as file:
        file.seek(len(segment.read_bytes().rstrip(b"\0")) + 64)
        file.write(b"the first bytes of a record")
    daemon.start()
    assert "discarding torn write" in daemon.log()
    assert daemon.status()["findings"] == []


def test_repeated_crashes(make_daemon):
    daemon = make_daemon().start()
    for _ in range(2):
        daemon.kill()
        daemon.start()
        daemon.restart()
    assert kinds(daemon) == []
    daemon.kill()
    daemon.start()
    assert "3 times" in findings.cure(daemon, "repeated-crashes", "cfsgate acknowledge")["summary"]
    daemon.restart()
    assert kinds(daemon) == []
    daemon.kill()
    daemon.start()
    assert kinds(daemon) == ["repeated-crashes"]


def test_handovers_are_no_crashes(make_daemon):
    daemon = make_daemon()
    daemon.keep_descriptors()
    daemon.start()
    for _ in range(3):
        daemon.replace()
        cfs.wait_for(daemon.answers, "the next daemon responds", 30)
    assert kinds(daemon) == [] and "crashed" not in daemon.log()


def test_check_names_a_record_that_is_corrupt_under_the_running_daemon(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("note"), b"MARKER")
    cfs.write(daemon.path("later"), b"content")
    assert "note:" not in daemon.client("check").stdout
    overwrite(daemon, b"MARKER")
    assert "stop and start the daemon" in daemon.client("check").stdout
    daemon.restart()
    assert kinds(daemon) == ["history-gap"]
