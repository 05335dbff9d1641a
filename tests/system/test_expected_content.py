# SPDX-License-Identifier: Apache-2.0
"""How cluster commands change a file: compare-and-set under its cluster lock."""
import base64
import concurrent.futures
import hashlib
import os

import pytest

import cfs
from harness import control_socket

OLD = hashlib.sha256(b"old").hexdigest()
CHANGES = {
    "put": {"data": base64.b64encode(b"new").decode()},
    "rm": {},
    "mv": {"target": "moved"},
}
AFTERWARDS = {"put": {"user.cfg": b"new"}, "rm": {}, "mv": {"moved": b"old"}}
LOCK = "priv/lock/file-user_cfg"


@pytest.fixture
def daemon(make_daemon):
    daemon = make_daemon().start()
    os.makedirs(daemon.path("priv/lock"), exist_ok=True)
    cfs.write(daemon.path("user.cfg"), b"old")
    return daemon


def change(daemon, command, **fields):
    request = {"command": command, "path": "user.cfg", "expected": OLD, **CHANGES[command]}
    return control_socket.request(daemon.control, request | fields)


def files(daemon):
    responses = {name: control_socket.request(daemon.control, {"command": "get", "path": name})
                 for name in ("user.cfg", "moved")}
    return {name: base64.b64decode(one["data"]) for name, one in responses.items() if one["ok"]}


@pytest.mark.parametrize("command", CHANGES)
def test_only_the_expected_file_changes(daemon, command):
    for other in ("", hashlib.sha256(b"other").hexdigest(), "nonsense"):
        assert change(daemon, command, expected=other).get("code") == "Busy"
    assert files(daemon) == {"user.cfg": b"old"}
    assert change(daemon, command)["ok"]
    assert files(daemon) == AFTERWARDS[command]
    assert os.listdir(daemon.path("priv/lock")) == []


def test_a_move_replaces_nothing(daemon):
    cfs.write(daemon.path("moved"), b"other")
    assert change(daemon, "mv").get("code") == "Busy"
    assert files(daemon) == {"user.cfg": b"old", "moved": b"other"}


def test_a_save_under_the_lock_is_not_overwritten(daemon):
    os.mkdir(daemon.path(LOCK))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(change, daemon, "put")
        with pytest.raises(concurrent.futures.TimeoutError):
            waiting.result(timeout=0.5)
        cfs.write(daemon.path("user.cfg"), b"of the holder")
        os.rmdir(daemon.path(LOCK))
        assert waiting.result().get("code") == "Busy"
    assert files(daemon) == {"user.cfg": b"of the holder"}


def test_the_holder_of_the_lock_does_not_wait_for_it(daemon):
    os.mkdir(daemon.path(LOCK))
    assert change(daemon, "put", locked=True)["ok"]
    assert files(daemon) == {"user.cfg": b"new"}
    assert os.path.isdir(daemon.path(LOCK))


@pytest.mark.parametrize("path", [".vmlist", ".debug", "priv", "../outside", "missing/file", ""])
def test_what_is_no_stored_file_is_refused(daemon, path):
    before = daemon.status()["tree"]["entries"]
    assert not change(daemon, "put", path=path, expected="")["ok"]
    assert not change(daemon, "mv", target=path)["ok"]
    assert daemon.status()["tree"]["entries"] == before
    assert files(daemon) == {"user.cfg": b"old"}


def test_a_vmid_stays_unique(daemon):
    for node in ("a", "b"):
        os.makedirs(daemon.path(f"nodes/{node}/qemu-server"))
    assert change(daemon, "put", path="nodes/a/qemu-server/100.conf", expected="")["ok"]
    second = change(daemon, "put", path="nodes/b/qemu-server/100.conf", expected="")
    assert second.get("code") == "Exists"
    assert os.listdir(daemon.path("nodes/b/qemu-server")) == []
