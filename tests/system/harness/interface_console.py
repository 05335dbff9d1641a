# SPDX-License-Identifier: Apache-2.0
"""Calls the routes of the web console as its page does, and records the responses."""
import hashlib
import hmac
import http.client
import itertools
import json

import browser
from harness.interface_output import json_keys

# Without fields these fail in the daemon at worst; the console must forward them.
REQUESTS = ["status", "metrics", "ls", "get", "log", "show", "diff", "search", "restore",
            "snapshot-list", "history"]
COMMANDS = ["cluster nodes", "cluster networks", "cluster create", "cluster join",
            "cluster invite", "cluster invitations", "cluster delnode", "cluster remove",
            "cluster qdevice-setup", "cluster qdevice-remove", "guests take", "log",
            "restore", "undo", "confirm", "try"]


class Client:
    def __init__(self, port):
        self.port = port
        self.session = None
        self.cookie = None
        self.counts = itertools.count(1)

    def send(self, method, path, body=None):
        """Returns the status and the body. Requests after /api/enter are signed."""
        text = None if body is None else json.dumps(body)
        headers = {}
        if self.session:
            count = next(self.counts)
            proof = hmac.digest(self.session["key"].encode(), f"{count} {path} {text}".encode(),
                                hashlib.sha256).hex()
            headers = {"Cookie": self.cookie,
                       "X-Cfsgate-Proof": f"{self.session['page']} {count} {proof}"}
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        connection.request(method, path, text, headers)
        response = connection.getresponse()
        content = response.read()
        connection.close()
        if path == "/api/enter" and response.status == 200:
            self.session = json.loads(content)
            self.cookie = response.headers["Set-Cookie"].split(";")[0]
        return response.status, content


def observe(observer, node):
    with browser.Console(node=node) as console:
        client = Client(console.tunnel.port)

        def post(path, body, variant="", keys=True):
            status, content = client.send("POST", path, body)
            response = json.loads(content)
            entries = {f"status {status}", *(json_keys(response) if keys else ())}
            observer.add(f"console POST {path} {variant}".strip(), entries, content)
            return response

        for path in ("/", "/index.html", "/no-such-page"):
            observer.add(f"console GET {path}", {f"status {client.send('GET', path)[0]}"})
        post("/api/ask", {"command": "status"}, "(not signed)")
        post("/api/enter", {"ticket": console.ticket})
        post("/api/no-such-route", {})
        for command in [*REQUESTS, "no-such-request"]:
            post("/api/ask", {"command": command}, command, keys=False)
        for command in [*COMMANDS, "no-such-command"]:
            post("/api/run", {"command": command, "options": {"help": True}}, command, keys=False)
        started = post("/api/run", {"command": "log", "options": {"json": True},
                                    "operands": ["d"], "input": ""}, keys=False)
        for _ in range(12):  # each call waits some seconds for the answer
            if "answer" in post("/api/task", {"task": started["task"], "seen": 0}):
                break
