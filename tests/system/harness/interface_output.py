# SPDX-License-Identifier: Apache-2.0
"""Reduces what commands, requests and metrics return to the entries of a listing (releases.py)."""
import collections
import json
import re

from harness import control_socket

TYPES = {dict: "object", list: "array", str: "string", int: "integer", float: "number",
         bool: "boolean"}
# Whether these are null depends on timing, so only their presence is recorded.
TRANSIENT = (".oldest_reader", ".waits_for", ".last_leave")
# Lists of messages, which may become empty when messages are rewritten.
MESSAGES = (".notes", ".warnings")
# Lists that are empty unless edits follow each other closely. observe_neighbors() has their keys.
NEIGHBORS = (".neighbors.edits", ".other_beginnings")


def json_keys(value, path=""):
    """Each path in `value`, once alone and, unless its value is null, once with its type."""
    if path:
        yield path
    if value is None or path.endswith(TRANSIENT):
        return
    if path:
        yield f"{path} {TYPES[type(value)]}"
    if isinstance(value, dict):
        for key, member in value.items():
            yield from json_keys(member, f"{path}.{key}")
    elif isinstance(value, list) and not path.endswith(MESSAGES + NEIGHBORS):
        for element in value:
            yield from json_keys(element, f"{path}[]")


def without_implied(entries):
    """Drops the paths that a longer entry implies."""
    def is_implied(entry):
        path, _, kind = entry.partition(" ")
        longer = {"": (" ", ".", "["), "object": (".",), "array": ("[",)}.get(kind, ())
        return any(other.startswith(path + suffix) for suffix in longer for other in entries)
    return {entry for entry in entries if not (entry.startswith(".") and is_implied(entry))}


def control_path(node):
    return f"{node.root}/run/cfsgate/control"


class Observer:
    """Collects a listing. `transcript` has the raw output for each heading."""

    def __init__(self):
        self.listing = collections.defaultdict(set)
        self.transcript = {}

    def add(self, heading, entries, raw=""):
        self.listing[heading].update(entries)
        self.transcript[heading] = str(raw)

    def run(self, node, lines, state=""):
        """Runs each line in the node's shell. Records the exit code and the keys of `--json`."""
        for line in filter(None, map(str.strip, lines.splitlines())):
            done = node.exec("sh", "-c", f"PATH=/run:$PATH; {line} 2>/run/stderr", timeout=200)
            entries = {f"exit {done.returncode}"}
            if "--json" in line and done.stdout.startswith("{"):
                entries.update(json_keys(json.JSONDecoder().raw_decode(done.stdout)[0]))
            with open(f"{node.root}/run/stderr", encoding="utf-8", errors="replace") as errors:
                raw = f"exit {done.returncode}: {errors.read()}{done.stdout}"
            self.add(f"[{state}] {line}" if state else line, entries, raw)

    def request(self, node, command, variant="", /, **fields):
        """Records the response, and which fields are read: those reject a value of another type."""
        def send(**changed):
            message = {"command": command, **fields, **changed}
            return control_socket.request(control_path(node), message)
        rejected = [name for name, value in fields.items() if not isinstance(value, bool)
                    and send(**{name: {}}).get("code") == "Invalid"]
        response = send()
        entries = {"succeeds" if response["ok"] else f"fails with {response['code']}"}
        entries.update(json_keys(response))
        if response["ok"]:
            entries.update(f"reads {name}" for name in rejected)
        self.add(f"request {command} {variant}".strip(), entries, response)

    def switch(self, node, command, name, **fields):
        """Records a boolean field of a request without side effects, if it changes the response."""
        off, on = (control_socket.request(control_path(node),
                                          {"command": command, name: value, **fields})
                   for value in (False, True))
        if off != on:
            self.listing[f"request {command}"].add(f"reads {name}")

    def metrics(self, text):
        """Records the type and the labels of each metric in a Prometheus exposition."""
        family = None
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                _, _, name, kind = line.split()
                family = self.listing[f"metric {name}"]
                family.add(f"type {kind}")
            elif not line.startswith("#"):
                family.update(f"label {label}" for label in re.findall(r'[{,](\w+)="', line))
