# SPDX-License-Identifier: Apache-2.0
"""The control socket runs a request only if it has understood all of it."""
import base64
import pathlib
import random
import re

import pytest

import cfs
from harness import checkout, control_socket

WRONG = {
    "bool": [1, -1, 0.5, "true", "false", "", [], [True], {}],
    "int": [True, "1", -1, 1.5, 2 ** 64, None, [], {}],
    "string": [True, 0, 7, None, [], ["kept"], {}],
    "list": [True, 7, "kept", None, [7], ["kept", None], {}],
}
# Without the planted fault, each of these would change something.
CHANGING = {
    "backup": {"file": "/dev/null/backup", "force": True},
    "confirm": {},
    "force-quorum": {"minutes": 1},
    "history-purge": {"path": "removed"},
    "merge": {"discard": True},
    "mkdir": {"path": "new"},
    "mv": {"path": "kept", "target": "moved"},
    "put": {"path": "kept", "data": base64.b64encode(b"other").decode()},
    "restore": {"all": True, "at": "before"},
    "rm": {"path": "kept"},
    "rollback": {},
    "snapshot": {},
    "snapshot-create": {"name": "new"},
    "snapshot-delete": {"name": "before"},
    "try": {"paths": ["kept"], "seconds": 600},
}


def kind_of(declared):
    kinds = (("vector", "list"), ("string", "string"), ("bool", "bool"), ("int", "int"))
    return next(kind for word, kind in kinds if word in declared)


def declared_requests():
    """{command: {key: C++ type}}, so that a new request or field is covered without a list."""
    source = pathlib.Path(checkout.REPOSITORY, "gateway/api/requests.h").read_text()
    structs, requests = {}, {}
    for name, base, body in re.findall(r"^struct (\w+)(?: : (\w+))? \{(.*?)^\};", source,
                                       re.DOTALL | re.MULTILINE):
        members = re.findall(r"^    ((?:std::|bool)\S*) (\w+)", body, re.MULTILINE)
        structs[name] = structs.get(base, {}) | {key: declared for declared, key in members}
        if command := re.search(r'kCommand = "(.*)"', body):
            requests[command[1]] = structs[name]
    return requests


REQUESTS = declared_requests()


def ask(daemon, command, **fields):
    return control_socket.request(daemon.control, {"command": command, **fields})


def valid_fields(command):
    required = {key: "kept" for key, declared in REQUESTS[command].items()
                if declared == "std::string"}
    return required | CHANGING.get(command, {})


def state(daemon):
    status = daemon.status()
    return (status["tree"]["version"], status["trial"], ask(daemon, "snapshot-list"),
            ask(daemon, "show", path="removed", at="before").get("data"))


@pytest.fixture
def prepared(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("removed"), b"text")
    assert ask(daemon, "snapshot-create", name="before")["ok"]
    daemon.client("rm", "removed")
    cfs.write(daemon.path("kept"), b"text")
    return daemon


def test_a_value_of_the_wrong_type_is_refused_with_its_key(prepared):
    cases = [(command, key, value) for command, fields in REQUESTS.items()
             for key, declared in {**fields, "byte_strings": "bool"}.items()
             for value in WRONG[kind_of(declared)]]
    assert ("restore", "dry_run", 1) in cases and ("rollback", "node", 7) in cases
    random.Random(1).shuffle(cases)
    before = state(prepared)
    for command, key, value in cases:
        response = ask(prepared, command, **{**valid_fields(command), key: value})
        assert response.get("code") == "Invalid", (command, key, value, response)
        assert f'"{key}"' in response["error"], (command, key, value, response)
    assert state(prepared) == before


def test_a_request_that_changes_something_refuses_an_unknown_key(prepared):
    before = state(prepared)
    for command in CHANGING:
        response = ask(prepared, command, **valid_fields(command), **{"dry-run": True})
        assert response.get("code") == "Invalid", (command, response)
        assert '"dry-run"' in response["error"], (command, response)
    assert state(prepared) == before


def test_a_query_ignores_an_unknown_key(prepared):
    assert ask(prepared, "get", path="kept", later=True)["ok"]


@pytest.mark.parametrize("value", [False, 0, None])
def test_zero_and_null_are_false(prepared, value):
    assert ask(prepared, "restore", **CHANGING["restore"], dry_run=value)["dry_run"] is False
    assert "kept" not in cfs.names(prepared.mount)
