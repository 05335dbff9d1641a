# SPDX-License-Identifier: Apache-2.0
"""Each query has the same answer from the daemon, a stopped store and a backup."""
import json
import pathlib

import pytest

from harness import seeded_history


def answer(daemon, command, *words):
    """The exit code, and the response or the error."""
    done = daemon.client(command, "--json", *words, check=False)
    if done.returncode != 0:
        # The file system layer words the errors of the running daemon's ls and cat.
        return done.returncode, None if command in ("ls", "cat") else done.stderr
    response = json.loads(done.stdout)
    if command == "ls":
        for entry in response["entries"]:
            if entry["kind"] == "directory":
                del entry["version"]  # the daemon's also counts changes of the names in it
    return 0, response


def files_in(directory):
    return {path.name: path.read_bytes() for path in pathlib.Path(directory).iterdir()}


@pytest.mark.parametrize("seed, condensed",
                         [(1, False), pytest.param(2, True, marks=pytest.mark.ci)])
def test_a_stopped_store_answers_as_its_daemon_did(make_daemon, seed, condensed):
    daemon = make_daemon(arguments=seeded_history.ARGUMENTS)
    daemon.start()
    lines = seeded_history.queries(seed, seeded_history.make(daemon, seed, condensed), 5)
    running = {line: answer(daemon, *line) for line in lines}
    assert {line[0] for line, (code, _) in running.items() if code == 0} == {
        "show", "diff", "history", "ls", "cat"}
    daemon.stop()
    files = files_in(daemon.state)
    for line in lines:
        assert answer(daemon, *line) == running[line], line
    assert files_in(daemon.state) == files


def test_a_backup_answers_as_the_history_does(make_daemon, tmp_path):
    daemon = make_daemon(arguments=seeded_history.ARGUMENTS)
    daemon.start()
    seeded_history.make(daemon, 3, condensed=False)
    daemon.client("backup", tmp_path / "backup")
    daemon.request("snapshot-create", name="then")
    seeded_history.make(daemon, 4, condensed=False)
    for path in ("/", "d", "qemu-server", "typo", *seeded_history.PATHS[:6]):
        for command in ("show", "diff") if path != "/" else ("show",):
            from_history = answer(daemon, command, f"{path}@then")
            if command == "show" and from_history[0] == 0:
                # A backup has no journal.
                del from_history[1]["change"]
                from_history[1]["position"]["sequence"] = 0
            assert answer(daemon, command, "--from", tmp_path / "backup", path) == from_history
