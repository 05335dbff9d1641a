# SPDX-License-Identifier: Apache-2.0
"""The control requests `backup` and `export`, with which the daemon writes a file itself."""
import concurrent.futures
import json
import os

import pytest

import cfs
from harness import control_socket

REQUESTS = ["backup", "export"]
CONCURRENT_MAX = 4


def ask(daemon, command, **fields):
    return control_socket.request(daemon.control, {"command": command, **fields})


@pytest.mark.parametrize("command, load", [("backup", "recover"), ("export", "import")])
def test_the_file_contains_the_tree(daemon, make_daemon, tmp_path, command, load):
    cfs.write(daemon.path("file"), command.encode())
    target = tmp_path / "target"
    response = ask(daemon, command, file=str(target))
    assert response["version"] == daemon.status()["tree"]["version"]
    assert os.listdir(tmp_path) == ["target"] and target.stat().st_mode & 0o777 == 0o600
    restored = make_daemon()
    restored.client(load, target)
    assert restored.client("cat", "file").stdout == command


def test_the_backup_response_describes_the_file(daemon, tmp_path):
    target = str(tmp_path / "target")
    response = ask(daemon, "backup", file=target, temporary=f"{target}.part")
    assert set(response) == {"ok", "file", "node", "cluster", "program", "time", "version",
                             "entries", "bytes"}
    checked = json.loads(daemon.client("backup", "--check", "--json", target).stdout)
    assert response == {key: checked[key] for key in response}


def test_only_a_forced_backup_replaces_a_file(daemon, tmp_path):
    target = tmp_path / "target"
    target.write_text("previous")
    assert ask(daemon, "backup", file=str(target))["code"] == "Exists"
    assert ask(daemon, "export", file=str(target), force=True)["code"] == "Exists"
    assert ask(daemon, "backup", file=f"{target}2", temporary=str(target))["code"] == "Exists"
    assert target.read_text() == "previous"
    assert ask(daemon, "backup", file=str(target), force=True)["ok"]
    daemon.client("backup", "--check", target)


@pytest.mark.parametrize("command", REQUESTS)
def test_invalid_targets_are_refused(daemon, tmp_path, command):
    (tmp_path / "mount").symlink_to(daemon.mount)
    (tmp_path / "state").symlink_to(daemon.state)
    before = cfs.names(daemon.mount)
    assert ask(daemon, command)["code"] == "Invalid"
    for target in (7, "", "relative", f"{tmp_path}/a\0b", daemon.path("copy"),
                   daemon.path("absent/../copy"), f"{tmp_path}/mount/copy",
                   f"{daemon.state}/config.db", f"{tmp_path}/state/config.db",
                   f"{daemon.state}/tree.mdb"):
        assert ask(daemon, command, file=target, force=True).get("code") == "Invalid", target
    assert cfs.names(daemon.mount) == before and cfs.names(tmp_path) == ["mount", "state"]
    assert not os.path.exists(f"{daemon.state}/config.db")


def test_the_temporary_file_must_be_in_the_target_directory(daemon, tmp_path):
    response = ask(daemon, "backup", file=f"{tmp_path}/target", temporary=f"{daemon.base}/part")
    assert response["code"] == "Invalid" and not os.listdir(tmp_path)


@pytest.mark.parametrize("command", REQUESTS)
def test_a_hanging_target_does_not_block_the_daemon(make_daemon, command):
    """The target is the mount of a second daemon, which is suspended."""
    daemon, target = make_daemon().start(), make_daemon().start()
    with concurrent.futures.ThreadPoolExecutor(CONCURRENT_MAX + 1) as pool, cfs.stopped(target):
        requests = [pool.submit(ask, daemon, command, file=target.path(f"directory/{number}"))
                    for number in range(CONCURRENT_MAX + 1)]
        refused = next(concurrent.futures.as_completed(requests, timeout=30))
        assert refused.result()["code"] == "Busy"
        requests.remove(refused)
        cfs.write(daemon.path("file"), b"later")
        cfs.wait_for(lambda: daemon.status()["store"]["oldest_reader"] is None,
                     "no read transaction is open")
        daemon.stop()
        assert {request.result()["code"] for request in requests} == {"Interrupted"}
        daemon.start()
        assert cfs.read(daemon.path("file")) == b"later"
