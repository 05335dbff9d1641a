# SPDX-License-Identifier: Apache-2.0
"""What Proxmox VE and editors wrote on pmxcfs has the same results on cfsgate."""
import dataclasses
import os
from unittest import mock

import pytest

import cfs
from harness import recordings, replay
from harness.recorded_operations import OPERATIONS
from harness.sqlite_writer import SqliteWriter

pytestmark = pytest.mark.ci


@pytest.mark.seconds(300)
def test_every_recording_has_the_results_that_it_had_on_pmxcfs(make_daemon):
    assert recordings.names() == [operation.name for operation in OPERATIONS]
    daemon = make_daemon()
    daemon.start()
    with replay.Player(daemon.mount) as player:
        for recording in map(recordings.load, recordings.names()):
            replay.prepare(daemon.mount, recording.before)
            player.play(recording)
            assert replay.differences(daemon.mount, recording.after) == {}, recording.name
    daemon.kill()
    daemon.start()
    assert replay.differences(daemon.mount, recording.after) == {}


def test_a_replay_detects_another_result_and_other_bytes():
    recording = recordings.load("redirect-append")
    with replay.daemon_before(recording) as daemon:
        for _ in range(2):
            replay.play(recording, daemon.mount)
        assert list(replay.differences(daemon.mount, recording.after)) == ["datacenter.cfg"]
        refused = [call | {"error": "EPERM"} if call["call"] == "open" else call
                   for call in recording.calls]
        with pytest.raises(AssertionError, match="success for .*EPERM"):
            replay.play(dataclasses.replace(recording, calls=refused), daemon.mount)


def recorded_save():
    """The calls with which Proxmox VE saved storage.cfg, and the content."""
    recording = recordings.load("storage-add")
    calls = [call for call in recording.calls if "fd" in call or "target" in call]
    return calls, recording.after["storage.cfg"]


def test_the_harness_saves_with_the_recorded_calls():
    calls, data = recorded_save()
    opened, _, _, renamed = calls
    flags = sum(getattr(os, flag) for flag in opened["flags"].split("|"))
    system = mock.Mock(**{name: getattr(os, name) for name in dir(os) if name.startswith("O_")})
    system.getpid.return_value = int(opened["process"].split(":")[1])
    system.open.return_value, system.write.return_value = opened["fd"], len(data)
    with mock.patch.object(cfs, "os", system):
        cfs.replace("storage.cfg", data)
    assert [call[0] for call in system.mock_calls] == ["getpid", *(call["call"] for call in calls)]
    system.open.assert_called_with(opened["path"], flags, int(opened["mode"], 8))
    system.write.assert_called_with(opened["fd"], data)
    system.rename.assert_called_with(renamed["path"], renamed["target"])


def test_the_sqlite_writer_saves_with_the_recorded_changes(tmp_path):
    calls, data = recorded_save()
    results = []
    for act in (lambda one: one.play(calls), lambda one: one.save("storage.cfg", data)):
        directory = tmp_path / str(len(results))
        directory.mkdir()
        writer = SqliteWriter(directory)
        try:
            act(writer)
        finally:
            writer.kill()
        results.append(writer.rows)
    assert results[0] == results[1]
