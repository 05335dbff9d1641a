# SPDX-License-Identifier: Apache-2.0
"""The client against status responses of older and newer daemons, served on a private socket."""
import json
import pathlib
import socket
import subprocess

import pytest

import cfs

RESPONSES = pathlib.Path(__file__).resolve().parents[1] / "data" / "status"
NO_FINDINGS = {"findings": [], "problems": [], "warnings": [], "mirrors": []}


def released(name):
    response = json.loads((RESPONSES / f"{name}.json").read_text())
    response.pop("problems", None)
    return response


def run_status(directory, response, *options):
    """Returns the exit code and output of `cfsgate status` for a daemon that sends `response`."""
    path = directory / "control"
    path.unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX) as server:
        server.settimeout(30)
        server.bind(str(path))
        server.listen()
        command = [cfs.program("cfsgate"), "status", "--control", str(path), *options]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as client:
            connection, _ = server.accept()
            with connection, connection.makefile() as requests:
                assert json.loads(requests.readline())["command"] == "status"
                connection.sendall(json.dumps(response).encode() + b"\n")
            output, _ = client.communicate(timeout=30)
    return client.returncode, output


@pytest.mark.parametrize("name", ["455f11f-qdevice", "56b277a-qdevice", "56b277a-local"])
def test_a_healthy_released_daemon_has_no_problems(tmp_path, name):
    response = released(name)
    assert run_status(tmp_path, response)[0] == 0
    assert json.loads(run_status(tmp_path, response, "--json")[1]) == {**response, **NO_FINDINGS}


def test_a_disconnected_released_daemon_has_problems(tmp_path):
    assert run_status(tmp_path, released("56b277a-disconnected"))[0] == 1


def test_the_exit_code_does_not_depend_on_text(tmp_path):
    response = released("56b277a-qdevice")
    response["nfs"] = {"on": False, "enabled": False, "why": "reworded"}
    group = response["cluster"]["configuration"]
    group.update(state="in_sync", mode="reworded")
    assert run_status(tmp_path, response)[0] == 0
    group.update(state="left", mode="synced")
    assert run_status(tmp_path, response)[0] == 1


def test_the_keys_of_a_newer_daemon_are_printed(tmp_path):
    response = released("56b277a-qdevice")
    response["new"] = {"count": 1}
    response["cluster"]["votes"]["new"] = 2
    response["cluster"]["nodes"][1]["new"] = 3
    assert json.loads(run_status(tmp_path, response, "--json")[1]) == {**response, **NO_FINDINGS}
    lines = run_status(tmp_path, response, "--all")[1].splitlines()
    assert "new.count: 1" in lines
    assert [line for line in lines if line.startswith("cluster.")] == [
        "cluster.nodes.1.new: 3", "cluster.votes.new: 2"]
