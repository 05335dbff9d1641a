# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus watches a cluster through ten minutes of faults: each alert fires when it should, and no other."""
import contextlib
import http.server
import json
import os
import socket
import subprocess
import threading
import time
import urllib.request

import pytest

import cfs
import cluster
from harness import prerequisites

RULES = os.path.join(os.path.dirname(os.path.dirname(cfs.HERE)), "etc", "prometheus", "cfsgate-alerts.yml")
SOCKET = "/run/metrics"
STALL = "/run/stall"
pytestmark = [
    pytest.mark.long,
    pytest.mark.needs(prerequisites.program("prometheus")),
    pytest.mark.needs(cluster.why_not),
]


class Bridge(http.server.ThreadingHTTPServer):
    """Hands a node's socket on to Prometheus, which also sees those that no network reaches."""
    daemon_threads = True

    def __init__(self, node):
        self.node = node
        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def ask(self):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(4)
            connection.connect(self.node.root + SOCKET)
            connection.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            with connection.makefile("rb") as stream:
                return stream.read().partition(b"\r\n\r\n")[2]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):  # pylint: disable=invalid-name
        try:
            text = self.server.ask()
        except (OSError, AttributeError):  # the node is off
            return self.send_error(502)
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        return self.wfile.write(text)

    def log_message(self, *_):
        pass


class Prometheus:
    """`firing()`: the alerts, such as ("CfsgateDown", "n3")."""

    def __init__(self, folder, ring):
        self.bridges = {node.name: Bridge(node) for node in ring.nodes}
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        targets = [{"targets": [f"127.0.0.1:{bridge.server_port}"], "labels": {"instance": name}}
                   for name, bridge in self.bridges.items()]
        config = {"global": {"scrape_interval": "5s", "evaluation_interval": "5s"}, "rule_files": [RULES],
                  "scrape_configs": [{"job_name": "cfsgate", "static_configs": targets}]}
        (folder / "prometheus.yml").write_text(json.dumps(config))
        with open(folder / "log", "wb") as log:
            self.popen = subprocess.Popen(
                ["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
                 f"--web.listen-address={self.address}"], stdout=log, stderr=log)

    def get(self, path):
        with urllib.request.urlopen(f"http://{self.address}/api/v1/{path}", timeout=10) as answer:
            return json.load(answer)["data"]

    def firing(self):
        return {(alert["labels"]["alertname"], alert["labels"]["instance"])
                for alert in self.get("alerts")["alerts"] if alert["state"] == "firing"}

    def stop(self):
        self.popen.terminate()
        self.popen.wait(30)
        for bridge in self.bridges.values():
            bridge.shutdown()
            bridge.server_close()


def expect(prometheus, alerts, seconds=150):
    """All of them fire; until then and for some time after nothing else does. What fired before may end first."""
    alerts = set(alerts)
    before = prometheus.firing()
    since = None
    end = time.monotonic() + seconds
    while since is None or time.monotonic() - since < 15:
        firing = prometheus.firing()
        before &= firing
        assert firing <= alerts | before, f"unexpected: {firing - alerts - before}"
        since = since or time.monotonic() if firing == alerts else None
        assert time.monotonic() < end, f"missing: {alerts - firing}, too many: {firing - alerts}"
        time.sleep(1)


def of(alert, *nodes):
    return {(alert, node) for node in nodes}


@contextlib.contextmanager
def slow_disk(node):
    """Each flush takes long, and there are many."""
    ending = threading.Event()
    stall = node.root + STALL

    def play():
        number = 0
        while not ending.is_set():
            cfs.write(stall, b"")
            writer = threading.Thread(target=cfs.write, args=(f"{node.tree}/slow{number % 9}", b"x"))
            writer.start()
            time.sleep(0.8)
            os.unlink(stall)
            writer.join()
            number += 1
    player = threading.Thread(target=play)
    player.start()
    try:
        yield
    finally:
        ending.set()
        player.join()


@pytest.mark.seconds(1500)
def test_ten_minutes_of_faults(tmp_path):
    shim = os.path.join(cfs.build_directory(), "tests", "system", "stall_shim.so")
    daemon = ["env", f"LD_PRELOAD={shim}", f"STALL_FILE={STALL}", cfs.program("cfsgated"), "--foreground",
              "--metrics-listen", SOCKET, "--tree-bytes-max", "2000000"]
    with cluster.Cluster(3, daemon_command=daemon, agents=False) as ring:
        ring.start_daemons()
        one, two, three = (node.name for node in ring.nodes)
        prometheus = Prometheus(tmp_path, ring)
        try:
            cfs.wait_for(lambda: prometheus.popen.poll() is None and answers(prometheus), "Prometheus answers", 60)
            expect(prometheus, [])

            ring[3].kill()
            others = of("CfsgateVotesMissing", one, two) | of("CfsgateNoSpareNode", one, two)
            expect(prometheus, others | of("CfsgateDown", three))
            ring[3].restart()
            expect(prometheus, [])

            ring.partition([1, 3], [2])
            expect(prometheus, of("CfsgateNoQuorum", two) | of("CfsgateVotesMissing", one, three)
                   | of("CfsgateNoSpareNode", one, three))
            ring.heal()
            expect(prometheus, [])

            with slow_disk(ring[3]):
                expect(prometheus, of("CfsgateFlushSlow", three))
            expect(prometheus, [])

            for number in range(2):
                cfs.write(f"{ring[1].tree}/large{number}", bytes(950_000))
            certificate = subprocess.run(
                ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=x",
                 "-keyout", "/dev/null"], check=True, capture_output=True).stdout
            cfs.write(f"{ring[1].tree}/pve-root-ca.pem", certificate)
            expect(prometheus, of("CfsgateTreeNearlyFull", one, two, three)
                   | of("CfsgateCertificateEnds", one, two, three))
            for name in ("large0", "large1", "pve-root-ca.pem"):
                os.unlink(f"{ring[1].tree}/{name}")
            expect(prometheus, [])
        finally:
            prometheus.stop()


def answers(prometheus):
    with contextlib.suppress(OSError):
        return prometheus.firing() == set()
    return False
