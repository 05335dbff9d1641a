# SPDX-License-Identifier: Apache-2.0
"""What Proxmox VE and editors wrote on pmxcfs has the same results on cfsgate."""
import dataclasses

import pytest

from harness import recordings, replay
from harness.recorded_operations import OPERATIONS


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
