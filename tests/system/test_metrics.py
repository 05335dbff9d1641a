# SPDX-License-Identifier: Apache-2.0
"""Metrics for Prometheus: valid, by command, by HTTP and by a UNIX socket; and the alert rules."""
import http.client
import json
import os
import re
import socket
import subprocess

import pytest

import alerts
import cfs
from harness import prerequisites

pytestmark = pytest.mark.sanitizers("asan")

REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))
PROMETHEUS = os.path.join(REPOSITORY, "etc", "prometheus")
RULES = f"{PROMETHEUS}/cfsgate-alerts.yml"
needs_promtool = pytest.mark.needs(prerequisites.program("promtool", "prometheus"))


@pytest.fixture(scope="module", name="daemon")
def _daemon():
    with cfs.Daemon(arguments=["--metrics-listen", "127.0.0.1:0"]) as instance:
        yield instance


def place(daemon):
    return re.search(r"serving Prometheus metrics at (\S+)", daemon.log()).group(1)


def get(connection, path="/metrics"):
    connection.request("GET", path)
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    return answer.status, answer.getheader("Content-Type"), text


def values(text):
    return {name: float(value) for name, value in re.findall(r"^([^# ].*) (\S+)$", text, re.M)}


def names(text):
    return set(re.findall(r"^# TYPE (\S+)", text, re.M))


@pytest.mark.ci
@needs_promtool
def test_they_are_valid(daemon):
    cfs.write(daemon.path("x"), b"x")
    text = daemon.client("metrics").stdout
    done = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True, check=False)
    assert (done.returncode, done.stdout + done.stderr) == (0, "")


def test_they_count_what_happens(daemon):
    os.makedirs(daemon.path("full/folder"))
    before = values(daemon.client("metrics").stdout)
    for number in range(5):
        cfs.write(daemon.path(f"counted{number}"), b"12345")
    with pytest.raises(OSError):
        os.rmdir(daemon.path("full"))
    after = values(daemon.client("metrics").stdout)

    def rise(name):
        return after[name] - before[name]
    assert rise('cfsgate_change_duration_seconds_count{operation="create"}') == 5
    assert rise('cfsgate_change_duration_seconds_count{operation="write"}') == 5
    assert rise('cfsgate_changes_failed_total{operation="delete"}') == 1
    assert rise("cfsgate_tree_entries") == 5
    assert rise("cfsgate_tree_bytes") == 25
    assert rise("cfsgate_flush_duration_seconds_count") >= 5
    assert after["cfsgate_quorate"] == 1


def test_http_has_the_same(daemon):
    status, kind, text = get(http.client.HTTPConnection(place(daemon), timeout=10))
    assert (status, kind) == (200, "text/plain; version=0.0.4; charset=utf-8")
    assert names(text) == names(daemon.client("metrics").stdout)
    status, _, text = get(http.client.HTTPConnection(place(daemon), timeout=10), "/other")
    assert (status, text) == (404, "see /metrics\n")


def test_a_unix_socket_is_for_root_and_leaves_with_the_daemon():
    with cfs.Daemon() as daemon:
        path = f"{daemon.base}/metrics"
        daemon.arguments += ["--metrics-listen", path]
        for _ in range(2):
            daemon.kill()  # the second time with a socket that is left over
            daemon.start()
            cfs.wait_for(lambda: os.path.exists(path), "the socket is there")
            connection = http.client.HTTPConnection("cfsgate", timeout=10)
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(path)
            assert get(connection)[0] == 200
        assert os.stat(path).st_mode & 0o777 == 0o660
        daemon.stop()
        assert not os.path.exists(path)
        daemon.start()


def test_a_port_that_is_taken_costs_nobody_the_tree(daemon):
    with cfs.Daemon(arguments=["--metrics-listen", place(daemon)]) as other:
        assert "metrics listener disabled" in other.log()
        cfs.write(other.path("x"), b"x")


@pytest.mark.ci
@needs_promtool
def test_the_rules_and_the_example_are_valid():
    for kind, name in (("rules", "cfsgate-alerts.yml"), ("config", "cfsgate.yml")):
        done = subprocess.run(["promtool", "check", kind, f"{PROMETHEUS}/{name}"], text=True,
                              capture_output=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def test_each_alert_describes_itself():
    """The rules file is the only description of the alerts."""
    rules = cfs.read(RULES).decode().split("- alert: ")[1:]
    assert len(rules) > 15
    for rule in rules:
        assert re.findall(r"severity: (\w+)", rule) in (["warning"], ["critical"]), rule
        assert re.search(r'^ +summary: ".+"\n +action: ".+"$', rule, re.MULTILINE), rule


@pytest.mark.ci
@needs_promtool
def test_each_alert_fires_when_it_should_and_only_then(tmp_path):
    known = re.findall(r"- alert: (\w+)", cfs.read(RULES).decode())
    assert set(known) == {alert for _, firing in alerts.CASES for alert in firing}
    alerts.write_cases(tmp_path / "cases.yml", RULES, known)
    done = subprocess.run(["promtool", "test", "rules", tmp_path / "cases.yml"], text=True,
                          capture_output=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.ci
@needs_promtool
def test_the_dashboard_is_one(tmp_path):
    """What Grafana needs of it, and that Prometheus takes each question."""
    dashboard = json.loads(cfs.read(f"{PROMETHEUS}/cfsgate-dashboard.json"))
    assert dashboard["schemaVersion"] >= 36 and dashboard["uid"] and dashboard["title"]
    variables = {variable["name"] for variable in dashboard["templating"]["list"]}
    places, questions = set(), []
    for panel in dashboard["panels"]:
        assert panel["type"] in ("stat", "timeseries", "state-timeline") and panel["title"]
        at = panel["gridPos"]
        cells = {(x, y) for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])}
        assert not cells & places and at["x"] + at["w"] <= 24, panel["title"]
        places |= cells
        questions += [target["expr"] for target in panel["targets"]]
    assert len({panel["id"] for panel in dashboard["panels"]}) == len(dashboard["panels"])
    used = set(re.findall(r"\$(?!__)\{?(\w+)", json.dumps(dashboard)))
    assert used == variables
    rules = [{"record": f"question:{number}", "expr": question.replace("$__rate_interval", "1m")}
             for number, question in enumerate(questions)]
    (tmp_path / "questions.yml").write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    done = subprocess.run(["promtool", "check", "rules", tmp_path / "questions.yml"], text=True,
                          capture_output=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_no_unknown_metric_is_used():
    """By the source, since no daemon has all of them. scripts/man_pages.py checks the man page."""
    source = cfs.read(f"{REPOSITORY}/gateway/control/metrics_text.cc").decode()
    there = set(re.findall(r'"(cfsgate_\w+)"', source))
    for name in os.listdir(PROMETHEUS):
        text = cfs.read(f"{PROMETHEUS}/{name}").decode()
        used = set(re.findall(r"\bcfsgate_\w+?(?=_bucket|_sum|_count|\b)", text))
        assert used <= there, (name, used - there)
