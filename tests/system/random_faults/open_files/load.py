# SPDX-License-Identifier: Apache-2.0
"""Prepares the files of one fault, and starts, awaits and stops the clients on the nodes."""
import json
import os
import pathlib
import signal
import time
from collections.abc import Callable, Sequence

import cfs
from random_faults.client import OK
from random_faults.hosts import SECONDS, Cluster, Node, each
from random_faults.open_files import records
from random_faults.open_files.records import Event

CLIENT = "random_faults.open_files.client"
DECOYS = 250
REMOVED_FILES = 6  # that the losing side of a split-brain keeps open


class Load:
    def __init__(self, ring: Cluster, directory: str, seed: str) -> None:
        self.ring, self.directory, self.seed = ring, directory, seed
        self._output = pathlib.Path(ring.directory, "logs/open-files")
        self._output.write_text("")
        self._events: list[Event] = []
        self._parsed_bytes = 0

    def _write(self, node: Node, path: str) -> None:
        target = pathlib.Path(node.tree, self.directory, path)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(records.header(path, f"first-{records.slot_of(path)}"))

    def create_files(self, writer: Node) -> None:
        for name in records.GUESTS:
            self._write(writer, f"guests/{name}")
        for node in self.ring.nodes:
            self._write(writer, records.bound_file(node.name))
            for side in records.SIDES:
                for mode in records.MODES:
                    self._write(writer, records.slot(node.name, side, mode))

    def create_decoys(self, winner: Node) -> None:
        """Gives the next inode numbers to files that stay. A write would use up a number too, so
        all files are created before the first is written."""
        paths = [f"decoys/{number}" for number in range(DECOYS)]
        os.mkdir(f"{winner.tree}/{self.directory}/decoys")
        for path in paths:
            cfs.write(f"{winner.tree}/{self.directory}/{path}", b"")
        for path in paths:
            self._write(winner, path)

    def spawn_client(self, node: Node) -> object:
        neighbor = self.ring.nodes[self.ring.nodes.index(node) - 1]
        with open(self._output, "ab") as output:
            return node.spawn("env", f"PYTHONPATH={cfs.HERE}", "/usr/bin/python3", "-SB", "-m",
                              CLIENT, self.directory, self.seed, neighbor.name, log="client",
                              stdout=output)

    def events(self) -> list[Event]:
        with open(self._output, "rb") as file:
            file.seek(self._parsed_bytes)
            *lines, _unfinished = file.read().split(b"\n")
        self._parsed_bytes += sum(len(line) + 1 for line in lines)
        self._events += (Event(*json.loads(line)) for line in lines)
        return self._events

    def _await(self, nodes: Sequence[Node], since: float, what: str,
               suffices: Callable[[list[Event]], bool]) -> None:
        """Until each node's events since then suffice."""
        def is_done() -> bool:
            for node in nodes:
                node.check_alive()
            recent = [one for one in self.events() if one.begin > since]
            return all(suffices([one for one in recent if one.node == node.name]) for node in nodes)
        cfs.wait_for(is_done, what, SECONDS, every=0.1)

    def await_progress(self, since: float) -> None:
        """Each view must have been tried, but need not work: the checks judge that."""
        def suffices(events: list[Event]) -> bool:
            done = {(one.interface, one.kind) for one in events
                    if one.result in (OK, records.ENDLESS)}
            views = {one.path for one in events if one.kind == "view" and one.result != "ENOTCONN"}
            return views == set(records.VIEWS) and done >= {
                ("fuse", "create"), ("fuse", "rebuild"), ("fuse", "open"), ("nfs", "open"),
                ("fuse", "list"), ("nfs", "list")}
        self._await(self.ring.nodes, since, "every client with open files makes progress", suffices)

    def await_removed_files(self, losers: Sequence[Node], since: float) -> None:
        """Until these nodes have files open that they have created and removed since then."""
        def suffices(events: list[Event]) -> bool:
            created, opened, removed = (
                {one.creation for one in events if (one.kind, one.result) == (kind, OK)}
                for kind in ("create", "open", "remove"))
            return len(created & opened & removed) >= REMOVED_FILES
        self._await(losers, since, "the losing side has removed files open", suffices)

    def stop_changes(self) -> None:
        since = time.monotonic()
        for node in self.ring.nodes:
            node.open_files_client.send(signal.SIGUSR1)
        self._await(self.ring.nodes, since, "the clients with open files are quiet",
                    lambda events: any(one.kind == "quiet" for one in events))

    def finish(self) -> None:
        """Call it when the cluster has settled after stop_changes()."""
        def finish_on(node: Node) -> None:
            client, node.open_files_client = node.open_files_client, None
            client.end(signal.SIGTERM, SECONDS)
            assert client.wait() == 0, node.log("client")
        each(finish_on, self.ring.nodes)
